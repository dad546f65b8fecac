//! After a re-org a stranger's copy has the number of a tenant's order. His provider must not get the manifest.

use alloy::eips::BlockId;
use alloy::primitives::aliases::{U24, U40, U48, U80};
use alloy::primitives::{Bytes, U256, hex};
use alloy::providers::Provider as _;
use alloy::providers::ext::AnvilApi as _;
use alloy::sol_types::SolCall as _;
use iono_bindings::ILeaseAccess::setDelegateCall;
use iono_bindings::{IEscrow, IOrderBook, Terms, order_flags};
use iono_client::{Client, Event, Manifest, OrderOptions};
use iono_testkit::{Fault, ProviderSetup, PublicRpc, TENANT_DEPOSIT, events};

use crate::old_chain::closed_port;
use crate::person::{HELLO, Person, quick_market};

#[tokio::test(flavor = "multi_thread")]
async fn a_late_node_does_not_make_a_strangers_lease_the_tenants() {
    let devnet = quick_market().await;
    let anvil = &devnet.anvil;
    let nobody = closed_port();
    let endpoint = nobody.local_addr().unwrap().to_string();
    let stranger = ProviderSetup { endpoint, ..ProviderSetup::new(anvil.key(1), anvil.key(2)) };
    devnet.provider(&stranger).await.unwrap();
    let ann = anvil.key(7);
    devnet.wallet(&ann, TENANT_DEPOSIT).await.unwrap();
    let rpc = PublicRpc::to(&anvil.url()).await.unwrap();
    let (sender, mut events) = tokio::sync::mpsc::unbounded_channel();
    let client =
        Client::builder([rpc.url().parse().unwrap()], devnet.book.clone()).token("DUSD").signer(ann.clone());
    let client = client.on_event(move |event| _ = sender.send(event)).connect().await.unwrap();
    let pending = client.place_order(&Manifest::from_text(HELLO), &OrderOptions::default()).await.unwrap();

    let orphan = anvil.provider().get_block(BlockId::latest()).await.unwrap().unwrap().header;
    anvil.reorg(1).await.unwrap();
    let lease = devnet.rent(&stranger.owner, &stranger.hot, "0.1", 1).await.unwrap();
    assert_eq!(lease.0, pending.id());
    let wallet = U256::from(devnet.lease(lease).await.unwrap().wallet);
    let grant = setDelegateCall { wallet, delegate: ann.address(), until: U40::MAX, write: true };
    devnet.send(&stranger.owner, devnet.book.lease_access, grant).await.unwrap();
    rpc.misbehave(&[Fault::OrphanedBlock(orphan.number, orphan.hash)]);

    let reorg_noticed = async { while !matches!(events.recv().await, Some(Event::Reorganised { .. })) {} };
    tokio::select! {
        () = reorg_noticed => {}
        ended = pending.wait() => panic!("it went on with the stranger's lease: {ended:?}"),
    }
}

mod smoke {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn a_copy_is_not_resumed_though_its_wallet_is_now_the_tenants() {
        let devnet = quick_market().await;
        let anvil = &devnet.anvil;
        let book = &devnet.book;
        let stranger = devnet.anvil.key(1);
        let ann = Person::funded(&devnet);
        let rpc = PublicRpc::to(&anvil.url()).await.unwrap();
        ann.json(&["deposit", "50"]);
        let foreign = devnet.wallet(&stranger, 100_000_000).await.unwrap();
        ann.fails(9, &["deploy", ann.write("hello.yaml", HELLO).to_str().unwrap(), "--timeout", "1s"]);
        let created =
            events::last::<IOrderBook::OrderCreated>(anvil.provider(), book.order_book, |_| true).await;
        let spec = created.unwrap().event.spec;
        let order_from = |wallet: u64| {
            let wallet = U48::from(wallet);
            let flags = order_flags::PROVIDER;
            let terms = Terms {
                wallet,
                token: 1,
                duration: 60,
                maxRate: U80::ONE,
                region: 0,
                requirements: U24::ZERO,
                flags,
            };
            IOrderBook::createOrderCall { terms, spec: spec.clone() }
        };
        anvil.reorg(1).await.unwrap();
        devnet.send(&stranger, book.order_book, order_from(foreign.0)).await.unwrap();
        let gift = IEscrow::transferWalletCall { wallet: U256::from(foreign.0), to: ann.address() };
        devnet.send(&stranger, book.escrow, gift).await.unwrap();
        rpc.misbehave(&[Fault::NoLogsOf(book.escrow)]);
        let resume = || ann.run(&["deploy", "--resume", "--timeout", "1s", "--rpc", &rpc.url()]).stderr;
        let message = resume();
        assert!(message.contains("before it was in a block") && !message.contains("continuing"), "{message}");

        // Ann's account becomes a contract that passes any call on to the order book.
        let code = [&hex!("365f5f375f5f365f5f73")[..], book.order_book.as_slice(), &hex!("5af100")].concat();
        anvil.provider().anvil_set_code(ann.address(), Bytes::from(code)).await.unwrap();
        assert!(!resume().contains("continuing"));
        anvil.send_unsigned(stranger.address(), ann.address(), order_from(1).abi_encode()).await.unwrap();
        let message = resume();
        assert!(message.contains("continuing order 2"), "{message}");
    }
}
