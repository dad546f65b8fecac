//! Market data: GPUs by common names, prices from the providers, and features that nobody supports.

use iono_testkit::ProviderSetup;
use serde_json::Value;

use crate::fake_provider::{Behaviour, FakeProvider, machine};
use crate::person::{HELLO, Person, quick_market, repository};

/// A provider that neither bids nor resolves orders.
fn idle(
    gpus: &'static [(&'static str, u8)],
    gpu_prices: &'static [(&'static str, &'static str)],
) -> Behaviour {
    Behaviour { bid: None, matchmaker: false, gpus, gpu_prices, ..Behaviour::default() }
}

fn numbers(providers: &Value) -> Vec<u64> {
    providers.as_array().unwrap().iter().map(|entry| entry["provider"].as_u64().unwrap()).collect()
}

mod smoke {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn gpus_are_found_by_their_plain_name_and_providers_say_their_prices() {
        let devnet = quick_market().await;
        let _h100 = FakeProvider::start(&devnet, 1, idle(&[("h100-sxm-80gi", 4)], &[("h100", "1.99")])).await;
        let several: &[_] = &[("h100-pcie-80gi", 1), ("rtx4090-24gi", 2)];
        let _mixed =
            FakeProvider::start(&devnet, 3, idle(several, &[("h100", "1.5"), ("rtx4090", "0.35")])).await;
        // This provider also has several models, but does not answer.
        let silent = ProviderSetup::new(devnet.anvil.key(5), devnet.anvil.key(6));
        // Bind the port without listening, so that no other process can use it.
        let nobody = tokio::net::TcpSocket::new_v4().unwrap();
        nobody.bind("127.0.0.1:0".parse().unwrap()).unwrap();
        let silent = ProviderSetup {
            endpoint: nobody.local_addr().unwrap().to_string(),
            capacity: machine(&[("l4", 1), ("t4", 1)]),
            ..silent
        };
        devnet.provider(&silent).await.unwrap();
        let _plain = FakeProvider::start(&devnet, 7, idle(&[], &[])).await;

        let ann = Person::unfunded(&devnet);
        let found = |gpu: &str| numbers(&ann.json(&["market", "--gpu", gpu])["providers"]);
        assert_eq!(found("h100"), [1, 2, 3]);
        assert_eq!(found("H100-SXM"), [1, 3]);
        assert_eq!(found("rtx4090"), [2, 3]);
        assert_eq!(found("a100"), [3], "only who does not answer may have one");
        assert_eq!(found("any"), [1, 2, 3]);
        ann.fails(2, &["market", "--gpu", "the fastest one there is"]);

        let market = ann.json(&["market"]);
        assert_eq!(numbers(&market["providers"]), [1, 2, 3, 4]);
        assert_eq!(market["providers"][0]["offer"]["dollars_per_hour"]["gpus"]["h100"], 1.99);
        assert_eq!(market["providers"][1]["offer"]["gpus"][1]["model"], "rtx4090-24gi");
        assert!(market["providers"][2]["offer"].is_null());
        assert!(market["providers"][2]["offer_error"].as_str().unwrap().contains("cannot be reached"));
        assert!(market["providers"][3]["offer"]["dollars_per_hour"].is_null(), "it publishes no list");
        let free = |model: &str| {
            let gpus = market["gpus"].as_array().unwrap();
            gpus.iter().find(|gpu| gpu["model"] == model).map(|gpu| gpu["free"].as_u64().unwrap())
        };
        assert_eq!((free("h100-sxm-80gi"), free("rtx4090-24gi"), free("mixed")), (Some(4), Some(2), Some(2)));

        let run = ann.run(&["market"]);
        assert!(run.stderr.contains("provider 3 does not say its prices"), "{}", run.stderr);
        for text in ["$/CORE", "4/4 h100-sxm-80gi", "h100 $1.99", "rtx4090 $0.3500", "2/2 mixed"] {
            assert!(run.stdout.contains(text), "{text} is missing in\n{}", run.stdout);
        }
        let run = ann.run(&["provider", "show", "2"]);
        assert!(
            run.stdout.contains("a core $0.0100") && run.stdout.contains("rtx4090 $0.3500"),
            "{}",
            run.stdout
        );
        assert!(ann.json(&["provider", "show", "3"])["offer_error"].is_string());

        // Without bids the price lists give the cost, and the GPU model decides which providers are eligible.
        let text = std::fs::read_to_string(repository("examples/gpu.yaml")).unwrap();
        let file = ann.write("gpu.yaml", &text.replace("model: a100", "model: h100"));
        let quote = ann.json(&["quote", file.to_str().unwrap()]);
        assert!(quote["recent_bids"].is_null());
        let lists = &quote["price_lists"];
        assert_eq!((lists["asked"].as_u64(), lists["silent"].as_u64()), (Some(3), Some(1)), "{quote:#}");
        assert_eq!(lists["with_room"], 2);
        // 8 cores, 64 GiB, 220 GiB and one GPU.
        let near = |found: &Value, wanted: f64| (found.as_f64().unwrap() - wanted).abs() < 1e-6;
        let range = &lists["dollars_per_hour"];
        assert!(near(&range["low"], 0.08 + 0.128 + 0.022 + 1.5), "{quote:#}");
        assert!(near(&range["high"], 0.08 + 0.128 + 0.022 + 1.99), "{quote:#}");
        assert_eq!(quote["providers"]["eligible"], 3, "the silent one may have it");
        assert_eq!(quote["providers"]["lacking"]["gpu"], 1);
        let run = ann.run(&["quote", file.to_str().unwrap()]);
        assert!(
            run.stdout.contains("price lists") && run.stdout.contains("1 do not answer"),
            "{}",
            run.stdout
        );
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_quote_warns_of_a_trust_tier_without_providers() {
        let devnet = quick_market().await;
        let _host = FakeProvider::start(&devnet, 1, idle(&[], &[])).await;
        let admin = Person::admin(&devnet);
        let file = admin.write(
            "secured.yaml",
            &HELLO.replace("  duration: 2h\n", "  duration: 2h\n  tiers: [secured]\n"),
        );
        let file = file.to_str().unwrap();
        let run = admin.run(&["quote", file, "--json"]);
        let quote: Value = serde_json::from_str(&run.stdout).unwrap();
        assert_eq!(
            (&quote["providers"]["registered"], &quote["providers"]["eligible"]),
            (&1.into(), &0.into())
        );
        assert_eq!(quote["providers"]["lacking"]["trust_tier"], 1);
        assert_eq!(quote["providers"]["by_tier"][0]["tier"], 7);
        assert!(run.stderr.contains("no registered provider can take this order"), "{}", run.stderr);

        let ann = Person::funded(&devnet);
        ann.fails(5, &["admin", "provider", "tier", "1", "3"]);
        admin.fails(2, &["admin", "provider", "tier", "1", "8"]);
        admin.fails(7, &["admin", "provider", "tier", "9", "3"]);
        let raised = admin.json(&["admin", "provider", "tier", "1", "3"]);
        assert_eq!((&raised["before"], &raised["state"]), (&7.into(), &"open".into()));
        let run = admin.run(&["quote", file, "--verbose"]);
        assert!(run.stdout.contains("1 of 1 registered could take it (tier 3: 1 of 1)"), "{}", run.stdout);
        // The provider gets the best tier for which its stake is sufficient.
        admin.json(&["admin", "tier-stake", "3", "2000000"]);
        let run = admin.run(&["admin", "provider", "tier", "1", "3", "--json"]);
        assert!(run.stderr.contains("too little stake for tier 3"), "{}{}", run.stdout, run.stderr);
        let now: Value = serde_json::from_str(&run.stdout).unwrap();
        assert_eq!((&now["trust_tier"], &now["state"]), (&4.into(), &"open".into()));
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn unavailable_features_are_refused_before_the_order() {
        let devnet = quick_market().await;
        let ann = Person::funded(&devnet);
        let confidential = "    params: {tee: cpu}\n";
        let more = |lines: &str| HELLO.replacen("- global: true\n", &format!("- global: true\n{lines}"), 1);
        let cases =
            [("confidential.yaml", more(confidential), vec!["16:14: params: no provider has confidential"])];
        for (name, text, places) in cases {
            let file = ann.write(name, &text);
            let file = file.to_str().unwrap();
            let run = ann.run(&["manifest", "check", file, "--json"]);
            assert_eq!(run.code, 10, "{}{}", run.stdout, run.stderr);
            let report: Value = serde_json::from_str(&run.stdout).unwrap();
            assert_eq!(
                (&report["ok"], report["errors"].as_array().unwrap().len()),
                (&false.into(), 0),
                "{report:#}"
            );
            assert_eq!(report["unavailable"].as_array().unwrap().len(), places.len(), "{report:#}");
            assert!(report["cost"]["max_cost"].is_string(), "what it would cost is said all the same");
            let output = ann.run(&["manifest", "check", file]).stdout;
            let refusal = ann.fails(10, &["deploy", file]);
            assert!(
                refusal.contains("no provider can serve this yet") && refusal.contains("nothing is paid"),
                "{refusal}"
            );
            for place in places {
                let is_listed =
                    output.lines().any(|line| line.starts_with("unavailable") && line.contains(place));
                assert!(is_listed, "{place} is missing in\n{output}");
                assert!(refusal.contains(place), "{place} is missing in\n{refusal}");
            }
            let quoted = ann.run(&["quote", file, "--json"]);
            assert_eq!(quoted.code, 0, "{}", quoted.stderr);
            assert!(quoted.stderr.contains(name), "{}", quoted.stderr);
        }
        assert_eq!(ann.json(&["ps", "--all"]).as_array().unwrap().len(), 0);
        assert_eq!(ann.json(&["wallets"]).as_array().unwrap().len(), 0, "not even a wallet was opened");
    }
}
