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
use iono_slots::{Deployment, first_block_since, now, read_seed};
use iono_testkit::{Anvil, Devnet, docker, eventually};

use crate::common::{Market, TEST_TIMEOUT};

/// Length of a slot in seconds. The provider has half of it for a challenge.
const SLOT: u64 = 60;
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
}

impl Operator {
    /// Registers it in the first era; it counts from the second on.
    async fn register(devnet: &Devnet) -> Self {
        let owner = devnet.anvil.key(5);
        let number = devnet.slark_operator(&owner, &SecretKey::derive(&[7; 32])).await.unwrap();
        let deployment = Deployment::read(devnet.book.clone(), devnet.anvil.provider()).await.unwrap();
        let secrets = SecretChain::derive(&[8; 32], deployment.slots.first_of_era(2), 48);
        let call = ISlarkRegistry::setAnchorCall { operator: U256::from(number), tip: secrets.tip() };
        devnet.send(&owner, deployment.registry, call).await.unwrap();
        Self { number, secrets, deployment }
    }

    fn present_slot(&self) -> u64 {
        self.deployment.slots.at(now())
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

    /// Waits until the provider has solved a puzzle and can still be asked about it; returns its slot.
    async fn until_solved(&self, client: &Client) -> (u64, ChallengeStatus) {
        let solved = eventually("a solved puzzle", TEST_TIMEOUT, || async {
            tokio::time::sleep(INTERVAL).await;
            let slot = self.present_slot();
            let status = client.challenge(slot).await.ok()?;
            let times = self.deployment.slots.times(slot);
            let is_in_time = now() < times.answers_at + times.turn;
            (status.state == ChallengeState::Ready && is_in_time).then_some((slot, status))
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

/// A market with challenges. Its first era is in the past, so that the operator counts at once.
async fn challenged_market() -> (Market, Operator) {
    let present = now() - now() % SLOT;
    let anvil = Anvil::started_at(present - 24 * SLOT).await.unwrap();
    let parameters = [("ERA_LENGTH", (24 * SLOT).to_string())];
    let devnet = Devnet::deployed_on(anvil, &parameters).await.unwrap();
    let operator = Operator::register(&devnet).await;
    devnet.anvil.set_time(now()).await.unwrap();
    devnet.anvil.mine_every(1).await.unwrap();
    let capacity = Resources { cpu: 500, memory: 256, storage: 64, ..Resources::default() };
    (Market::with_capacity(devnet, None, Some(capacity)).await, operator)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_killed_provider_continues_with_its_challenge() {
    let (market, operator) = challenged_market().await;
    // Registers its key.
    let mut daemon = market.start().await;
    let client = Client::new(&market.endpoint, market.pins_of(market.me).await, None).unwrap().once();
    daemon.terminate(TEST_TIMEOUT).await.unwrap();
    for point in [
        "host.challenge.secret_stored",
        "host.challenge.started",
        "host.challenge.solved",
        "host.challenge.before_removal",
    ] {
        let mut daemon = market.launch_with_failpoint(point);
        tokio::select! {
            killed = daemon.wait_killed(TEST_TIMEOUT) => killed.unwrap(),
            never = operator.send_secrets(&client) => match never {},
        }
    }

    let mut daemon = market.start().await;
    let (slot, status) = operator.until_solved(&client).await;
    assert_eq!(containers(&market).await.lines().count(), 1);
    operator.question(&market, &client, slot, status).await;
    eventually("no container", TEST_TIMEOUT, || async { containers(&market).await.is_empty().then_some(()) })
        .await
        .unwrap();
    let (_, status, _) = market.command(&["status"]).await;
    let known = status["challenges"].as_array().unwrap().iter().find(|known| known["slot"] == slot).unwrap();
    assert_eq!((&known["state"], &known["answers"]), (&"ready".into(), &1.into()), "{known}");
    daemon.terminate(TEST_TIMEOUT).await.unwrap();
}
