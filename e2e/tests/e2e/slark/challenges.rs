//! Challenges of providers that are more than one small machine.

use std::time::Duration;

use alloy::primitives::U256;
use iono_bindings::{IChallengeManager, IChallengeRules, ISlarkRegistry};
use iono_challenge::{MIN_SPEED, Outcome, ProviderResult};
use iono_e2e::engine::Engine;
use iono_e2e::light_node::{self, LightNode};
use iono_e2e::{Network, ProviderPlan, TestProvider};
use iono_host::challenge::{ChallengeEngine as _, container, trial};
use iono_host::config::{Config, Role};
use iono_primitives::ProviderId;
use iono_provider::challenge_engine::BackendForChallenges;
use iono_puzzle::{Puzzle, ROUNDS_VERSION, Size};
use iono_slots::Deployment;
use iono_testkit::{Devnet, SlotClock, binary, docker, events, eventually};

const TIMEOUT: Duration = Duration::from_secs(180);
/// Ten times the weight of a usual container. Much more would stall the containers of other tests.
const SOLVER_CPU_SHARES: &str = "10240";

async fn until<T>(what: &str, logs: impl Fn() -> String, check: impl AsyncFn() -> Option<T>) -> T {
    eventually(what, TIMEOUT, || check()).await.unwrap_or_else(|error| panic!("{}\n{error}", logs()))
}

/// The provider's newest challenge, if it is that of this slot.
pub(crate) async fn challenge_of(provider: &TestProvider, slot: u64) -> Option<serde_json::Value> {
    Some(provider.json(&["status"]).await.ok()?["challenges"][0].clone())
        .filter(|challenge| challenge["slot"] == slot)
}

/// Lets a provider's challenge run before the containers of other tests. A proof counts the work of real seconds, and a
/// provider gives it only the time that no other container wants.
pub(crate) async fn prefer_solver(provider: &TestProvider) {
    let filter = format!("label={}", provider.solver_label);
    let solver = docker::run(&["ps", "--quiet", "--filter", &filter]).await.unwrap();
    docker::run(&["update", "--cpu-shares", SOLVER_CPU_SHARES, &solver]).await.unwrap();
}

/// As [`prefer_solver`], for both parts of a gateway's challenge.
async fn prefer_solvers(gateway: &TestProvider, light: &LightNode) {
    prefer_solver(gateway).await;
    let of_light_node = light.docker(&["ps", "--quiet"]).await.unwrap();
    light.docker(&["update", "--cpu-shares", SOLVER_CPU_SHARES, &of_light_node]).await.unwrap();
}

/// The settings of a provider that is not registered, and its engine for challenges.
async fn engine_on(engine: Engine) -> (Network, Config, BackendForChallenges) {
    let mut network = Network::on(engine).await.unwrap();
    let provider = network.prepare_provider(ProviderPlan::new("trial")).await.unwrap();
    let config = Config::load(Role::Provider, &provider.config, &[]).unwrap();
    let backend = BackendForChallenges::new(config.clone(), &provider.hot_key, &network.book, ProviderId(1));
    (network, config, backend)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_task_is_split_into_two_pods_on_kubernetes() {
    let (_network, _, docker) = engine_on(Engine::Docker).await;
    let image = docker.open().await.unwrap().import_program(&binary("slark-runner").unwrap()).await.unwrap();
    Engine::Kubernetes.load(&image).await.unwrap();
    let (_network, mut config, cluster) = engine_on(Engine::Kubernetes).await;
    config.runtime.kubernetes.challenge_image = Some(image);
    let cluster = cluster.open().await.unwrap();
    let node =
        eventually("a node", TIMEOUT, || async { cluster.machines().await.ok()??.pop() }).await.unwrap().name;
    // The test cluster has one node, so each half of what is free counts as a machine.
    let half = (Some(node), Size { cores_tenths: 1, memory_mib: 160, ..Size::default() });
    let task = Size { cores_tenths: 2, memory_mib: 96, ..Size::default() };
    let report = trial::run(&config, &*cluster, task, &[half.clone(), half]).await.unwrap();
    assert!(report.parts == 2 && report.findings.tasks > 0 && report.findings.steps > 0, "{report:?}");
}

/// `tools/soak overhead` runs it with 16 GiB.
#[tokio::test(flavor = "multi_thread")]
async fn the_overhead_of_a_solver_fits_into_its_container() {
    let is_long = std::env::var_os("REPLAY_ALL").is_some();
    let size = Size { cores_tenths: 20, memory_mib: if is_long { 16_384 } else { 64 }, ..Size::default() };
    let (network, mut config, engine) = engine_on(Engine::Docker).await;
    config.runtime.challenge_runner = Some(binary("slark-runner").unwrap());
    let (runtime, puzzle) =
        (engine.open().await.unwrap(), Puzzle { version: ROUNDS_VERSION, seed: [1; 32], size });
    let source = container::RunnerSource::find(&config).unwrap();
    let address = container::start(&*runtime, &source, 1, &[(None, puzzle)]).await.unwrap()[0];
    let mut runner = iono_puzzle_client::connect(address).await.unwrap();
    let commitment = iono_puzzle_client::solve(&mut runner, puzzle, Duration::from_secs(900)).await.unwrap();
    let pace = iono_puzzle::Pace { speed: MIN_SPEED, work_ms: if is_long { 10_000 } else { 500 } };
    let (round, asked) =
        (iono_puzzle::Round { nonces: vec![[2; 32]], pace, is_short_walk: false }, std::time::Instant::now());
    let answer = iono_puzzle_client::answer_round(&mut runner, round).await.unwrap();
    let response = asked.elapsed();

    let filter = format!("label=network.ionosphere.owner={}", container::owner(&network.book, ProviderId(1)));
    let id = docker::run(&["ps", "-q", "--filter", &filter]).await.unwrap();
    let pid = docker::run(&["inspect", "--format", "{{.State.Pid}}", id.trim()]).await.unwrap();
    let status = std::fs::read_to_string(format!("/proc/{}/status", pid.trim())).unwrap();
    container::remove_all(&*runtime, None).await.unwrap();
    let mib = |field: &str| {
        let line = status.lines().find_map(|line| line.strip_prefix(field)).unwrap();
        line.trim().trim_end_matches(" kB").parse::<u32>().unwrap() / 1_024
    };
    let (tables, rest) = (mib("VmPTE:"), mib("VmHWM:") - size.memory_mib);
    let shown = format!("{tables} MiB of page tables and {rest} more, of {} MiB", puzzle.overhead_mib());
    assert!(tables + rest <= puzzle.overhead_mib() && tables <= 1 + size.memory_mib / 256, "{shown}");
    let done = iono_puzzle::verify(&puzzle, &commitment, [2; 32], &answer).unwrap().done();
    assert!(!is_long || pace.judge(size, &[(size, done)], response) == Some(0), "{done:?} in {response:?}");
    #[allow(clippy::print_stdout)]
    {
        println!("{shown}; {done:?} in {response:?}");
    }
}

mod heavy {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn a_gateway_that_is_smaller_than_its_light_node_passes_after_a_restart_at_the_start_of_the_slot() {
        let mut network = Network::from_devnet(Devnet::start().await.unwrap()).unwrap();
        let Deployment { slots, domain, registry, .. } =
            Deployment::read(network.book.clone(), network.anvil.provider()).await.unwrap();
        let clock = SlotClock::start_in(network.dir(), &network.anvil, slots).await.unwrap();
        let at = network.book.challenge_rules.unwrap();
        let admin = network.user("admin", Some(&network.anvil.key(0))).await.unwrap();
        let era = (slots.era(clock.slot().unwrap()) + 1).to_string();
        admin.json(&["admin", "challenge-rules", "schedule", "3", "--from-era", &era]).await.unwrap();
        network.slot_clock = Some(clock.file().to_owned());
        network.sell_licenses(1).await.unwrap();
        let mut slark = network.slark_node("slark").await.unwrap();
        slark.run(&network).await.unwrap();

        let tunnel = iono_testkit::free_port().unwrap();
        // The puzzle writes a share of the registered storage. With gigabytes, a slow disk would stall all daemons.
        let subnet = light_node::gateway_config(tunnel).replace("1Gi", "200Mi").replace("10Gi", "1Gi");
        let extra = format!("{subnet}[offer]\nstorage = \"1Gi\"\n");
        let plan =
            ProviderPlan { cpu: "0.2".into(), memory: "128Mi".into(), extra, ..ProviderPlan::new("small") };
        let mut gateway = network.running_provider(plan).await.unwrap();
        let (light, _) = LightNode::joined(&network, &gateway, tunnel).await.unwrap();
        let chain = network.anvil.provider();
        let id = U256::from(gateway.id);
        let speed = async || IChallengeRules::new(at, chain).speedOf(id).call().await.ok();
        until("a speed", || gateway.log(), async || speed().await.filter(|speed| *speed == MIN_SPEED)).await;
        let anchor =
            async || ISlarkRegistry::new(registry, chain).anchorAt(U256::ONE, U256::MAX).call().await.ok();
        until("a commitment", || slark.log(), async || anchor().await.filter(|anchor| !anchor.tip.is_zero()))
            .await;

        gateway.daemon().unwrap().kill().await.unwrap();
        let slot = clock.next_era(&network.anvil).await.unwrap();
        until("the slot", || slark.log(), async || slark.log().contains("the slot begins").then_some(()))
            .await;
        clock.set(slots.start(slot) + 200).unwrap();
        gateway.run().await.unwrap();
        let logs = || [gateway.log(), light.logs(), slark.log()].join("\n----\n");
        let solution = async || challenge_of(&gateway, slot).await.filter(|own| own["state"] == "ready");
        until("a solution", logs, solution).await;

        prefer_solvers(&gateway, &light).await;
        clock.set(slots.times(slot).answers_at).unwrap();
        let is_judgement = |line: &str| line.contains("judged") && line.contains(&slot.to_string());
        until("a judgement", logs, async || slark.log().lines().any(is_judgement).then_some(())).await;

        clock.next_slot(&network.anvil).await.unwrap();
        let is_it = |event: &IChallengeManager::SlotReported| event.slot == U256::from(slot);
        let report =
            until("a report", logs, async || events::last(chain, domain.manager, is_it).await.ok()).await;
        let result = report.event.results.first_chunk().and_then(ProviderResult::unpack).unwrap();
        assert_eq!(result.outcome, Outcome::Verified, "{result:?}\n{}", logs());
        assert!(result.asked[0] >= 90, "{result:?}");
        assert_eq!(result.missing, 0, "{result:?}");

        gateway.daemon().unwrap().terminate(TIMEOUT).await.unwrap();
        light.stop().await.unwrap();
    }
}
