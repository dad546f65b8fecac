//! GPUs from the plan to the chain: real operators measure providers whose cards are PoCL, and time each other.

use std::collections::BTreeSet;
use std::net::{TcpListener, TcpStream};
use std::os::fd::OwnedFd;
use std::process::Command;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use async_trait::async_trait;
use iono_bindings::IMeasurements::Measured;
use iono_host::gpu_check::Session;
use iono_host::gpu_check::container::Runners;
use iono_lease_api::*;
use iono_measurements::{GpuOutcome, GpuTimes, Report, gpu_seed};
use iono_primitives::{GpuModel, ProviderId, Resources};
use iono_puzzle_gpu::Opening;
use iono_testkit::{Daemon, binary, events};
use parking_lot::Mutex;

use crate::support::provider::{Behaviour, ScriptedProver};
use crate::support::{Market, TEST_TIMEOUT};

/// Its cards fill the least memory.
const MODEL: &str = "pocl-0gi";
const PHASE_TIME: Duration = Duration::from_millis(100);

/// What a provider with two registered cards does.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Cards {
    Honest,
    /// It has one card only.
    TooFew,
    /// It works on other puzzles than its own.
    WrongProofs,
    /// Its driver never answers.
    Hanging,
}

/// The provider's daemon without its containers and its clock.
struct Checks {
    cards: Cards,
    id: OnceLock<ProviderId>,
    session: OnceLock<Arc<Session>>,
    /// Operators that know what they will get.
    informed: Mutex<BTreeSet<u32>>,
}

impl Checks {
    fn session(&self, slot: u64) -> Arc<Session> {
        let start = || {
            let count = if self.cards == Cards::TooFew { 1 } else { 2 };
            let runners = Runners { addresses: (0..count).map(|_| self.runner()).collect(), model: model() };
            let seed = gpu_seed(slot + u64::from(self.cards == Cards::WrongProofs), *self.id.get().unwrap());
            let session = Arc::new(Session::default());
            let running = session.clone();
            tokio::spawn(async move { running.run(&runners, seed, PHASE_TIME).await });
            session
        };
        self.session.get_or_init(start).clone()
    }

    fn runner(&self) -> std::net::SocketAddr {
        let (listener, hangs) = (TcpListener::bind("127.0.0.1:0").unwrap(), self.cards == Cards::Hanging);
        let address = listener.local_addr().unwrap();
        std::thread::spawn(move || match listener.accept().unwrap().0 {
            mut stream if hangs => std::io::copy(&mut stream, &mut std::io::sink()).map(drop),
            stream => serve_in_a_process(stream),
        });
        address
    }
}

/// Each card has a process of its own, as at a provider. PoCL can abort when threads of one process run the same kernel.
fn serve_in_a_process(stream: TcpStream) -> std::io::Result<()> {
    let requests = OwnedFd::from(stream.try_clone()?);
    let replies = OwnedFd::from(stream);
    let mut runner = Command::new(binary("slark-gpu-runner").unwrap());
    runner.arg("--stdin").stdin(requests).stdout(replies).status().map(drop)
}

#[async_trait]
impl GpuCheckService for Checks {
    async fn join(&self, slot: u64, operator: u32) -> Result<GpuCheckStatus, ApiError> {
        let mut status = self.session(slot).join(operator);
        // All cards are the same device here.
        status.cards.iter_mut().for_each(|card| card.info.uuid = None);
        if status.state != GpuCheckState::Filling || self.cards == Cards::Hanging {
            self.informed.lock().insert(operator);
        }
        Ok(status)
    }

    async fn work(&self, slot: u64, operator: u32, request: GpuWorkRequest) -> Result<GpuWork, ApiError> {
        self.session(slot).work(operator, request, TEST_TIMEOUT).await
    }

    async fn open(&self, slot: u64, operator: u32, request: GpuOpeningRequest) -> Result<Opening, ApiError> {
        self.session(slot).open(operator, request).await
    }
}

fn model() -> GpuModel {
    MODEL.parse().unwrap()
}

/// A provider that fails the challenge of its processors, which does not matter for its GPUs.
async fn register(market: &Arc<Market>) -> ScriptedProver {
    ScriptedProver::register_with(market, Behaviour::Failing, |capacity| Resources {
        gpus: 2,
        gpu_model: model(),
        ..capacity
    })
    .await
}

async fn published(market: &Market) -> Vec<(u64, Report)> {
    let all =
        events::all::<Measured>(market.net.anvil.provider(), market.net.book.measurements.unwrap()).await;
    let read = |event: Measured| (event.slot.to(), Report::unpack(&event.gpus, &event.responses));
    all.unwrap().into_iter().map(|mined| read(mined.event)).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_quorum_publishes_the_speeds_of_cards_and_its_own_response_times() {
    let market = Market::new().await;
    let mut providers = Vec::new();
    let mut checks = Vec::new();
    for cards in [Cards::Honest, Cards::TooFew, Cards::WrongProofs, Cards::Hanging] {
        let provider = register(&market).await;
        let id = provider.id.into();
        let session = OnceLock::new();
        checks.push(Arc::new(Checks { cards, id, session, informed: Mutex::default() }));
        provider.server().answer_gpu_checks(checks[checks.len() - 1].clone());
        providers.push(provider);
    }
    // One of a release without these routes, and one without cards.
    providers.extend([register(&market).await, ScriptedProver::register(&market, Behaviour::Failing).await]);
    let mut nodes = Vec::new();
    for index in 1..=3 {
        nodes.push(market.node_with(index, "[eras]\nkeeper = false\n").await);
    }
    let daemons: Vec<Daemon> = nodes.iter().map(|node| node.start(None)).collect();
    for (node, daemon) in nodes.iter().zip(&daemons) {
        market.until_committed(node, daemon).await;
    }
    let (plan, _) = market.until_planned(market.next_era().await).await;

    let times = GpuTimes::of(&market.deployment.slots.times(plan.slot));
    market.clock.set(times.fills_at).unwrap();
    let has_all =
        |checks: &Arc<Checks>| *checks.informed.lock() == plan.targets[checks.id.get().unwrap()].members();
    let has_begun = |daemon: &Daemon| daemon.logs().contains("measurements begin");
    let are_ready = async || (checks.iter().all(has_all) && daemons.iter().all(has_begun)).then_some(());
    market.until("filled cards", &daemons, are_ready).await;
    market.clock.set(times.asks_at).unwrap();
    let have_voted =
        async || daemons.iter().all(|daemon| daemon.logs().contains("has its measurements")).then_some(());
    market.until("the votes", &daemons, have_voted).await;
    market.next_slot().await;
    let (slot, report) =
        market.until("the measurements", &daemons, async || published(&market).await.pop()).await;

    let outcomes: Vec<_> =
        report.gpus.iter().map(|entry| (entry.outcome, entry.seats, entry.cards)).collect();
    let wrong = (GpuOutcome::Wrong, 5, 0);
    let unknown = (GpuOutcome::Unknown, 5, 0);
    assert_eq!(outcomes, [(GpuOutcome::Measured, 5, 2), wrong, wrong, unknown, unknown], "{report:?}");
    let honest = report.gpus[0];
    assert_eq!((slot, honest.provider, honest.model), (plan.slot, providers[0].id, model()));
    assert!(honest.speed.products > 0 && honest.speed.steps > 0, "{honest:?}");
    assert_eq!(report.responses.iter().map(|time| time.operator).collect::<Vec<_>>(), [1, 2, 3]);
}
