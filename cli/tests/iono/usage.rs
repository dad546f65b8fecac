//! Funds and channels of billing by use.

use alloy::primitives::aliases::{U96, U160};
use alloy::primitives::{B256, U256};
use iono_bindings::IUsageBook;
use iono_testkit::guide::Guide;
use iono_time::DAY;
use iono_usage::{ChannelKey, FundSettings, fund_id};
use serde_json::json;

use crate::person::{Person, quick_market};

mod smoke {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn the_payment_works_as_written_and_the_rest_comes_back() {
        let devnet = quick_market().await;
        let ann = Person::unconfigured();
        let mut guide = Guide::open("docs/concepts/usage.md").unwrap();
        guide.value("YOUR_EMPTY_FOLDER", ann.home.path().to_str().unwrap()).unwrap();
        guide.use_chain(&devnet.anvil);
        let output = guide.run_all().await.unwrap();
        assert!(output.contains("withdrew 15 DUSD; channels hold 3 DUSD until"), "{output}");

        let fund = ann.json(&["usage", "list"])[0].clone();
        assert_eq!((&fund["paid"], &fund["channels"][0]["payee"]), (&json!("2"), &json!({"provider": 1})));
        let id = fund["fund"].as_str().unwrap()[2..10].to_uppercase();
        assert_eq!(ann.json(&["usage", "close", &id])["transactions"], json!([]));
        devnet.anvil.advance(3 * DAY).await.unwrap();
        let closed = ann.json(&["usage", "close", &id]);
        assert_eq!((&closed["withdrawn"], &closed["repeat_at"]), (&json!("3"), &json!(null)));
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn only_the_owner_closes_a_fund_and_its_manager_cannot_delay_that() {
        let devnet = quick_market().await;
        let owner = devnet.anvil.key(1);
        let manager = devnet.anvil.key(2);
        let book = devnet.book.usage_book.unwrap();
        let ann = Person::with_key(&devnet, &owner);
        let bob = Person::funded(&devnet);
        let settings =
            FundSettings { manager: manager.address(), standby: bob.address(), dailyLimit: U96::MAX };
        devnet
            .send(&owner, book, IUsageBook::createCall { token: U256::ONE, salt: B256::ZERO, settings })
            .await
            .unwrap();
        let fund = fund_id(owner.address(), 1, B256::ZERO);
        let id = fund.to_string();

        assert!(bob.fails(6, &["usage", "top-up", &id, "101"]).contains("holds 100 DUSD"));
        bob.fails(2, &["usage", "top-up", &id, "0"]);
        bob.fails(2, &["usage", "top-up", "fund", "1"]);
        assert!(bob.run(&["usage", "top-up", &id[..10], "1"]).stderr.contains("you have no fund"));
        assert!(
            bob.run(&["usage", "top-up", &B256::ZERO.to_string(), "1"]).stderr.contains("there is no fund")
        );
        assert_eq!(bob.json(&["usage", "top-up", &id, "30"])["whole_price"]["amount"], "30");
        assert!(bob.run(&["usage", "close", &id]).stderr.contains("belongs to"));

        // More than a page of the list, and than a transaction of notices.
        let open = |salt| IUsageBook::openCall {
            key: ChannelKey { fund, payee: U160::ONE, salt: U96::from(salt) },
            signer: manager.address(),
            limit: U96::from(10_000),
        };
        let calls = (0..101).map(|salt| alloy::sol_types::SolCall::abi_encode(&open(salt)).into()).collect();
        devnet.send(&manager, book, IUsageBook::multicallCall { calls }).await.unwrap();
        assert_eq!(
            ann.json(&["usage", "close", &id, "--dry-run"])["transactions"].as_array().unwrap().len(),
            4
        );
        assert_eq!(ann.json(&["usage", "close", &id])["withdrawn"], "28.99");
        assert!(devnet.send(&manager, book, open(101)).await.unwrap_err().to_string().contains("NotManager"));
        devnet.anvil.advance(3 * DAY).await.unwrap();
        assert_eq!(ann.json(&["usage", "close", &id])["withdrawn"], "1.01");
    }
}
