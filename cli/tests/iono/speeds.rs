//! Tenants see the speeds of cores and GPUs, and owners the response times of operators.

use alloy::primitives::U256;
use alloy::signers::local::PrivateKeySigner;
use iono_bindings::{AddressBook, IChallengeRules};
use iono_measurements::{GpuEntry, GpuOutcome, Report, ResponseEntry};
use iono_primitives::ProviderId;
use iono_puzzle_gpu::{Speed, VERSION};
use iono_testkit::{Devnet, ProviderSetup, SlarkQuorum};
use iono_time::DAY;
use serde_json::json;

use crate::fake_provider::machine;
use crate::person::Person;

const MODEL: &str = "h100-sxm-80gi";

/// `tera` products in a second, and as many thousandths of that in steps.
fn entry(provider: u32, outcome: GpuOutcome, tera: u64) -> GpuEntry {
    let speed = Speed { products: tera * 10_u64.pow(12), steps: tera * 10_u64.pow(9) };
    let unknown = GpuEntry::unknown(ProviderId(provider), MODEL.parse().unwrap());
    GpuEntry { outcome, cards: 4, version: VERSION, seats: 5, speed, ..unknown }
}

#[tokio::test(flavor = "multi_thread")]
async fn speeds_are_shown_with_the_median_of_their_model_and_their_age() {
    let devnet = Devnet::start().await.unwrap();
    // Bound without listening, so that no other process can use the port.
    let nobody = tokio::net::TcpSocket::new_v4().unwrap();
    nobody.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    let mut setups = Vec::new();
    for _ in 0..5 {
        let (endpoint, capacity) = (nobody.local_addr().unwrap().to_string(), machine(&[(MODEL, 4)]));
        let setup = ProviderSetup::new(PrivateKeySigner::random(), PrivateKeySigner::random());
        setups.push(ProviderSetup { endpoint, capacity, ..setup });
        devnet.provider(&setups[setups.len() - 1]).await.unwrap();
    }
    let call = IChallengeRules::registerSpeedCall { provider: U256::ONE, speed: 5_400 };
    devnet.send(&setups[0].hot, devnet.book.challenge_rules.unwrap(), call).await.unwrap();
    let quorum = SlarkQuorum::of_one(&devnet, &devnet.admin()).await.unwrap();
    let publish = async |gpus: Vec<GpuEntry>| {
        quorum.end_slot(&[]).await.unwrap();
        quorum
            .publish(&Report { gpus, responses: vec![ResponseEntry { operator: 1, millis: 180 }] })
            .await
            .unwrap();
    };
    let (ann, measured) =
        (Person::unfunded(&devnet), |provider, tera| entry(provider, GpuOutcome::Measured, tera));
    let shown = |provider: &str| ann.json(&["provider", "show", provider]);

    publish(vec![measured(1, 10), measured(2, 40), measured(3, 41), measured(4, 42)]).await;
    let speed = &shown("1")["gpu_check"]["speed"];
    assert_eq!(
        (&speed["steps_per_second"], &speed["steps_percent"]),
        (&json!(10_000_000_000_u64), &json!(null))
    );
    publish(vec![entry(1, GpuOutcome::Unknown, 0), entry(2, GpuOutcome::Wrong, 0), measured(5, 39)]).await;
    let providers = &ann.json(&["market"])["providers"];
    assert_eq!(providers[0]["cpu_speed"], json!({ "tasks_per_second": 5_400, "percent": 120 }));
    let (first, second) = (&providers[0]["gpu_check"], &providers[1]["gpu_check"]);
    assert_eq!((&first["result"], &first["speed"]["products_percent"]), (&json!("unknown"), &json!(25)));
    assert_eq!((&second["result"], &second["speed"]), (&json!("wrong"), &json!(null)));
    assert!(providers[1]["cpu_speed"].is_null());
    let speeds =
        "10.0 T products/s, 10.0 G steps/s (25% and 25% of the model's median), slowest of 4 cards, 1h ago";
    for command in [&["market"][..], &["provider", "show", "1"]] {
        let text = ann.run(command).stdout;
        assert!(text.contains(speeds) && text.contains("120%"), "{text}");
    }
    assert_eq!(ann.json(&["slark", "status"])["operators"][0]["response"]["millis"], 180);
    let text = ann.run(&["slark", "status", "1"]).stdout;
    assert!(text.contains("180 ms") && text.contains("fast enough for tier 4"), "{text}");

    // A market without these contracts.
    let book = AddressBook { measurements: None, challenge_rules: None, ..devnet.book.clone() };
    let earlier = ann.write("earlier.json", &serde_json::to_string(&book).unwrap());
    let first = &ann.json(&["--address-book", earlier.to_str().unwrap(), "market"])["providers"][0];
    assert!(
        first["provider"] == 1 && first["gpu_check"].is_null() && first["cpu_speed"].is_null(),
        "{first}"
    );

    devnet.anvil.advance(8 * DAY).await.unwrap();
    devnet.anvil.mine(1).await.unwrap();
    assert!(shown("5")["gpu_check"].is_null(), "it is older than seven eras");
}
