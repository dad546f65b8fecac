//! Every daemon on a chain with five blocks a second: it reaches the head, and fits an RPC service's free plan while idle.

#![allow(clippy::print_stdout)]

use std::time::{Duration, Instant};

use futures::future::try_join_all;
use iono_e2e::fast_chain::{AllRoles, RpcPlan};
use iono_testkit::RpcUsage;
use iono_time::DAY;

const NEAR: Duration = Duration::from_millis(80);
const FAR: Duration = Duration::from_millis(250);
const STARTS: usize = 20;
/// After this time the transactions and blocks of the last start are final, and are no longer read again.
const SETTLING_TIME: Duration = Duration::from_secs(180);
const IDLE_TIME: Duration = Duration::from_secs(600);
/// Orders a day, each with the number of orders that are placed at that rate.
const LOADS: [(u32, u32); 2] = [(1_000, 4), (100_000, 100)];
const MONTH: Duration = Duration::from_secs(30 * DAY);

/// Half of Alchemy's free plan, in millions of units a month.
const MAX_IDLE_UNITS: f64 = 15.0;
const MAX_IDLE_REQUESTS_A_SECOND: f64 = 1.0;

/// A daemon's use of its endpoint over some time.
struct Cost {
    daemon: &'static str,
    usage: RpcUsage,
    time: Duration,
}

impl Cost {
    fn requests_a_second(&self) -> f64 {
        self.usage.request_count() as f64 / self.time.as_secs_f64()
    }

    fn million_units_a_month(&self) -> f64 {
        self.usage.units() * MONTH.div_duration_f64(self.time) / 1e6
    }

    fn suits_idle_daemon(&self, plan: RpcPlan) -> bool {
        match plan {
            RpcPlan::FreeWithSocket => self.million_units_a_month() <= MAX_IDLE_UNITS,
            RpcPlan::PaidWithoutSocket => self.requests_a_second() <= MAX_IDLE_REQUESTS_A_SECOND,
        }
    }
}

/// Starts all daemons twenty times, in turn with a far and with a near endpoint.
async fn restart_often(market: &AllRoles) {
    let mut longest = vec![Duration::ZERO; market.roles.len()];
    for round_trip in [FAR, NEAR].into_iter().cycle().take(STARTS) {
        market.roles.iter().for_each(|role| role.set_round_trip(round_trip));
        let times = try_join_all(market.roles.iter().map(|role| role.restart())).await.unwrap();
        for (longest, time) in longest.iter_mut().zip(times) {
            *longest = time.max(*longest);
        }
    }
    for (role, longest) in market.roles.iter().zip(longest) {
        println!(
            "{}: ready in {STARTS} of {STARTS} starts, after at most {longest:.1?}",
            role.program.name()
        );
    }
}

/// Prints and returns each daemon's cost during `work`, after which all must be ready.
async fn costs_during(market: &AllRoles, load: &str, work: impl Future<Output = ()>) -> Vec<Cost> {
    market.roles.iter().for_each(|role| role.endpoint.clear_usage());
    let started = Instant::now();
    work.await;
    let time = started.elapsed();
    let mut costs = Vec::new();
    for role in &market.roles {
        let cost = Cost { daemon: role.program.name(), usage: role.endpoint.usage(), time };
        println!(
            "{}, {load} for {time:.0?}: {:.2} requests a second, {:.1} million units a month; {:?}",
            cost.daemon,
            cost.requests_a_second(),
            cost.million_units_a_month(),
            cost.usage
        );
        assert!(role.is_ready().await, "{} is not ready:\n{}", cost.daemon, role.log().await);
        costs.push(cost);
    }
    costs
}

async fn measure(plan: RpcPlan) {
    let market = AllRoles::set_up(plan).await.unwrap();
    let network = market.network();
    let measurements = async {
        restart_often(&market).await;
        tokio::time::sleep(SETTLING_TIME).await;
        let idle_costs = costs_during(&market, "idle", tokio::time::sleep(IDLE_TIME)).await;
        for (orders_a_day, orders) in LOADS {
            let interval = Duration::from_secs(DAY) / orders_a_day;
            let traffic = async { market.traffic.run(network, orders, interval).await.unwrap() };
            costs_during(&market, &format!("{orders_a_day} orders a day"), traffic).await;
        }
        idle_costs
    };
    for cost in network.anvil.with_fast_blocks(measurements).await.unwrap() {
        assert!(cost.suits_idle_daemon(plan), "an idle {} needs too much", cost.daemon);
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "takes many minutes; `make soak PARTS=rpc_costs` runs it"]
async fn every_idle_daemon_fits_half_a_free_plan_with_a_websocket() {
    measure(RpcPlan::FreeWithSocket).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "takes many minutes; `make soak PARTS=rpc_costs` runs it"]
async fn every_idle_daemon_makes_at_most_a_request_a_second_without_one() {
    measure(RpcPlan::PaidWithoutSocket).await;
}
