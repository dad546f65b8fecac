//! The price of an extension must match the contract to the last unit.

use alloy::primitives::U256;
use alloy::sol_types::SolCall;
use iono_primitives::Rate;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng};

use crate::fake_provider::{Behaviour, FakeProvider, compile_and_deploy};
use crate::person::{HELLO, Person, quick_market, repository};

alloy::sol! {
    struct Row {
        uint256 rate;
        uint256 payable;
        uint256 longer;
        uint256 decimals;
        uint256 fee;
    }

    function added(Row[] rows) external pure returns (uint256[] amounts);
}

/// Bills extensions as `LeaseBook` does.
const ADDED: &str = "
contract Bills {
    struct Row { uint256 rate; uint256 payable_; uint256 longer; uint256 decimals; uint256 fee; }
    function added(Row[] calldata rows) external pure returns (uint256[] memory amounts) {
        amounts = new uint256[](rows.length);
        for (uint256 i; i < rows.length; ++i) {
            Row calldata r = rows[i];
            (uint256 from, uint256 to) = Bill.grossRange(r.rate, r.longer, r.payable_, r.decimals);
            amounts[i] = from - to + Bill.part(from, to, r.fee);
        }
    }
}";

mod smoke {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn added_seconds_cost_what_the_contract_says() {
        let devnet = quick_market().await;
        let library = std::fs::read_to_string(repository("contracts/src/lib/Bill.sol")).unwrap();
        let bills = compile_and_deploy(&devnet.anvil, &format!("{library}{ADDED}"), "Bills").await;
        let mut random = StdRng::seed_from_u64(17);
        // A random number whose size in bits is uniformly distributed.
        let mut below = |bits: u32| {
            let bits = random.random_range(1..=bits);
            random.random_range(0..1_u128 << bits)
        };
        let mut row = || {
            let payable = below(28);
            Row {
                rate: U256::from(below(80)),
                payable: U256::from(payable),
                longer: U256::from(payable + below(28)),
                decimals: U256::from(below(5).min(18)),
                fee: U256::from(below(10)),
            }
        };
        let rows: Vec<Row> = (0..2_000).map(|_| row()).collect();
        let request = alloy::rpc::types::TransactionRequest::default()
            .to(bills)
            .input(addedCall { rows: rows.clone() }.abi_encode().into());
        let expected = alloy::providers::Provider::call(devnet.anvil.provider(), request).await.unwrap();
        let expected = addedCall::abi_decode_returns(&expected).unwrap();
        for (row, expected) in rows.iter().zip(expected) {
            let payable = row.payable.to();
            let longer = row.longer.to();
            let ours = Rate(row.rate.to()).extension_cost(payable, longer, row.decimals.to(), row.fee.to());
            assert_eq!(ours, expected, "{payable} to {longer} seconds at {}", row.rate);
        }
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn an_empty_wallet_extends_its_lease() {
        let devnet = quick_market().await;
        let _host = FakeProvider::start(&devnet, 1, Behaviour::default()).await;
        let ann = Person::funded(&devnet);
        let file = ann.write("hello.yaml", HELLO);
        ann.json(&["deploy", file.to_str().unwrap()]);
        // 0.02 an hour are 5.56 units a second: every length rounds differently.
        for length in ["61s", "3601s", "4999s", "77777s"] {
            // This fails when the wallet is empty already.
            ann.run(&["withdraw", "all"]);
            let extended = ann.json(&["extend", "1", length]);
            assert_eq!(
                extended["transactions"].as_array().unwrap().len(),
                2,
                "deposited, then extended: {extended}"
            );
        }
        let left = ann.json(&["wallets"])[0]["balances"][0]["free"].as_str().unwrap().parse::<f64>().unwrap();
        assert!(left <= 3e-6, "no more was deposited than the extension may cost: {left}");
    }
}
