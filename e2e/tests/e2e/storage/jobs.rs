//! Jobs whose inputs and outputs are in a vault, and the vault's collateral.

use alloy::primitives::U256;
use alloy::primitives::aliases::U96;
use iono_bindings::{INominalPrice, PriceInputs};
use iono_e2e::jobs::{ended, run};
use iono_e2e::market::TEST_TIMEOUT;
use iono_e2e::storage::StorageNetwork;
use iono_e2e::{Network, hello};
use iono_testkit::eventually;
use iono_time::DAY;
use serde_json::{Value, json};

use crate::storage::{amount, write};

#[tokio::test(flavor = "multi_thread")]
async fn a_job_reads_and_writes_a_bucket_and_a_short_deposit_stops_uploads() {
    let mut storage =
        StorageNetwork::with_providers(Network::start().await.unwrap(), 3, 3_600).await.unwrap();
    hello::build(storage.network.engine).await.unwrap();
    let _matchmaker = storage.network.matchmaker("matchmaker").await.unwrap();
    let fund = storage.create_vault().await.unwrap()["fund"].as_str().unwrap().to_owned();
    let (owner, dir) = (&storage.owner, storage.network.dir());
    let file = write(dir, "data", 1_000_000);
    storage.storage(&["put", &file, "work/set/"]).await.unwrap();

    for (options, cause) in [
        ("--in iono://work/missing", "there is no object"),
        ("--out iono://NO/x", "a bucket's name"),
        ("--out iono://work/x --vault other", "has no vault"),
    ] {
        let (code, _, stderr) = ended(run(owner, dir, options, "true")).await.unwrap();
        assert!(code == 125 && stderr.contains(cause), "{code}: {stderr}");
    }
    assert_eq!(owner.json(&["jobs"]).await.unwrap(), json!([]));

    // A megabyte at three holders needs collateral of 60 dollars, and the fund has 50.
    set_price(&storage, 20_000_000).await;
    let is_short =
        |status: &Value| status["problem"].as_str().is_some_and(|text| text.contains("as collateral"));
    let short = async || storage.storage(&["status"]).await.ok().filter(is_short);
    eventually("the shortfall", TEST_TIMEOUT, short).await.unwrap();
    let options = "--in iono://work/set --out iono://work/results";
    let (code, _, stderr) =
        ended(run(owner, dir, options, "wc -c < set/data > results/count")).await.unwrap();
    assert!(code == 125 && stderr.contains("uploads stop") && stderr.contains("iono jobs fetch"), "{stderr}");
    let job = owner.json(&["jobs"]).await.unwrap()[0]["job"].as_str().unwrap().to_owned();
    let (_, message) = owner.expect_failure(&["jobs", "remove", &job]).await.unwrap();
    assert!(message.contains("not in their bucket"), "{message}");

    // Rent goes on meanwhile.
    storage.network.anvil.advance(30 * DAY).await.unwrap();
    let is_paid = |status: &Value| amount(&status["holders"][0]["earned"]) > 0.039;
    let paid = async || storage.storage(&["status"]).await.ok().filter(is_paid);
    eventually("the rent", TEST_TIMEOUT, paid).await.unwrap();

    owner.json(&["usage", "top-up", &fund, "20"]).await.unwrap();
    assert_eq!(owner.json(&["jobs", "fetch", &job]).await.unwrap()["bucket"], "iono://work/results");
    let count = owner.output(&["storage", "get", "work/results/count", "-"]).await.unwrap();
    assert_eq!(String::from_utf8_lossy(&count.stdout).trim(), "1000000");
    let costs = owner.json(&["costs", "--all", "--by", "service,name"]).await.unwrap();
    assert_eq!(costs["rows"][0]["name"], format!("job {job}"), "{costs:#}");
    owner.json(&["jobs", "remove", &job]).await.unwrap();
    // The daily limit of five dollars is reserved for it.
    let reserved =
        async || (amount(&owner.json(&["usage", "list"]).await.ok()?[0]["reserved"]) > 4.0).then_some(());
    eventually("the collateral", TEST_TIMEOUT, reserved).await.unwrap();

    let costs = iono_e2e::costs::balanced(owner, "100", &[]).await.unwrap();
    assert_eq!(costs["rows"][0]["name"], "lease 1", "a removed job still counts: {costs:#}");
    assert_eq!(costs["rows"][1]["name"], "default", "{costs:#}");

    let failing = run(owner, dir, "--out iono://work/results", "echo half > results/count; exit 3");
    let (code, _, stderr) = ended(failing).await.unwrap();
    assert!(code == 3 && stderr.contains("iono://work/results/unfinished-"), "{code}: {stderr}");
    let kept = owner.output(&["storage", "get", "work/results/count", "-"]).await.unwrap();
    assert_eq!(kept.stdout, count.stdout);
}

/// In dollars for a terabyte.
async fn set_price(storage: &StorageNetwork, dollars: u64) {
    let anvil = &storage.network.anvil;
    let inputs = PriceInputs {
        supply: U96::ONE,
        newSupply: U96::ZERO,
        demand: U96::MAX,
        newDemand: U96::ZERO,
        competitorPrice: dollars * 100_000_000,
    };
    let nominal =
        INominalPrice::new(storage.network.book.nominal_price.unwrap(), anvil.signing(&anvil.key(0)));
    let sent = nominal.adjust(U256::ZERO, inputs).send().await.unwrap();
    assert!(sent.get_receipt().await.unwrap().status());
}
