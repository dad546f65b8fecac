//! Runs the quorum's fault scenario on a market of two providers, and checks the result with Foundry's `cast`.

use alloy::primitives::{Address, U256};
use iono_e2e::operators::STAKE;
use iono_e2e::quorum::{OPERATORS, TENANTS, run_scenario};
use iono_e2e::{Market, ProviderPlan, cast, hello};

#[tokio::test(flavor = "multi_thread")]
async fn seven_operators_match_with_one_dead_and_one_lying() {
    let mut market = Market::open().await.unwrap();
    let dear = ProviderPlan { price: 0.02, ..ProviderPlan::new("dear") };
    let _second = market.network.running_provider(dear).await.unwrap();
    let mut operators = market.network.operators(OPERATORS).await.unwrap();
    let mut tenants = Vec::new();
    for index in 1..=TENANTS {
        tenants.push(market.network.tenant(&format!("tenant-{index}")).await.unwrap());
    }
    let manifest = hello::manifest(market.network.dir(), "quorum", 1).unwrap();
    let deploy = ["deploy", &manifest, "--token", "1"];
    let outcome = run_scenario(
        &market.network,
        std::slice::from_ref(&market.provider),
        &mut operators,
        &tenants,
        &deploy,
        &mut |_, _, _, _| {},
    )
    .await
    .unwrap();
    assert!(outcome.matches_after_fault >= 10, "{outcome:?}");

    let (rpc, book) = (market.network.anvil.url(), market.network.book.clone());
    let last_result = async |to: Address, signature: &str, number: u64| -> U256 {
        let (to, number) = (to.to_string(), number.to_string());
        *cast::call(&rpc, &to, signature, &[&number]).await.unwrap().last().unwrap()
    };
    let registry = book.operator_registry;
    let era = cast::call(&rpc, &registry.to_string(), "currentEra()(uint256)", &[]).await.unwrap()[0].to();
    let members = last_result(registry, "setAt(uint256)(uint256,uint256,uint256)", era).await;
    assert_eq!(members, U256::from(OPERATORS), "the set of an era stands");
    let whole = U256::from(STAKE) * U256::from(10).pow(U256::from(18));
    for operator in &operators {
        let (number, is_liar) = (operator.number.into(), operator.number == outcome.liar);
        let ejected = last_result(registry, "ejectedIn(uint256)(uint256)", number).await;
        assert_eq!(ejected != U256::ZERO, is_liar, "operator {number}");
        let stake = last_result(book.operator_staking, "poolOf(uint256)(uint256)", number).await;
        assert_eq!(stake, if is_liar { whole / U256::from(2) } else { whole }, "operator {number}");
    }
    // The events of all batches account for all eleven orders, and each order became a lease.
    let event = "BatchResponded(bytes32,uint256,uint256,bytes32,uint256,uint256,bytes32[])";
    let batches = cast::logs(&rpc, &book.match_task_manager.to_string(), event).await.unwrap();
    let matched: U256 = batches.iter().map(|data| data_word(data, 3)).sum();
    let orders = TENANTS as u64 * 2 + 1;
    assert_eq!(matched, U256::from(orders));
    for order in 1..=orders {
        let lease = last_result(book.lease_book, "leaseWords(uint256)(uint256,uint256)", order).await;
        assert_ne!(lease, U256::ZERO, "order {order} has no lease");
    }
    market.check_accounts().await.unwrap();
}

/// A word of a log's data: closing block, era, root, matched, signed.
fn data_word(data: &str, index: usize) -> U256 {
    let digits = data.trim_start_matches("0x");
    U256::from_str_radix(&digits[index * 64..(index + 1) * 64], 16).unwrap()
}
