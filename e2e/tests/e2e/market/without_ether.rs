//! Tenants that never have ether, with the real EntryPoint and a real bundler.

mod faulty_bundler;
mod once;
mod tutorials;

use alloy::primitives::{Address, U256};
use alloy::providers::Provider as _;
use iono_bindings::IERC20;
use iono_bindings::account_abstraction::ACCOUNT_CODE;
use iono_client::ErrorKind;
use iono_e2e::cli::{number, text};
use iono_e2e::{Iono, Market, Network, ProviderPlan};
use iono_primitives::money::parse_decimal;
use iono_testkit::paymaster::{Bundler, Kind};

/// Test dollars have six decimals.
const DOLLAR: u128 = 1_000_000;
const ETHER: u128 = 10_u128.pow(18);
/// What a key is told before its first operation.
const DELEGATION_NOTICE: &str = "the account is delegated";

/// A market whose tenant has only dollars, and whose paymaster takes them for gas.
pub(crate) async fn market_of_dollars(dollars: u128) -> (Market, Bundler) {
    let mut network = Network::start().await.unwrap();
    let bundler = network.devnet.add_paymaster(Kind::Token).await.unwrap();
    let tenant = network.tenant_without_ether("dollars", dollars * DOLLAR).await.unwrap();
    let market = Market::open_on(network, ProviderPlan::new("fair")).await.unwrap();
    (Market { tenant, ..market }, bundler)
}

async fn address_of(tenant: &Iono) -> Address {
    text(&tenant.json(&["wallet", "show"]).await.unwrap(), "/address").unwrap().parse().unwrap()
}

async fn dollars_of(network: &Network, account: Address) -> U256 {
    let dollar = IERC20::new(network.dollar().await.unwrap(), network.anvil.provider());
    dollar.balanceOf(account).call().await.unwrap()
}

async fn allowance_of(network: &Network, account: Address, bundler: &Bundler) -> U256 {
    let dollar = IERC20::new(network.dollar().await.unwrap(), network.anvil.provider());
    dollar.allowance(account, bundler.paymaster().address).call().await.unwrap()
}

/// Runs a command that must succeed, and gives its prose.
async fn prose_of(tenant: &Iono, args: &[&str]) -> String {
    let output = tenant.output(args).await.unwrap();
    let prose = String::from_utf8_lossy(&output.stderr).into_owned();
    assert!(output.status.success(), "{args:?}: {prose}");
    prose
}

#[tokio::test(flavor = "multi_thread")]
async fn gas_is_kept_back_bounded_and_sponsored_up_to_a_cap() {
    let mut network = Network::start().await.unwrap();
    let bundler = network.devnet.add_paymaster(Kind::Token).await.unwrap();
    let tenant = network.tenant_without_ether("dollars", 100 * DOLLAR).await.unwrap();
    let account = address_of(&tenant).await;

    // Escrow never pays gas, so a key that deposited everything could not withdraw again.
    let deposit_the_most = async {
        let (code, message) = tenant.expect_failure(&["deposit", "100"]).await.unwrap();
        assert_eq!(code, ErrorKind::Funds as i32, "{message}");
        assert_eq!(dollars_of(&network, account).await, U256::from(100 * DOLLAR));
        let most = message.split("at most ").nth(1).and_then(|rest| rest.split(' ').next()).unwrap();
        tenant.json(&["deposit", most]).await.unwrap();
    };
    // The most depends on the last block's base fee, so no block may come between the two commands.
    network.anvil.with_instant_blocks(deposit_the_most).await.unwrap();
    tenant.json(&["withdraw", "all"]).await.unwrap();

    // A key that cannot advance its gas signs nothing.
    let poor = network.tenant_without_ether("poor", 1).await.unwrap();
    let (code, message) =
        poor.expect_failure(&["send", "0.000001", "--to", &account.to_string()]).await.unwrap();
    assert_eq!(code, ErrorKind::Funds as i32, "{message}");
    assert!(message.contains("its gas needs up to"), "{message}");

    // Whatever price the paymaster names, the address book's limit holds.
    let held = dollars_of(&network, account).await;
    bundler.set_ether_price(&network.devnet, 1_000_000_000_000 * DOLLAR).await.unwrap();
    let (_, message) =
        tenant.expect_failure(&["send", "1", "--to", &address_of(&poor).await.to_string()]).await.unwrap();
    assert!(message.contains("maxCharge"), "{message}");
    assert_eq!(dollars_of(&network, account).await, held);
    drop(bundler);

    let sponsor = network.devnet.add_paymaster(Kind::Sponsor).await.unwrap();
    let newcomer = network.tenant_without_ether("newcomer", 0).await.unwrap();
    let gift = newcomer.json(&["faucet", "--amount", "20"]).await.unwrap();
    assert_eq!((&gift["balance"], &gift["ether_given"]), (&"20".into(), &"0".into()));
    sponsor.set_caps(&network.devnet, 1, ETHER).await.unwrap();
    let (code, message) = newcomer.expect_failure(&["deposit", "1"]).await.unwrap();
    assert_eq!(code, ErrorKind::Funds as i32, "{message}");
    assert!(message.contains("pays no more gas"), "{message}");
}

mod smoke {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn dollars_alone_rent_and_the_bill_is_exact() {
        let (market, bundler) = market_of_dollars(100).await;
        let (network, tenant) = (&market.network, &market.tenant);
        let account = address_of(tenant).await;

        let first_prose = prose_of(tenant, &["deposit", "20"]).await;
        assert_eq!(first_prose.matches(DELEGATION_NOTICE).count(), 1, "{first_prose}");
        let (lease, _) = market.deploy("dollars").await.unwrap();
        let later_prose = prose_of(tenant, &["extend", &lease.to_string(), "1h"]).await;
        assert!(!later_prose.contains(DELEGATION_NOTICE), "{later_prose}");
        market.close(lease).await.unwrap();
        tenant.json(&["withdraw", "all"]).await.unwrap();

        let shown = tenant.json(&["account"]).await.unwrap();
        assert_eq!(number(&shown, "/wei").unwrap(), 0);
        assert_eq!(shown["gas_paid_with"], "DUSD");
        assert_eq!(text(&shown, "/delegated_to").unwrap().parse(), Ok(ACCOUNT_CODE));
        let costs = tenant.json(&["costs", "--all"]).await.unwrap();
        let billed = parse_decimal(&text(&costs, "/dollars/total").unwrap(), 6).unwrap();
        assert_eq!(billed, U256::from(100 * DOLLAR) - dollars_of(network, account).await, "{costs:#}");
        assert!(allowance_of(network, account, &bundler).await < U256::from(100 * DOLLAR));

        let (code, message) = tenant.expect_failure(&["wallet", "revoke-delegation"]).await.unwrap();
        assert_eq!(code, ErrorKind::Funds as i32, "{message}");
        network.anvil.fund(account, ETHER).await.unwrap();
        tenant.json(&["wallet", "revoke-delegation"]).await.unwrap();
        assert!(network.anvil.provider().get_code_at(account).await.unwrap().is_empty());
        assert_eq!(allowance_of(network, account, &bundler).await, U256::ZERO);

        // A key with ether pays its own gas.
        let before = dollars_of(network, account).await;
        tenant.json(&["deposit", "1"]).await.unwrap();
        assert_eq!(dollars_of(network, account).await, before - U256::from(DOLLAR));
        assert!(network.anvil.provider().get_code_at(account).await.unwrap().is_empty());
    }
}
