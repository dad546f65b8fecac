//! The portal in a real browser, against a provider with a real container engine.

use alloy::primitives::U256;
use anyhow::Context as _;
use iono_bindings::IERC20;
use iono_e2e::portal::PortalUser;
use iono_e2e::{Market, http};
use iono_primitives::LeaseState;
use iono_testkit::guide::Guide;
use iono_testkit::repo_root;
use serde_json::{Value, json};

/// Test dollars have six decimals; the page asks for a hundred of them.
const GIFT: U256 = U256::from_limbs([100_000_000, 0, 0, 0]);

/// Runs a part of `portal/test/key.mjs`, and prints the times of its steps.
#[allow(clippy::print_stdout, reason = "the test's report keeps the times")]
async fn browse_with_key(shell: &mut Guide, part: &str) {
    let script = repo_root().unwrap().join("portal/test/key.mjs");
    let printed = shell.check(&format!("node '{}' {part}", script.display())).await.unwrap();
    println!("{part}: {printed}");
    let seen: Value = serde_json::from_str(&printed).unwrap();
    assert_eq!(seen["problems"], json!([]), "{part}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_key_of_iono_manages_services_data_and_money_in_a_browser() {
    let mut shell = Guide::open("docs/guides/portal.md").unwrap();
    let advice = shell.check("iono devnet --with storage").await.unwrap();
    let create_vault = advice.lines().find(|line| line.contains("iono storage init")).unwrap();
    shell.check(create_vault).await.unwrap();
    for part in ["renting", "data", "money"] {
        browse_with_key(&mut shell, part).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_browser_wallet_rents_a_container_and_gets_its_money_back() {
    let mut market = Market::open().await.unwrap();
    let user = PortalUser::new(&mut market.network).await.unwrap();
    let seen = user.rent().await.with_context(|| market.provider.log()).unwrap();

    assert_eq!(seen.problems, Vec::<String>::new());
    assert_eq!(seen.prompts, ["eth_signTypedData_v4", "eth_sendTransaction", "eth_signTypedData_v4"]);
    assert!(seen.url.starts_with("http://"), "{seen:?}");
    assert_eq!(market.state(seen.lease).await.unwrap(), Some(LeaseState::Closed));
    market.until_removed(seen.lease).await.unwrap();
    assert!(!http::answers(&seen.url, "from-the-browser").await);
    // All of the deposit is back, but for the seconds that were used.
    let tokens = market.tenant.json(&["account"]).await.unwrap()["tokens"].as_array().unwrap().clone();
    let dollar = tokens.iter().find(|token| token["id"] == 1).unwrap()["asset"].as_str().unwrap();
    let dollar = IERC20::new(dollar.parse().unwrap(), market.network.anvil.provider());
    let left = dollar.balanceOf(user.account).call().await.unwrap();
    assert!(left < GIFT && left > GIFT * U256::from(99) / U256::from(100), "{left}");

    // A template gets to its URL without showing YAML.
    let seen = user.rent_from_template().await.with_context(|| market.provider.log()).unwrap();
    assert_eq!(seen.problems, Vec::<String>::new());
    assert_eq!((seen.status, seen.showed_yaml), (200, false));
    market.until_removed(seen.lease).await.unwrap();
    market.check_accounts().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn the_key_of_iono_rents_in_a_browser_without_ether() {
    let mut shell = Guide::open("docs/guides/portal.md").unwrap();
    shell.check("iono devnet --with paymaster").await.unwrap();
    browse_with_key(&mut shell, "renting").await;
    let account: Value = serde_json::from_str(&shell.check("iono account --json").await.unwrap()).unwrap();
    assert_eq!(account["wei"], "0");
}

mod smoke {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn the_key_of_iono_rents_in_a_browser_without_a_wallet() {
        let mut shell = Guide::open("docs/guides/portal.md").unwrap();
        shell.check("iono devnet").await.unwrap();
        browse_with_key(&mut shell, "brief").await;
    }
}
