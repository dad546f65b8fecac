//! Prices by the owner's script and by an expression, with the real daemon: the bid's rate on chain, a script that
//! hangs, a daemon that is killed while a script runs, settings that change at run time.

use std::time::Duration;

use alloy::providers::Provider as _;
use alloy::providers::ext::AnvilApi as _;
use alloy::sol_types::SolValue as _;
use iono_bindings::{BidWord, IOrderBook, IPriceFeeds};
use iono_lease_api::{BidAnswer, BidDecision, QuoteRequest, SaltedManifest};
use iono_primitives::{LeaseState, OrderId, Rate};
use iono_provider_testkit::{PlacedOrder, hello, spec};
use iono_testkit::deviations::PRICES_WITHOUT_GAS;
use iono_testkit::{aggregator, docker, eventually};
use iono_time::{DAY, HOUR};

use crate::common::{Market, TEST_TIMEOUT};

/// Seconds between slow blocks: a quarter of the bidding time has to be enough to start a shell on a busy machine.
const SLOW_BLOCK_TIME: u64 = 8;

impl Market {
    /// Has a shell script with this text price the orders.
    fn priced_by(&mut self, text: &str) {
        let path = self.dir.join("price.sh");
        std::fs::write(&path, text).unwrap();
        self.set = vec![format!("pricing.script=[\"/bin/sh\", \"{}\"]", path.display())];
        self.set.push(PRICES_WITHOUT_GAS.to_owned());
    }

    async fn set_block_time(&self, seconds: u64) {
        self.devnet.anvil.provider().anvil_set_interval_mining(seconds).await.unwrap();
    }

    /// Waits for so many blocks.
    async fn wait_for_blocks(&self, count: u64) {
        let head = async || self.devnet.anvil.provider().get_block_number().await.unwrap();
        let until = head().await + count;
        eventually("blocks", TEST_TIMEOUT, || async { (head().await >= until).then_some(()) }).await.unwrap();
    }

    async fn answer(&self, ordered: &PlacedOrder) -> BidAnswer {
        self.client().await.why_no_bid(OrderId::from(ordered.lease)).await.unwrap()
    }

    /// Waits until an order is declined, and returns the reason.
    async fn declined(&self, ordered: &PlacedOrder) -> String {
        let reason = eventually("a decision", TEST_TIMEOUT, || async {
            let answer = self.answer(ordered).await;
            let reason = answer.reasons.into_iter().next()?;
            (answer.decision == BidDecision::NoBid)
                .then(|| format!("{}: {}", reason.dimension, reason.message))
        });
        reason.await.unwrap()
    }

    /// The rate of the only bid on chain.
    async fn rate(&self, ordered: &PlacedOrder) -> Rate {
        self.until_bid(ordered).await;
        let orders = IOrderBook::new(self.devnet.book.order_book, self.devnet.anvil.provider());
        let bids = orders.bidsOf(OrderId::from(ordered.lease).into()).call().await.unwrap();
        BidWord::read([bids[0]]).rate()
    }
}

fn hourly(text: &str) -> Rate {
    Rate::from_hourly(text).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_script_prices_orders_and_one_that_hangs_delays_no_other() {
    let mut market = Market::open().await;
    let hanging = market.dir.join("hanging");
    market.priced_by(&format!(
        r#"order=$(cat)
case "$order" in
*'"cpu":200,'*) echo "waiting for the oracle" >&2; echo $$ > {}; sleep 600 ;;
*'"cpu":300,'*) echo '{{"decline": "not on Sundays"}}' ;;
*) echo '{{"hourly": "0.0421"}}' ;;
esac"#,
        hanging.display()
    ));
    market.set_block_time(SLOW_BLOCK_TIME).await;
    let mut daemon = market.start().await;
    assert_eq!(market.client().await.provider().await.unwrap().prices, None);
    // From these blocks the daemon knows the block time. After that all three orders are in one block.
    market.wait_for_blocks(2).await;
    let after = async |millis, nonce, count| {
        tokio::time::sleep(Duration::from_millis(millis)).await;
        market.order(nonce, count).await
    };
    let (hung, refused, priced) =
        tokio::join!(after(0, "hung", 2), after(700, "refused", 3), after(1_400, "priced", 1));

    // The bid is decided on while the other script still hangs.
    eventually("a bid beside a script that hangs", TEST_TIMEOUT, || async {
        let priced = market.answer(&priced).await;
        (priced.decision == BidDecision::Bid).then_some(())
    })
    .await
    .unwrap();
    assert_eq!(market.declined(&refused).await, "price: the pricing script declines: not on Sundays");
    let reserved = async || market.command(&["status"]).await.1["reserved_orders"].clone();
    assert_eq!(reserved().await, 2, "the bid, and what is being priced");
    assert_eq!(market.answer(&hung).await.decision, BidDecision::Pending);
    assert_eq!(market.rate(&priced).await, hourly("0.0421"));

    let why = market.declined(&hung).await;
    assert!(why.starts_with("price: the pricing script gave no answer within"), "{why}");
    assert!(why.ends_with("and was ended; it said: waiting for the oracle"), "{why}");
    let process = std::fs::read_to_string(&hanging).unwrap();
    assert!(!std::path::Path::new(&format!("/proc/{}", process.trim())).exists());
    // The command reads the store, to which the daemon writes a decision after it has told the tenant.
    eventually("the reason among the stored bids", TEST_TIMEOUT, || async {
        let (done, bids, error) = market.command(&["bids", "--order", &hung.lease.to_string()]).await;
        assert!(done, "{error}");
        (bids[0]["reason"] == why.as_str()).then_some(())
    })
    .await
    .unwrap();
    assert_eq!(reserved().await, 1, "the bid alone");
    let metrics = iono_testkit::http::get(market.instance.metrics_url()).await.unwrap().text().await.unwrap();
    for result in ["price", "decline", "slow"] {
        assert!(metrics.contains(&format!("iono_host_scripts_total{{result=\"{result}\"}} 1")), "{metrics}");
    }

    // The script prices changes of a lease as well.
    market.set_block_time(1).await;
    market.resolve(&priced).await;
    market.until_state(priced.lease, LeaseState::Active).await;
    let manifest = SaltedManifest::new(alloy::primitives::B256::random(), hello("more", 4, docker::HELLO));
    let request = QuoteRequest { spec: spec(&manifest).abi_encode().into(), max_rate: None };
    let quote = market.client().await.quote(priced.lease, &request).await.unwrap();
    assert_eq!(quote.rate, hourly("0.0421").0.to_string());
    daemon.terminate(TEST_TIMEOUT).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn an_order_whose_script_ran_when_the_daemon_died_is_priced_again() {
    let mut market = Market::open().await;
    let (ready, started) = (market.dir.join("ready"), market.dir.join("started"));
    market.priced_by(&format!(
        "cat > {started}; [ -e {ready} ] || exec sleep 20; echo '{{\"hourly\": 0.25}}'",
        started = started.display(),
        ready = ready.display()
    ));
    market.set_block_time(SLOW_BLOCK_TIME).await;
    let mut daemon = market.start().await;
    market.wait_for_blocks(1).await;
    let ordered = market.order("again", 1).await;
    eventually("the script's start", TEST_TIMEOUT, || async { started.exists().then_some(()) })
        .await
        .unwrap();
    daemon.kill().await.unwrap();
    std::fs::write(&ready, "").unwrap();
    let _daemon = market.start().await;
    assert_eq!(market.rate(&ordered).await, hourly("0.25"));
}

#[tokio::test(flavor = "multi_thread")]
async fn bids_follow_a_feed_whose_checkpoint_the_daemon_moves() {
    let mut market = Market::open().await;
    market.set.push(PRICES_WITHOUT_GAS.to_owned());
    market.set.push("pricing.expression=\"0.006\"".to_owned());
    market.set.push("bidding.max_clock_skew=7d".to_owned());
    let devnet = &market.devnet;
    let contract = devnet.book.payment_tokens;
    let token = devnet.dollar_id();
    aggregator::answer(&devnet.anvil, 100).await.unwrap();
    let call =
        IPriceFeeds::setFeedCall { token: token.into(), aggregator: aggregator::ADDRESS, maxAge: DAY as u32 };
    devnet.send(&devnet.admin(), contract, call).await.unwrap();
    devnet.anvil.advance(DAY).await.unwrap();
    aggregator::answer(&devnet.anvil, 150).await.unwrap();

    let _daemon = market.start().await;
    let has_moved =
        async || (market.count::<IPriceFeeds::FeedCheckpointMoved>(contract, token).await == 1).then_some(());
    eventually("the checkpoint", TEST_TIMEOUT, has_moved).await.unwrap();
    let bids =
        async |tokens| (market.rate(&market.order("fed", 1).await).await == hourly(tokens)).then_some(());
    eventually("a bid beyond the first step", TEST_TIMEOUT, || bids("0.004")).await.unwrap();

    aggregator::answer(&devnet.anvil, 120).await.unwrap();
    devnet.anvil.advance(HOUR).await.unwrap();
    eventually("a bid at the new answer", TEST_TIMEOUT, || bids("0.005")).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn an_expression_is_read_and_corrected_while_the_daemon_runs() {
    let mut market = Market::open().await;
    market.set.push(PRICES_WITHOUT_GAS.to_owned());
    let mut daemon = market.start().await;
    let with = |expression: &str| {
        market.instance.configure(&format!("pricing.expression = '{expression}'")).unwrap();
    };
    with("tabel * 2");
    market.until_not_ready("Undefined variable: tabel (line 1, position 1)").await;
    with("table * 2 + 0.001 * endpoints");
    market.until_ready().await;
    // A tenth of a core, and of memory and disk a sixteenth of a GiB each.
    assert_eq!(market.rate(&market.order("doubled", 1).await).await, hourly("0.0032625"));
    assert_eq!(market.client().await.provider().await.unwrap().prices, None);

    // `provider price` shows the price without a daemon.
    let (done, shown, error) =
        market.command(&["price", "--cpu", "2", "--memory", "0", "--storage", "0"]).await;
    assert!(done && shown["order"]["table"] == "0.02" && shown["hourly"] == "0.041", "{shown} {error}");
    let script = "pricing={script=[\"/bin/sh\",\"-c\",\"echo odd >&2; echo '{}'\"]}";
    let (done, shown, error) = market.command(&["price", "--gpu", "h100=2", "--set", script]).await;
    assert!(
        done && shown["script"]["stdout"] == "{}" && shown["script"]["stderr"] == "odd",
        "{shown} {error}"
    );
    assert!(shown["declined"].as_str().unwrap().contains("neither names a price nor declines"), "{shown}");
    assert!(shown["table"].as_str().unwrap().contains("no price for GPU model h100"), "{shown}");
    daemon.kill().await.unwrap();
}
