//! Payments during which the chain or its RPC changes.

use std::sync::Arc;
use std::time::Duration;

use alloy::consensus::constants::ETH_TO_WEI;
use alloy::primitives::{Address, Bytes, U256, address, bytes};
use alloy::providers::Provider as _;
use alloy::rpc::types::TransactionRequest;
use alloy_dyn_abi::TypedData;
use async_trait::async_trait;
use iono_bindings::IEscrow;
use iono_client::account::{Account, SentTransaction};
use iono_client::chain::Chain;
use iono_client::funds::DepositTarget;
use iono_client::tx::Step;
use iono_client::{Client, ErrorKind, LocalAccount, Manifest, OrderOptions, PrivateKeySigner, Result};
use iono_testkit::{Devnet, Fault, PublicRpc, eventually};
use tokio::sync::Barrier;

use crate::chain::{mine_again, undo_last_transaction};
use crate::fake_provider::{Behaviour, FakeProvider};
use crate::person::{HELLO, quick_market};
use crate::shared_client::builder;

/// An account that stops after some steps, so that a test can act there.
struct StoppingAccount {
    inner: Arc<LocalAccount>,
    /// Names of steps; `sign` stands for any signature of data.
    stops: &'static [&'static str],
    barrier: Barrier,
}

impl StoppingAccount {
    async fn funded(devnet: &Devnet, stops: &'static [&'static str]) -> Arc<Self> {
        let inner = Arc::new(LocalAccount::new(PrivateKeySigner::random()));
        builder(devnet).account(inner.clone()).connect().await.unwrap().faucet("100", None).await.unwrap();
        Arc::new(Self { inner, stops, barrier: Barrier::new(2) })
    }

    async fn stop_after(&self, step: &str) {
        if self.stops.contains(&step) {
            self.at_stop(async {}).await;
        }
    }

    /// Runs `action` while the account waits at its next stop.
    async fn at_stop(&self, action: impl Future<Output = ()>) {
        self.barrier.wait().await;
        action.await;
        self.barrier.wait().await;
    }
}

#[async_trait]
impl Account for StoppingAccount {
    fn address(&self) -> Address {
        self.inner.address()
    }

    async fn sign(&self, purpose: &str, data: &TypedData) -> Result<Bytes> {
        let signature = self.inner.sign(purpose, data).await;
        self.stop_after("sign").await;
        signature
    }

    async fn send(&self, chain: &Chain, step: &Step, request: TransactionRequest) -> Result<SentTransaction> {
        let sent = self.inner.send(chain, step, request).await;
        self.stop_after(step.name).await;
        sent
    }
}

const RECEIVER: Address = Address::repeat_byte(7);

/// A client with 100 DUSD, and the endpoint through which it reaches the chain.
async fn behind_endpoint(devnet: &Devnet) -> (Client, PublicRpc) {
    let endpoint = PublicRpc::to(&devnet.anvil.url()).await.unwrap();
    let builder = Client::builder([endpoint.url().parse().unwrap()], devnet.book.clone()).token("DUSD");
    let client = builder.signer(PrivateKeySigner::random()).connect().await.unwrap();
    client.faucet("100", None).await.unwrap();
    (client, endpoint)
}

mod smoke {
    use super::*;

    /// The transaction is mined in each case, and the RPC neither admits that nor proves the opposite.
    #[tokio::test(flavor = "multi_thread")]
    async fn a_payment_whose_fate_is_unknown_is_made_once_and_the_error_says_to_look() {
        let cases = [
            ("replacement transaction underpriced", Fault::FailingLookups, ErrorKind::Timeout),
            ("nonce too low", Fault::DeniedTransactions, ErrorKind::Timeout),
            ("insufficient funds for gas * price + value", Fault::DeniedTransactions, ErrorKind::Rpc),
        ];
        let devnet = quick_market().await;
        for (refusal, lookups, expected) in cases {
            let (client, endpoint) = behind_endpoint(&devnet).await;
            endpoint.misbehave(&[Fault::FalseRefusals(refusal), lookups]);
            let failure = client.send_tokens(RECEIVER, "1", None).await.unwrap_err();
            assert_eq!(failure.kind, expected, "{refusal}: {failure}");
            let hint = failure.hint.unwrap();
            assert!(hint.contains("look "), "{refusal}: {hint}");
            assert_eq!(hint.contains("send ether"), refusal.contains("funds"), "{refusal}: {hint}");

            endpoint.misbehave(&[]);
            let next = client.send_tokens(RECEIVER, "10", None).await.unwrap();
            assert_eq!(next.balance.plain(), "89", "{refusal}");
        }
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_payment_reaches_the_rpc_only_once_the_key_has_enough_ether() {
        let devnet = quick_market().await;
        let (client, endpoint) = behind_endpoint(&devnet).await;
        let account = client.address().await.unwrap();
        devnet.anvil.fund(account, 1).await.unwrap();
        // A transaction that reached this endpoint would end in doubt.
        endpoint.misbehave(&[Fault::FalseRefusals("nonce too low")]);
        let failure = client.send_tokens(RECEIVER, "1", None).await.unwrap_err();
        assert_eq!(failure.kind, ErrorKind::Funds, "{failure}");

        // The ether arrives in a block that the client has not heard of.
        endpoint.misbehave(&[]);
        devnet.anvil.mine(2).await.unwrap();
        devnet.anvil.fund(account, ETH_TO_WEI).await.unwrap();
        let sent = client.send_tokens(RECEIVER, "1", None).await.unwrap();
        assert_eq!(sent.balance.plain(), "99");
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_key_that_lacks_only_a_rollups_fee_for_data_is_told_to_get_ether() {
        let devnet = quick_market().await;
        let (client, _endpoint) = behind_endpoint(&devnet).await;
        let account = client.address().await.unwrap();
        devnet.anvil.fund(account, ETH_TO_WEI / 1_000).await.unwrap();
        client.send_tokens(RECEIVER, "1", None).await.unwrap();

        // This oracle of the OP stack asks a thousandth of an ether for any transaction.
        let code = bytes!("66038d7ea4c680005f5260205ff3");
        let oracle = (address!("0x420000000000000000000000000000000000000F"), code);
        devnet.anvil.provider().raw_request::<_, ()>("anvil_setCode".into(), oracle).await.unwrap();
        let failure = client.send_tokens(RECEIVER, "1", None).await.unwrap_err();
        assert_eq!(failure.kind, ErrorKind::Funds, "{failure}");
        assert!(failure.hint.unwrap().contains("send ether"));
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_payment_that_has_arrived_succeeds_despite_an_error_of_its_request() {
        let devnet = quick_market().await;
        for refusal in ["internal error", "insufficient funds for gas * price + value"] {
            let (client, endpoint) = behind_endpoint(&devnet).await;
            endpoint.misbehave(&[Fault::FalseRefusals(refusal)]);
            let sent = client.send_tokens(RECEIVER, "1", None).await.unwrap();
            assert_eq!(sent.balance.plain(), "99", "{refusal}");
        }
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_mined_transfer_succeeds_when_the_next_read_fails() {
        let devnet = quick_market().await;
        let account = StoppingAccount::funded(&devnet, &["send"]).await;
        let endpoint = PublicRpc::to(&devnet.anvil.url()).await.unwrap();
        let builder = Client::builder([endpoint.url().parse().unwrap()], devnet.book.clone()).token("DUSD");
        let client = builder.account(account.clone()).connect().await.unwrap();
        let fail = account.at_stop(async { endpoint.misbehave(&[Fault::FailingReads]) });
        let (sent, ()) = tokio::join!(client.send_tokens(RECEIVER, "1", None), fail);
        assert_eq!(sent.unwrap().balance.plain(), "99");
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_deposit_does_not_follow_a_wallet_number_to_a_stranger() {
        let devnet = quick_market().await;
        let account = StoppingAccount::funded(&devnet, &["sign"]).await;
        let client = builder(&devnet).account(account.clone()).connect().await.unwrap();
        let stranger = devnet.anvil.key(1);
        let escrow = client.chain().escrow();
        // While the permit is signed, a re-org puts the stranger's wallet before the account's.
        let reorg = account.at_stop(async {
            let own = undo_last_transaction(&devnet).await;
            let call = IEscrow::createWalletCall { owner: stranger.address() };
            devnet.send(&stranger, devnet.book.escrow, call).await.unwrap();
            mine_again(&devnet, &own).await;
            let seen = async || (escrow.walletCount().call().await.unwrap() == U256::from(2)).then_some(());
            eventually("both wallets", Duration::from_secs(60), seen).await.unwrap();
        });
        let (deposited, ()) = tokio::join!(client.deposit("5", None, DepositTarget::Default), reorg);
        assert_eq!(escrow.balanceOf(U256::from(1), U256::from(1)).call().await.unwrap(), U256::ZERO);
        assert_eq!(deposited.unwrap_err().kind, ErrorKind::Refused);
    }

    /// An error would make the caller pay again.
    #[tokio::test(flavor = "multi_thread")]
    async fn a_mined_payment_succeeds_when_the_next_read_fails() {
        let devnet = quick_market().await;
        let _provider = FakeProvider::start(&devnet, 1, Behaviour::default()).await;
        let account = StoppingAccount::funded(&devnet, &["deposit", "withdraw", "extend"]).await;
        let endpoint = PublicRpc::to(&devnet.anvil.url()).await.unwrap();
        let client = Client::builder([endpoint.url().parse().unwrap()], devnet.book.clone());
        let client = client.token("DUSD").account(account.clone()).connect().await.unwrap();
        let fail = || account.at_stop(async { endpoint.misbehave(&[Fault::FailingReads]) });

        let (deposited, ()) = tokio::join!(client.deposit("30", None, DepositTarget::Default), fail());
        endpoint.misbehave(&[]);
        let to = Some(Address::repeat_byte(7));
        let (withdrawn, ()) = tokio::join!(client.withdraw("5", None, None, to), fail());
        endpoint.misbehave(&[]);
        let order = client.place_order(&Manifest::from_text(HELLO), &OrderOptions::default()).await.unwrap();
        let deployed = order.wait().await.unwrap();
        let lease = client.lease(deployed.lease);
        let (extended, ()) = tokio::join!(lease.extend(60), fail());
        let free = (deposited.map(|done| done.free.plain()), withdrawn.map(|done| done.free.plain()));
        assert_eq!(
            (free, extended.map(|done| done.ends_at)),
            ((Ok("30".into()), Ok("25".into())), Ok(deployed.ends_at + 60))
        );
    }
}
