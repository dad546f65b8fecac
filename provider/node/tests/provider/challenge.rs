//! Challenges on a real engine: the program `slark-runner` solves a puzzle in a container, and the answer is verified.

use std::convert::Infallible;
use std::time::Duration;

use alloy::primitives::{B256, Signature, U256, keccak256};
use iono_bindings::ISlarkRegistry;
use iono_bls::SecretKey;
use iono_challenge::{SecretChain, Step, nonces, puzzle_seed};
use iono_host::challenge::container;
use iono_lease_api::{ChallengeState, ChallengeStatus, Client, HeartbeatRequest};
use iono_primitives::Resources;
use iono_puzzle::{Puzzle, VERSION, verify};
use iono_slots::{Deployment, first_block_since, read_seed};
use iono_testkit::{Devnet, Fault, PublicRpc, SlotClock, docker, eventually};

use crate::common::{Market, TEST_TIMEOUT};

/// Between requests of the operator: a provider limits their number.
const INTERVAL: Duration = Duration::from_millis(200);

/// Containers of the provider's challenges.
async fn containers(market: &Market) -> String {
    let owner = container::owner(&market.devnet.book, market.me);
    let filter = format!("label=network.ionosphere.owner={owner}");
    docker::run(&["ps", "-aq", "--filter", &filter]).await.unwrap()
}

/// Tries a challenge of a small part of the machine.
async fn try_challenge(market: &Market) {
    // How fast this machine is does not matter here, so a failed command is right as well.
    let (_, report, error) = market.command(&["check", "--challenge", "5"]).await;
    for proof in ["tasks", "steps"] {
        assert!(report["findings"][proof].as_u64() > Some(0), "{proof}: {report} {error}");
    }
    assert_eq!(containers(market).await, "");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_owner_sees_what_the_machine_proves() {
    let market = Market::open().await;
    try_challenge(&market).await;
    let mut daemon = market.start().await;
    // The daemon does it, beside a lease.
    let ordered = market.served_lease("beside").await;
    try_challenge(&market).await;
    assert!(market.is_served(&ordered).await);
    market.close_and_wait(ordered.lease).await;
    daemon.terminate(TEST_TIMEOUT).await.unwrap();
}

/// The only operator of Slark nodes, which has all seats.
struct Operator {
    number: u32,
    secrets: SecretChain,
    deployment: Deployment,
    clock: SlotClock,
}

impl Operator {
    /// Registers it; it counts from the next era on.
    async fn register(devnet: &Devnet) -> Self {
        let deployment = Deployment::read(devnet.book.clone(), devnet.anvil.provider()).await.unwrap();
        let (slots, clock) = (deployment.slots, SlotClock::start(devnet, deployment.slots).await.unwrap());
        let owner = devnet.anvil.key(5);
        let number = devnet.slark_operator(&owner, &SecretKey::derive(&[7; 32])).await.unwrap();
        let first_slot = slots.first_of_era(slots.era(clock.slot().unwrap()) + 1);
        let secrets = SecretChain::derive(&[8; 32], first_slot, 48);
        let call = ISlarkRegistry::setAnchorCall { operator: U256::from(number), tip: secrets.tip() };
        devnet.send(&owner, deployment.registry, call).await.unwrap();
        Self { number, secrets, deployment, clock }
    }

    fn present_slot(&self) -> u64 {
        self.clock.slot().unwrap()
    }

    /// Moves on to the slot's last second, when nobody asks any more.
    fn end_questions(&self) {
        self.clock.set(self.deployment.slots.times(self.present_slot()).end - 1).unwrap();
    }

    /// Sends its secret of the present slot, over and over.
    async fn send_secrets(&self, client: &Client) -> Infallible {
        loop {
            let slot = self.present_slot();
            let secret = self.secrets.secret(slot, Step::Puzzle).unwrap();
            // Refused until the provider knows the slot's plan, and while it does not run.
            let _ = client.put_secret(slot, self.number, secret).await;
            tokio::time::sleep(INTERVAL).await;
        }
    }

    /// Waits until the provider has solved a puzzle; returns its slot.
    async fn until_solved(&self, client: &Client) -> (u64, ChallengeStatus) {
        let solved = eventually("a solved puzzle", TEST_TIMEOUT, || async {
            tokio::time::sleep(INTERVAL).await;
            let slot = self.present_slot();
            let status = client.challenge(slot).await.ok()?;
            (status.state == ChallengeState::Ready).then_some((slot, status))
        });
        tokio::select! {
            solved = solved => solved.unwrap(),
            never = self.send_secrets(client) => match never {},
        }
    }

    /// Asks about a solution and checks the signed answer.
    async fn question(&self, market: &Market, client: &Client, slot: u64, status: ChallengeStatus) {
        let (chain, deployment) = (market.devnet.anvil.provider(), &self.deployment);
        let head = alloy::providers::Provider::get_block_number(chain).await.unwrap();
        let start = deployment.slots.start(slot);
        let first = first_block_since(chain, start, 0, head).await.unwrap().unwrap();
        let seed = read_seed(chain, deployment.randomness, first).await.unwrap();
        let pin = market.pins_of(market.me).await[0].0;
        let seed = puzzle_seed(seed, market.me, pin, &status.secrets).0;
        let puzzle = Puzzle { version: VERSION, seed, size: status.size };

        self.clock.set(deployment.slots.times(slot).answers_at).unwrap();
        let [nonce, ..] = nonces(self.secrets.secret(slot, Step::Questions).unwrap(), market.me);
        let signed = client.challenge_answer(slot, self.number, nonce).await.unwrap();
        let answer = serde_json::from_str(&signed.answer).unwrap();
        let findings = verify(&puzzle, &status.commitment.unwrap(), nonce.0, &answer).unwrap();
        assert!(findings.tasks > 0 && findings.steps > 0, "{findings:?}");
        let signer = |content, signature: &[u8]| {
            let digest = deployment.domain.answer_digest(slot, market.me, self.number, nonce, content);
            Signature::from_raw(signature).unwrap().recover_address_from_prehash(&digest).unwrap()
        };
        assert_eq!(signer(keccak256(&signed.answer), &signed.signature), market.hot.address());
        let heartbeat = HeartbeatRequest { slot, operator: self.number, nonce };
        let heartbeat = client.heartbeat(&heartbeat).await.unwrap();
        assert_eq!(signer(B256::ZERO, &heartbeat.signature), market.hot.address());
    }
}

/// A market whose slots pass by the operator's clock.
async fn challenged_market(devnet: Devnet, rpc: Option<String>, operator: &Operator) -> Market {
    let capacity = Resources { cpu: 500, memory: 256, storage: 64, ..Resources::default() };
    let mut market = Market::with_capacity(devnet, rpc, Some(capacity)).await;
    market.devnet.start_mining().await.unwrap();
    market.wrapper =
        Some(format!("{}='{}' exec \"$@\"", SlotClock::VARIABLE, operator.clock.file().display()));
    market.set.push("bidding.max_clock_skew=7d".to_owned());
    market
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_provider_on_an_old_chain_answers_without_reading_all_of_it() {
    const BLOCKS: u64 = 1_500;
    let devnet = Devnet::start().await.unwrap();
    let operator = Operator::register(&devnet).await;
    devnet.anvil.mine(BLOCKS).await.unwrap();
    let endpoint = PublicRpc::to(&devnet.anvil.url()).await.unwrap();
    endpoint.misbehave(&[Fault::ShortRanges(10)]);
    let market = challenged_market(devnet, Some(endpoint.url()), &operator).await;
    let mut daemon = market.start().await;
    let client = Client::new(&market.endpoint, market.pins_of(market.me).await, None).unwrap().once();
    operator.clock.next_era(&market.devnet.anvil).await.unwrap();
    let (slot, status) = operator.until_solved(&client).await;
    operator.question(&market, &client, slot, status).await;
    let logged = endpoint.first_blocks_of_logs();
    assert!(logged.iter().any(|block| *block < 100), "the operator's blocks are read");
    assert_eq!(logged.iter().find(|block| (200..BLOCKS - 200).contains(block)), None);
    operator.end_questions();
    eventually("no container", TEST_TIMEOUT, || async { containers(&market).await.is_empty().then_some(()) })
        .await
        .unwrap();
    daemon.terminate(TEST_TIMEOUT).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_killed_provider_continues_with_its_challenge() {
    let devnet = Devnet::start().await.unwrap();
    let operator = Operator::register(&devnet).await;
    let market = challenged_market(devnet, None, &operator).await;
    // Registers its key.
    let mut daemon = market.start().await;
    let client = Client::new(&market.endpoint, market.pins_of(market.me).await, None).unwrap().once();
    daemon.terminate(TEST_TIMEOUT).await.unwrap();
    operator.clock.next_era(&market.devnet.anvil).await.unwrap();
    for point in ["host.challenge.secret_stored", "host.challenge.started", "host.challenge.solved"] {
        let mut daemon = market.launch_with_failpoint(point);
        tokio::select! {
            killed = daemon.wait_killed(TEST_TIMEOUT) => killed.unwrap(),
            never = operator.send_secrets(&client) => match never {},
        }
    }
    let mut daemon = market.launch_with_failpoint("host.challenge.before_removal");
    operator.until_solved(&client).await;
    operator.end_questions();
    daemon.wait_killed(TEST_TIMEOUT).await.unwrap();

    operator.clock.next_slot(&market.devnet.anvil).await.unwrap();
    let mut daemon = market.start().await;
    let (slot, status) = operator.until_solved(&client).await;
    assert!(daemon.logs().contains("continuing from a snapshot"), "{}", daemon.logs());
    assert_eq!(containers(&market).await.lines().count(), 1);
    operator.question(&market, &client, slot, status).await;
    operator.end_questions();
    eventually("no container", TEST_TIMEOUT, || async { containers(&market).await.is_empty().then_some(()) })
        .await
        .unwrap();
    let (_, status, _) = market.command(&["status"]).await;
    let known = status["challenges"].as_array().unwrap().iter().find(|known| known["slot"] == slot).unwrap();
    assert_eq!((&known["state"], &known["answers"]), (&"ready".into(), &1.into()), "{known}");
    daemon.terminate(TEST_TIMEOUT).await.unwrap();
}
