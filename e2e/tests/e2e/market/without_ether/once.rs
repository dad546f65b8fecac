//! Whenever `iono` is killed and however the bundler fails, a repeated command orders and pays once.

use std::process::Stdio;

use iono_bindings::IOrderBook;
use iono_client::ErrorKind;
use iono_e2e::cli::{number, text};
use iono_e2e::{Iono, Market, hello};
use iono_testkit::paymaster::Bundler;

use super::faulty_bundler::{Behaviour, FaultyBundler};
use super::{ETHER, address_of, dollars_of, market_of_dollars};

/// What a repeated command says if the first one has had its effect.
const HAS_HAPPENED: &str = "has happened in block";
/// Blocks that are mined while a test asks for a re-org make it begin that much later.
const BLOCKS_TO_SPARE: u64 = 5;
const DEPOSIT: [&str; 2] = ["deposit", "1"];

/// When an operation that a bundler has kept reaches the chain: before, during or after the repeated command.
#[derive(Debug, Clone, Copy)]
enum Delivery {
    Before,
    During,
    After,
}

const DELIVERIES: [Delivery; 3] = [Delivery::Before, Delivery::During, Delivery::After];

struct Scene {
    market: Market,
    /// The market's tenant, with the faulty bundler.
    tenant: Iono,
    bundler: FaultyBundler,
    real_bundler: Bundler,
}

impl Scene {
    async fn start() -> Self {
        let (market, real_bundler) = market_of_dollars(1_000).await;
        let bundler = FaultyBundler::before(real_bundler.url()).await;
        let tenant = market.tenant.clone().with_variable("IONO_BUNDLER", &bundler.url);
        Self { market, tenant, bundler, real_bundler }
    }

    /// Kills a command at the request to the bundler that follows this many. `false` if it has ended before.
    async fn kill_after(&self, requests: usize, args: &[&str]) -> bool {
        self.bundler.behave(Behaviour::HangingAfter(requests));
        let mut command = self.tenant.command(args).stdout(Stdio::null()).spawn().unwrap();
        let is_hanging = tokio::select! {
            () = self.bundler.until_hanging() => true,
            status = command.wait() => {
                assert!(status.unwrap().success(), "{args:?}");
                false
            }
        };
        if is_hanging {
            command.kill().await.unwrap();
        }
        self.bundler.behave(Behaviour::Honest);
        is_hanging
    }

    /// Repeats a command. It has to succeed, or to say that the first one has.
    async fn repeat(&self, args: &[&str], delivery: Delivery) {
        self.bundler.behave(Behaviour::Honest);
        match delivery {
            Delivery::Before => self.bundler.deliver().await,
            Delivery::During => self.bundler.behave(Behaviour::DeliveringFirst),
            Delivery::After => {}
        }
        let output = self.tenant.output(args).await.unwrap();
        let prose = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success() || prose.contains(HAS_HAPPENED), "{args:?}, {delivery:?}: {prose}");
        self.bundler.deliver().await;
    }

    /// Kills a command at each of its requests and repeats it, with each delivery of what the bundler has got by then.
    /// `effects` counts how often the command has had its effect, and `clean_up` follows each round.
    async fn kill_at_each_step(
        &self,
        args: &[&str],
        effects: impl AsyncFn() -> u64,
        clean_up: impl AsyncFn(),
    ) {
        for requests in 0.. {
            for delivery in DELIVERIES {
                let before = effects().await;
                let was_killed = self.kill_after(requests, args).await;
                let has_signed = self.bundler.has_kept_operations();
                if was_killed {
                    self.repeat(args, delivery).await;
                }
                assert_eq!(effects().await, before + 1, "{args:?} after {requests} requests, {delivery:?}");
                clean_up().await;
                if !was_killed {
                    assert!(requests >= 3, "{args:?} has made only {requests} requests");
                    return;
                }
                if !has_signed {
                    break;
                }
            }
        }
    }

    /// The whole dollars in the tenant's escrow account.
    async fn deposited(&self) -> u64 {
        let wallets = self.tenant.json(&["wallets"]).await.unwrap();
        text(&wallets, "/0/balances/0/free").unwrap().parse().unwrap()
    }

    async fn orders(&self) -> u64 {
        let network = &self.market.network;
        IOrderBook::new(network.book.order_book, network.anvil.provider())
            .orderCount()
            .call()
            .await
            .unwrap()
            .to()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_command_that_is_killed_at_any_step_pays_and_orders_once() {
    let scene = Scene::start().await;
    scene.tenant.json(&["deposit", "100"]).await.unwrap();
    scene.kill_at_each_step(&DEPOSIT, async || scene.deposited().await, async || ()).await;

    let manifest = hello::manifest(scene.market.network.dir(), "once", 1).unwrap();
    let resume_and_close = async || {
        scene.tenant.json(&["deploy", "--resume"]).await.unwrap();
        scene.market.close(scene.orders().await).await.unwrap();
    };
    scene.kill_at_each_step(&["deploy", &manifest], async || scene.orders().await, resume_and_close).await;
    scene.market.check_accounts().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn an_order_that_lost_its_nonce_is_resumed_if_a_reorg_places_it() {
    let mut scene = Scene::start().await;
    let tenant = scene.tenant.clone();
    tenant.json(&["deposit", "100"]).await.unwrap();

    // A withdrawal that the bundler has kept takes the order's nonce, and the order's second attempt fails.
    scene.bundler.behave(Behaviour::Dropping);
    tenant.expect_failure(&["withdraw", "1", "--receipt-timeout", "2s"]).await.unwrap();
    let anvil = &scene.market.network.anvil;
    let before_withdrawal = anvil.head().await.unwrap();
    anvil.mine(BLOCKS_TO_SPARE).await.unwrap();
    scene.bundler.behave(Behaviour::SwappingThenDown);
    let manifest = hello::manifest(scene.market.network.dir(), "superseded", 1).unwrap();
    tenant.expect_failure(&["deploy", &manifest]).await.unwrap();
    assert_eq!((scene.deposited().await, scene.orders().await), (99, 0));

    // A re-org frees the nonce, and the first attempt is mined. The real bundler would send the withdrawal again.
    scene.real_bundler.stop().await.unwrap();
    anvil.reorg(anvil.head().await.unwrap() - before_withdrawal).await.unwrap();
    scene.real_bundler.resume().await.unwrap();
    scene.bundler.behave(Behaviour::Honest);
    scene.bundler.deliver().await;
    assert_eq!(scene.orders().await, 1);

    let resumed = tenant.json(&["deploy", "--resume"]).await.unwrap();
    assert_eq!(number(&resumed, "/0/lease").unwrap(), 1, "{resumed}");
    scene.market.close(1).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_failing_bundler_costs_nothing_twice_and_the_message_names_other_ways() {
    let scene = Scene::start().await;
    let (network, account) = (&scene.market.network, address_of(&scene.tenant).await);
    scene.tenant.json(&["deposit", "100"]).await.unwrap();
    let withdraw = ["withdraw", "1"];
    let fail = async |behaviour, kind: ErrorKind, reason: &str| {
        let held = dollars_of(network, account).await;
        scene.bundler.behave(behaviour);
        let impatient = [&withdraw[..], &["--receipt-timeout", "2s"]].concat();
        let (code, message) = scene.tenant.expect_failure(&impatient).await.unwrap();
        assert_eq!(code, kind as i32, "{message}");
        for expected in [reason, "--bundler", "send ether"] {
            assert!(message.contains(expected), "no {expected:?} in {message}");
        }
        assert_eq!(dollars_of(network, account).await, held, "{behaviour:?}");
    };

    fail(Behaviour::Down, ErrorKind::Rpc, "does not answer").await;
    fail(Behaviour::Greedy, ErrorKind::Rpc, "times what the chain's prices give").await;
    assert!(!scene.bundler.has_kept_operations());
    for (behaviour, kind, reason) in [
        (Behaviour::Refusing, ErrorKind::Rpc, "the paymaster is throttled"),
        (Behaviour::Dropping, ErrorKind::Timeout, "in no block"),
    ] {
        for delivery in DELIVERIES {
            let before = scene.deposited().await;
            fail(behaviour, kind, reason).await;
            scene.repeat(&withdraw, delivery).await;
            assert_eq!(scene.deposited().await, before - 1, "{behaviour:?}, {delivery:?}");
        }
    }

    // A second bundler replaces one that is too cheap, and one that is too dear.
    let before = scene.deposited().await;
    let real_url = scene.real_bundler.url();
    let with_both = [&withdraw[..], &["--bundler", &scene.bundler.url, "--bundler", &real_url]].concat();
    scene.bundler.behave(Behaviour::Stingy);
    scene.tenant.expect_failure(&[&with_both[..], &["--receipt-timeout", "2s"]].concat()).await.unwrap();
    scene.tenant.json(&with_both).await.unwrap();
    scene.bundler.behave(Behaviour::Honest);
    scene.tenant.json(&withdraw).await.unwrap();
    scene.bundler.behave(Behaviour::Greedy);
    scene.tenant.json(&with_both).await.unwrap();
    assert_eq!(scene.deposited().await, before - 3);

    // A late change of the signer does not pass for a revocation.
    scene.bundler.behave(Behaviour::Honest);
    scene.tenant.json(&["spending-key", "add", "ci", "--daily-limit", "1"]).await.unwrap();
    scene.bundler.behave(Behaviour::Dropping);
    let renew = ["spending-key", "set", "ci", "--new-signer", "--receipt-timeout", "2s"];
    scene.tenant.expect_failure(&renew).await.unwrap();
    scene.bundler.behave(Behaviour::Honest);
    scene.bundler.deliver().await;
    scene.tenant.json(&["spending-key", "revoke", "ci"]).await.unwrap();

    // The user sends ether, as the message says, and the dropped operation turns up afterwards.
    fail(Behaviour::Dropping, ErrorKind::Timeout, "in no block").await;
    network.anvil.fund(account, ETHER).await.unwrap();
    scene.tenant.json(&withdraw).await.unwrap();
    scene.bundler.deliver().await;
    assert_eq!(scene.deposited().await, before - 4);
}
