//! Funds outside escrow wallets: the faucet, transfers, and earnings on the market.

use alloy::primitives::{Address, U256};
use iono_bindings::{IERC20, ILeaseBook};

use crate::fake_provider::{Behaviour, FakeProvider};
use crate::person::{HELLO, Person, market, quick_market};

mod smoke {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn a_newcomer_gets_spon_and_sends_it_on() {
        let devnet = quick_market().await;
        let ann = Person::unfunded(&devnet);
        let bob = Person::unfunded(&devnet);
        let plan = ann.json(&["faucet", "--token", "SPON", "--amount", "250", "--dry-run"]);
        assert_eq!((&plan["dry_run"], &plan["transactions"][0]["step"]), (&true.into(), &"transfer".into()));
        let given = ann.json(&["faucet", "--token", "SPON", "--amount", "250"]);
        assert_eq!((&given["given"], &given["balance"]), (&"250".into(), &"250".into()));
        assert_ne!(given["ether_given"], "0", "and something for gas");
        let message = ann.fails(6, &["faucet", "--token", "SPON", "--amount", "1000000000"]);
        assert!(message.contains("ask for less"), "{message}");

        let to = bob.address().to_string();
        let sent = ann.json(&["send", "100.5", "--token", "SPON", "--to", &to]);
        assert_eq!((&sent["sent"], &sent["balance"]), (&"100.5".into(), &"149.5".into()));
        let held = IERC20::new(devnet.book.spon, devnet.anvil.provider());
        let held = held.balanceOf(bob.address()).call().await.unwrap();
        assert_eq!(held, U256::from(1_005) * U256::from(10).pow(U256::from(17)));
        let message = ann.fails(6, &["send", "1", "--to", &to]);
        assert!(message.contains("holds 0 DUSD"), "{message}");
        ann.fails(2, &["send", "0", "--token", "SPON", "--to", &to]);
        let message =
            ann.fails(2, &["send", "1", "--token", "SPON", "--to", &devnet.book.escrow.to_string()]);
        assert!(message.contains("escrow") && message.contains("iono deposit"), "{message}");
        let nobody = Address::ZERO.to_string();
        assert!(ann.fails(2, &["send", "1", "--token", "SPON", "--to", &nobody]).contains("lost"));
        let message = ann.fails(2, &["send", "1", "--to", "0x70997970C51812dc3A010C7d01b50e0d17dc79c8"]);
        assert!(message.contains("checksum"), "{message}");
        // New users need SPON to delegate to a provider.
        devnet
            .provider(&iono_testkit::ProviderSetup::new(devnet.anvil.key(1), devnet.anvil.key(2)))
            .await
            .unwrap();
        assert_eq!(ann.json(&["stake", "delegate", "1", "25"])["provider"], 1);
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn anyone_may_pay_out_earnings() {
        let devnet = quick_market().await;
        let provider = FakeProvider::start(&devnet, 1, Behaviour::default()).await;
        let ann = Person::funded(&devnet);
        let file = ann.write("hello.yaml", HELLO);
        ann.json(&["deploy", file.to_str().unwrap()]);

        // Another account pays out the matchmaker's fee; its own ledger is empty. Ten seconds of rent are forfeited.
        let keeper = provider.hot_key().to_string();
        let paid = ann.json(&["cash-out", "--payee", &keeper]);
        assert_eq!(
            (&paid["amount"], paid["to"].as_str()),
            (&"0.049945".into(), Some(keeper.to_lowercase().as_str()))
        );
        let message = ann.fails(6, &["cash-out", "--payee", &keeper]);
        assert!(message.contains(&format!("no DUSD waits for {keeper}")), "{message}");
        ann.fails(6, &["cash-out"]);
        let message = ann.fails(6, &["provider", "cash-out", "1"]);
        assert!(message.contains("no DUSD waits for provider 1"), "{message}");

        // The foundation has the forfeit at once. Its fees are in the provider's ledger until they are collected.
        let at_start = ann.json(&["admin", "collect-fees"]);
        assert_eq!(at_start["collected"], "0");
        assert_eq!(at_start["paid_out"], "0.000055");
        devnet.anvil.advance(2 * 3_600).await.unwrap();
        let settle = ILeaseBook::settleCall { lease: U256::from(1) };
        devnet.send(&devnet.anvil.key(9), devnet.book.lease_book, settle).await.unwrap();
        let collected = ann.json(&["admin", "collect-fees"]);
        // One hour at 0.02 is past the holdback: 20% commission and 2% from each side.
        let amount: f64 = collected["collected"].as_str().unwrap().parse().unwrap();
        assert!((0.0048..0.0056).contains(&amount), "{collected}");
        assert_eq!(collected["paid_out"], collected["collected"]);
        let foundation: Address = collected["foundation"].as_str().unwrap().parse().unwrap();
        assert_eq!(foundation, devnet.admin().address());
        let dollar = IERC20::new(devnet.dollar().await.unwrap(), devnet.anvil.provider());
        let held = dollar.balanceOf(foundation).call().await.unwrap();
        assert_eq!(held, U256::from((amount * 1e6).round() as u64 + 55));
        assert_eq!(ann.run(&["admin", "collect-fees"]).stdout, "no fees wait in DUSD\n");
        let earned = ann.json(&["provider", "cash-out", "1"]);
        assert!(earned["amount"].as_str().unwrap().starts_with("0.01"), "{earned}");
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn the_configured_escrow_account_counts_only_on_its_own_market() {
        let first = market().await;
        let ann = Person::funded(&first);
        assert_eq!(ann.json(&["deposit", "5"])["wallet"], 1);
        ann.json(&["deposit", "5", "--new-wallet"]);
        ann.json(&["init", "--wallet", "1"]);
        ann.json(&["init"]);
        assert_eq!(ann.json(&["deposit", "5"])["wallet"], 1);

        let second = market().await;
        let stranger = Person::funded(&second);
        assert_eq!(stranger.json(&["deposit", "5"])["wallet"], 1);
        let rpc = second.anvil.url();
        let book = second.book_path().display().to_string();
        let on_second =
            |command: &[&str]| ann.json(&[command, &["--rpc", &rpc, "--address-book", &book]].concat());

        on_second(&["faucet"]);
        assert_eq!(on_second(&["deposit", "5"])["wallet"], 2);
        on_second(&["init"]);
        assert_eq!(ann.json(&["deposit", "5"])["wallet"], 2);
    }
}
