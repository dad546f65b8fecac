//! A slot of an hour on a chain with five blocks a second, whose contracts forget the slot's seed halfway.

use std::time::Duration;

use alloy::primitives::{B256, U256};
use iono_bindings::IChallengeManager::SlotReported;
use iono_bindings::{IChallengeRules, IRandomness, ISlarkRegistry};
use iono_challenge::{OperatorVotes, Outcome, ProviderResult};
use iono_e2e::slark::SlarkNode;
use iono_e2e::{Network, ProviderPlan, TestProvider};
use iono_slots::{Deployment, first_block_since};
use iono_testkit::{Anvil, Devnet, Fault, PublicRpc, SlotClock, events, eventually};

use super::challenges::{challenge_of, prefer_solver};

const OPERATORS: usize = 5;
/// The blocks of half an hour. Contracts see the hashes of 8,191.
const HALF_A_SLOT: u64 = 9_000;
/// Anvil answers nothing else while it mines, so the daemons' requests come between these.
const BLOCKS_AT_ONCE: u64 = 20;
/// The time in which a daemon's requests are counted.
const COUNTING_TIME: Duration = Duration::from_secs(10);
/// A step can take a daemon's whole rest, since the test's clock leaps.
const TIMEOUT: Duration = Duration::from_secs(240);

/// Five operators and a provider, each with an endpoint of its own.
struct Daemons {
    nodes: Vec<SlarkNode>,
    provider: TestProvider,
    endpoints: Vec<PublicRpc>,
}

impl Daemons {
    /// Starts them, and waits until they can take part in the next era.
    async fn start(network: &mut Network, deployment: &Deployment) -> Self {
        network.sell_licenses(OPERATORS).await.unwrap();
        let mut endpoints = Vec::new();
        let mut nodes = Vec::new();
        for index in 1..=OPERATORS {
            endpoints.push(use_new_endpoint(network).await);
            let mut node = network.slark_node(&format!("slark-{index}")).await.unwrap();
            node.run(network).await.unwrap();
            nodes.push(node);
        }
        endpoints.push(use_new_endpoint(network).await);
        // The puzzle writes a share of the registered storage. With gigabytes, a slow disk would stall all daemons.
        let extra = "[offer]\nstorage = \"1Gi\"\n".to_owned();
        let plan =
            ProviderPlan { cpu: "0.2".into(), memory: "128Mi".into(), extra, ..ProviderPlan::new("small") };
        let provider = network.running_provider(plan).await.unwrap();
        let daemons = Self { nodes, provider, endpoints };

        let chain = network.anvil.provider();
        let rules = IChallengeRules::new(network.book.challenge_rules.unwrap(), chain);
        let id = U256::from(daemons.provider.id);
        daemons.until("a speed", async || rules.speedOf(id).call().await.is_ok_and(|speed| speed > 0)).await;
        let registry = ISlarkRegistry::new(deployment.registry, chain);
        for node in &daemons.nodes {
            let anchor = registry.anchorAt(U256::from(node.number), U256::MAX);
            let has_committed = async || anchor.call().await.is_ok_and(|anchor| !anchor.tip.is_zero());
            daemons.until("a commitment", has_committed).await;
        }
        for endpoint in &daemons.endpoints {
            endpoint.misbehave(&[Fault::SealedPending]);
        }
        daemons
    }

    fn logs(&self) -> String {
        let logs: Vec<String> = self.nodes.iter().map(SlarkNode::log).chain([self.provider.log()]).collect();
        logs.join("\n----\n")
    }

    async fn until(&self, what: &str, holds: impl AsyncFn() -> bool) {
        let found = eventually(what, TIMEOUT, || async { holds().await.then_some(()) }).await;
        found.unwrap_or_else(|error| panic!("{}\n{error}", self.logs()));
    }

    /// Waits until the present process of each of these nodes has logged a text about a slot.
    async fn until_logged(&self, nodes: &[usize], text: &str, slot: u64) {
        let is_it = |line: &str| line.contains(text) && line.contains(&slot.to_string());
        let has_logged = |node: &usize| self.nodes[*node].log().lines().any(is_it);
        self.until(text, async || nodes.iter().all(has_logged)).await;
    }

    async fn until_solved(&self, slot: u64) {
        let is_ready = |challenge: serde_json::Value| challenge["state"] == "ready";
        self.until("a solution", async || challenge_of(&self.provider, slot).await.is_some_and(is_ready))
            .await;
    }

    /// Waits for a time in which no daemon makes more than a request a second, and checks that the nodes are ready then.
    async fn until_resting(&self) {
        let counts = || self.endpoints.iter().map(PublicRpc::request_count);
        let are_quiet = async || {
            let before: Vec<usize> = counts().collect();
            tokio::time::sleep(COUNTING_TIME).await;
            counts().zip(before).all(|(now, before)| (now - before) as u64 <= COUNTING_TIME.as_secs())
        };
        self.until("a request a second", are_quiet).await;
        for node in &self.nodes {
            self.until("a ready node", async || node.is_ready().await).await;
        }
    }

    /// The indexes of the nodes that check the provider in the present slot.
    async fn seated(&self) -> Vec<usize> {
        let mut seated = Vec::new();
        for (index, node) in self.nodes.iter().enumerate() {
            let status = node.json(&["status"]).await.unwrap();
            if status["slot"]["providers"].as_u64().expect("the slot has no seed") > 0 {
                seated.push(index);
            }
        }
        seated
    }

    /// Kills the provider and one node, and starts them again.
    async fn restart(&mut self, network: &Network, node: usize, slot: u64) {
        self.provider.daemon().unwrap().kill().await.unwrap();
        self.nodes[node].running().unwrap().kill().await.unwrap();
        self.provider.run().await.unwrap();
        self.nodes[node].run(network).await.unwrap();
        self.until_logged(&[node], "the slot begins", slot).await;
    }
}

/// Gives the daemons that are configured from now on another endpoint.
async fn use_new_endpoint(network: &mut Network) -> PublicRpc {
    let endpoint = PublicRpc::to(&network.anvil.url()).await.unwrap();
    network.rpc = endpoint.url();
    endpoint
}

/// Mines the blocks of half a slot as quickly as Anvil can. Returns the slot's seed, which the contract then has lost.
async fn outlive_seed(network: &Network, deployment: &Deployment, slot: u64) -> B256 {
    let anvil = &network.anvil;
    let start = deployment.slots.start(slot);
    let head = anvil.head().await.unwrap();
    let first = first_block_since(anvil.provider(), start, 0, head).await.unwrap().unwrap();
    let randomness = IRandomness::new(deployment.randomness, anvil.provider());
    let seed = randomness.seedOf(U256::from(first)).call().await.unwrap();
    while anvil.head().await.unwrap() < first + HALF_A_SLOT {
        anvil.mine_spaced(BLOCKS_AT_ONCE, 0).await.unwrap();
    }
    assert!(randomness.isGone(U256::from(first)).call().await.unwrap());
    seed
}

fn assert_nobody_is_penalised(report: &SlotReported, daemons: &Daemons) {
    let result = report.results.first_chunk().and_then(ProviderResult::unpack).unwrap();
    assert_eq!(result.outcome, Outcome::Verified, "{result:?}\n{}", daemons.logs());
    assert_eq!(result.agreeing, result.seats, "{result:?}\n{}", daemons.logs());
    for votes in report.votes.as_chunks().0.iter().map(OperatorVotes::unpack) {
        assert_eq!(votes.agreeing, votes.seats, "{votes:?}\n{}", daemons.logs());
    }
}

mod heavy {
    use super::*;

    /// The blocks run ahead of the slot's clock, so that the first restart comes before the questions. These then show
    /// that both daemons have found the seed of the others.
    #[tokio::test(flavor = "multi_thread")]
    async fn nobody_is_penalised_when_the_provider_and_an_operator_restart_9000_blocks_into_a_slot() {
        let devnet = Devnet::start_on(Anvil::without_archive().await.unwrap()).await.unwrap();
        let mut network = Network::from_devnet(devnet).unwrap();
        let deployment = Deployment::read(network.book.clone(), network.anvil.provider()).await.unwrap();
        let slots = deployment.slots;
        let clock = SlotClock::start_in(network.dir(), &network.anvil, slots).await.unwrap();
        network.slot_clock = Some(clock.file().to_owned());
        let admin = network.user("admin", Some(&network.anvil.key(0))).await.unwrap();
        let era = (slots.era(clock.slot().unwrap()) + 1).to_string();
        admin.json(&["admin", "challenge-rules", "schedule", "3", "--from-era", &era]).await.unwrap();
        let mut daemons = Daemons::start(&mut network, &deployment).await;
        let anvil = &network.anvil;
        let all_nodes: Vec<usize> = (0..OPERATORS).collect();

        let begin_slot = async {
            daemons.until_resting().await;
            let slot = clock.next_era(anvil).await.unwrap();
            daemons.until_logged(&all_nodes, "the slot begins", slot).await;
            daemons.until_solved(slot).await;
            daemons.until_resting().await;
            slot
        };
        let slot = anvil.with_fast_blocks(begin_slot).await.unwrap();
        let seed = outlive_seed(&network, &deployment, slot).await;

        let finish_slot = async {
            let seated = daemons.seated().await;
            daemons.restart(&network, seated[0], slot).await;
            daemons.until_solved(slot).await;
            prefer_solver(&daemons.provider).await;
            clock.set(slots.times(slot).answers_at).unwrap();
            daemons.until_logged(&seated, "judged", slot).await;

            clock.set(slots.start(slot) + slots.length() / 2).unwrap();
            daemons.restart(&network, seated[0], slot).await;
            clock.next_slot(anvil).await.unwrap();
            daemons.until_logged(&all_nodes, "the report is on the chain", slot).await;
        };
        anvil.with_fast_blocks(finish_slot).await.unwrap();

        let is_of_slot = |event: &SlotReported| event.slot == U256::from(slot);
        let report =
            events::last(anvil.provider(), deployment.domain.manager, is_of_slot).await.unwrap().event;
        assert_eq!(report.seed, seed);
        assert_nobody_is_penalised(&report, &daemons);

        daemons.provider.daemon().unwrap().terminate(TIMEOUT).await.unwrap();
    }
}
