//! Runs `iono manifest check` on every published sample, and checks its errors and prices. The samples are not in
//! the repository; without them the test prints a message and passes.
#![allow(clippy::print_stderr)]

use std::path::{Path, PathBuf};

use iono_e2e::cli::text;
use iono_e2e::{Iono, Network, hello};
use iono_manifest::parse;
use iono_primitives::money::format_decimal;
use iono_primitives::{Rate, money};
use serde_json::{Value, json};

/// Decimals of the test dollar.
const DECIMALS: u8 = 6;
/// The devnet's fee on top of a bill, in basis points.
const PAYER_FEE: u16 = 200;

/// Paths of all published samples; empty when there are none.
fn samples() -> Vec<PathBuf> {
    let folder = iono_testkit::repo_root().unwrap().join("../shared/data/manifests");
    let entries = |folder: &Path| -> Vec<PathBuf> {
        std::fs::read_dir(folder).into_iter().flatten().map(|entry| entry.unwrap().path()).collect()
    };
    let mut found: Vec<PathBuf> = entries(&folder).iter().flat_map(|dialect| entries(dialect)).collect();
    found.sort();
    if found.is_empty() {
        eprintln!("passed over: no samples at {}", folder.display());
    }
    found
}

/// The command's report on a file. Its exit code must match.
async fn check(iono: &Iono, file: &Path) -> Value {
    let output = iono.output(&["manifest", "check", file.to_str().unwrap(), "--json"]).await.unwrap();
    let report: Value = serde_json::from_slice(&output.stdout)
        .unwrap_or_else(|error| panic!("{}: {error}: {output:?}", file.display()));
    assert_eq!(report["ok"], output.status.success(), "{}: {report:#}", file.display());
    report
}

/// The price in the manifest's own denomination, computed without a chain.
fn cost(rate: Rate, denomination: &str, seconds: u64) -> [Value; 3] {
    let max_cost = format_decimal(rate.gross(seconds, DECIMALS), DECIMALS);
    [json!(denomination), json!(rate.hourly()), json!(max_cost)]
}

mod smoke {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn every_sample_is_priced_or_refused_with_the_reason() {
        let home = tempfile::tempdir().unwrap();
        let offline = Iono::new(home.path()).unwrap();
        let mut deployable = 0;
        let mut refused = 0;
        for file in samples() {
            let report = check(&offline, &file).await;
            let name = file.display();
            match parse(&std::fs::read_to_string(&file).unwrap()) {
                Ok(deployment) => {
                    // A valid manifest may need features that no provider has today. The report lists them.
                    assert_eq!(report["errors"], json!([]), "{name}");
                    assert_eq!(report["unavailable"], json!(deployment.unavailable), "{name}");
                    assert_eq!(report["ok"], deployment.unavailable.is_empty(), "{name}");
                    let plan = deployment.order();
                    let seconds = u64::from(plan.duration.unwrap_or(86_400));
                    let price = &plan.max_price;
                    let reported = ["denomination", "max_rate_per_hour", "max_cost"]
                        .map(|key| report["cost"][key].clone());
                    assert_eq!(
                        reported,
                        cost(price.rate, &price.denomination, seconds),
                        "{name}: {report:#}"
                    );
                    assert_ne!(report["cost"]["max_cost"], "0", "{name}");
                    assert!(report["market_unknown"].is_string(), "no chain was named: {name}: {report:#}");
                    deployable += usize::from(report["ok"] == true);
                }
                Err(problems) => {
                    assert_eq!(report["ok"], false, "{name}");
                    assert_eq!(report["errors"], json!(problems), "{name}");
                    refused += 1;
                }
            }
        }
        if deployable + refused > 0 {
            assert!(
                deployable >= 33 && refused <= 3,
                "{deployable} can be deployed, {refused} are malformed"
            );
        }
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_manifest_means_the_same_in_every_encoding() {
        let home = tempfile::tempdir().unwrap();
        let offline = Iono::new(home.path()).unwrap();
        let text =
            std::fs::read_to_string(iono_testkit::repo_root().unwrap().join("examples/hello.yaml")).unwrap();
        // Warnings about ignored fields have a line and a column, which must be the same too.
        let text = text
            .replace("  name: hello\n", "  name: größe 🚀\n")
            .replace("version:", "include: []\nversion:");
        let utf16 = |bytes: fn(u16) -> [u8; 2]| -> Vec<u8> {
            format!("\u{feff}{text}").encode_utf16().flat_map(bytes).collect()
        };
        let saved = [
            ("plain", text.clone().into_bytes()),
            ("mark", format!("\u{feff}{text}").into_bytes()),
            ("crlf", text.replace('\n', "\r\n").into_bytes()),
            ("utf-16le", utf16(u16::to_le_bytes)),
            ("utf-16be", utf16(u16::to_be_bytes)),
            ("separator", format!("{text}---\n").into_bytes()),
        ];
        let file = home.path().join("deploy.yaml");
        let mut first = None;
        for (name, bytes) in saved {
            std::fs::write(&file, bytes).unwrap();
            let report = check(&offline, &file).await;
            assert_eq!(
                (&report["ok"], &report["name"]),
                (&json!(true), &json!("größe 🚀")),
                "{name}: {report:#}"
            );
            assert_eq!(report["warnings"].as_array().unwrap().len(), 1, "{name}: {report:#}");
            assert_eq!(first.get_or_insert_with(|| report.clone()), &report, "{name}");
        }
        let strict =
            offline.output(&["manifest", "check", file.to_str().unwrap(), "--strict"]).await.unwrap();
        assert_eq!(strict.status.code(), Some(10), "{strict:?}");
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn on_a_chain_it_says_what_the_wallet_needs() {
        let network = Network::start().await.unwrap();
        let tenant = network.tenant("tenant").await.unwrap();
        let hello = hello::manifest(network.dir(), "priced", 2).unwrap();
        for file in samples().into_iter().chain([PathBuf::from(hello)]) {
            let report = check(&tenant, &file).await;
            let name = file.display();
            let (Some(rate), Some(seconds)) =
                (report["cost"]["max_rate_per_hour"].as_str(), report["cost"]["duration_seconds"].as_u64())
            else {
                assert_ne!(report["errors"], json!([]), "{name}");
                continue;
            };
            if let Some(why) = report["market_unknown"].as_str() {
                // The manifest names a token without a known price, so the tenant must choose a token.
                assert_eq!(report["cost"]["denomination"], "AKT", "{name}: {why}");
                assert!(why.contains("AKT, which has no price here"), "{name}: {why}");
                continue;
            }
            // All amounts follow from the manifest's rate, the fees and the bracket.
            let market = &report["market"];
            // Payments in SPON have no fee.
            let (decimals, fee) = if market["token"] == "SPON" { (18, 0) } else { (DECIMALS, PAYER_FEE) };
            let units = |key: &str| {
                money::parse_decimal(&text(market, &format!("/{key}")).unwrap(), decimals).unwrap()
            };
            let gross = Rate::from_hourly(rate).unwrap().gross(seconds, decimals);
            assert_eq!(units("max_cost"), gross, "{name}");
            assert_eq!(units("payer_fee"), money::payer_fee(gross, fee), "{name}");
            assert!(!units("match_fee").is_zero(), "{name}");
            assert_eq!(units("reserve"), gross + units("payer_fee") + units("match_fee"), "{name}");
            let max_cost = units("reserve").max(units("bracket")).max(units("min_deposit"));
            assert_eq!(units("wallet_needs"), max_cost, "{name}");
        }
    }
}
