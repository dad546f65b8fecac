//! How ballots reach the operators: with closed ports, earlier releases, and senders that are not let in.

use std::sync::Arc;

use alloy::primitives::{B256, U256};
use alloy::providers::Provider as _;
use alloy::signers::local::PrivateKeySigner;
use futures::future::join_all;
use iono_bindings::{IChallengeRules, IOperatorSets, ISlarkRegistry};
use iono_bls::SecretKey;
use iono_challenge::{Ballot, BallotList, Outcome, SlotPlan};
use iono_quorum::aggregators;
use iono_testkit::{Daemon, free_port, http};
use serde_json::{Value, json};

use crate::support::peer::{Peer, post, send_head};
use crate::support::provider::{Behaviour, ScriptedProver};
use crate::support::slot::Slot;
use crate::support::{Market, Node, Report, TEST_TIMEOUT, logs};

const LONG: usize = 50_000_000;

async fn announce(market: &Market, node: &Node, url: &str) {
    let call = IOperatorSets::announceCall { operator: U256::from(node.number), url: url.to_owned() };
    market.net.send(&node.owner, market.deployment.registry, call).await.unwrap();
}

/// The plan of the present slot, and the operators in the sequence of their turns.
async fn turns(market: &Market) -> (SlotPlan, Vec<u32>) {
    let (plan, network) = market.until_planned(market.clock.slot().unwrap()).await;
    let turns = aggregators(&network.operators.set_at(plan.era).unwrap(), plan.seed);
    (plan, turns)
}

/// Takes the nodes through the present slot. Nobody reaches the first submitter, so the report is that of the second.
async fn pass_with_a_closed_port(market: &Market, nodes: &[Node], daemons: &mut [Daemon]) -> Report {
    let (plan, turns) = turns(market).await;
    let (first, times) = (turns[0] as usize - 1, market.deployment.slots.times(plan.slot));
    announce(market, &nodes[first], &format!("http://127.0.0.1:{}", free_port().unwrap())).await;
    let slot = Slot::present(market, nodes).await;
    for third in 0..3 {
        slot.pass_third(third, daemons).await;
    }
    market.net.anvil.set_time(times.end).await.unwrap();
    let head = market.net.anvil.provider().get_block_number().await.unwrap();
    for node in nodes {
        market.until("the new endpoint", daemons, async || (node.cursor().await >= head).then_some(())).await;
    }
    market.clock.set(times.end + times.turn / 2).unwrap();
    daemons[first].logged("too few ballots have come", TEST_TIMEOUT).await.unwrap();
    market.clock.set(times.end + times.turn).unwrap();
    let report = market.until_reported(plan.slot, daemons).await;
    announce(market, &nodes[first], &nodes[first].endpoint).await;
    report
}

#[tokio::test(flavor = "multi_thread")]
async fn a_submitter_with_a_closed_port_loses_its_turn_before_and_after_the_rules_are_added() {
    let market = Market::new().await;
    let net = &market.net;
    let provider = ScriptedProver::register(&market, Behaviour::Silent).await.id;
    let mut nodes = Vec::new();
    for index in 1..=4 {
        nodes.push(market.node_with(index, "[eras]\nkeeper = false\n").await);
    }
    let book = std::fs::read(net.book_path()).unwrap();
    let mut earlier: Value = serde_json::from_slice(&book).unwrap();
    earlier.as_object_mut().unwrap().remove("challengeRules").unwrap();
    std::fs::write(net.book_path(), earlier.to_string()).unwrap();
    let era = market.deployment.slots.era(market.clock.slot().unwrap()) + 1;
    let schedule = IChallengeRules::scheduleCall { version: 3, fromEra: era };
    net.send(&net.admin(), net.book.challenge_rules.unwrap(), schedule).await.unwrap();
    let mut daemons: Vec<Daemon> = nodes.iter().map(|node| node.start(None)).collect();
    for (node, daemon) in nodes.iter().zip(&daemons) {
        market.until_committed(node, daemon).await;
    }
    market.next_era().await;

    let report = pass_with_a_closed_port(&market, &nodes, &mut daemons).await;
    assert_eq!(report.outcome_of(provider), Some(Outcome::Down), "{report:?}");
    assert!(!logs(&daemons).contains("asking the submitter instead"), "the proposal has all ballots");

    std::fs::write(net.book_path(), book).unwrap();
    for (node, daemon) in nodes.iter().zip(&mut daemons) {
        daemon.kill().await.unwrap();
        *daemon = node.start(None);
    }
    let report = pass_with_a_closed_port(&market, &nodes, &mut daemons).await;
    assert_eq!(report.outcome_of(provider), Some(Outcome::Down), "{report:?}");
    for source in ["author", "submitter"] {
        let name = format!("iono_slark_ballots_fetched_total{{from=\"{source}\"}}");
        let counts =
            join_all(nodes.iter().map(async |node| http::metric(&node.instance.metrics_url(), &name).await))
                .await;
        assert!(counts.iter().any(Option::is_some), "none from its {source}: {}", logs(&daemons));
    }
}

/// One node and three operators that the test plays, in the turn of one of them.
pub(crate) async fn among_peers(market: &Arc<Market>) -> (Node, Daemon, SlotPlan, (u64, u32)) {
    ScriptedProver::register(market, Behaviour::Silent).await;
    let node = market.node(1).await;
    for number in 2..=4 {
        let owner = PrivateKeySigner::random();
        market.net.slark_operator(&owner, &SecretKey::derive(&[number; 32])).await.unwrap();
        let call =
            ISlarkRegistry::setAnchorCall { operator: U256::from(number), tip: B256::repeat_byte(number) };
        market.net.send(&owner, market.deployment.registry, call).await.unwrap();
    }
    let daemons = [node.start(None)];
    market.until_committed(&node, &daemons[0]).await;
    let path = format!("/v1/slots/{}", market.next_era().await);
    let (plan, turns) = turns(market).await;
    market.until("the slot", &daemons, async || node.get(&path).await).await;
    let (turn, times) = (u64::from(turns[0] == 1), market.deployment.slots.times(plan.slot));
    market.clock.set(times.end + turn * times.turn + times.turn / 2).unwrap();
    let has_voted = async || (node.get(&path).await?["ballots"] == json!([1])).then_some(());
    market.until("its ballot", &daemons, has_voted).await;
    let [daemon] = daemons;
    (node, daemon, plan, (turn, turns[turn as usize]))
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_of_an_earlier_release_gets_a_signature_only_with_enough_valid_ballots() {
    let market = Market::new().await;
    let (node, _daemon, plan, (turn, submitter)) = among_peers(&market).await;
    let peer = |number| Peer { number, domain: market.deployment.domain, plan: &plan };
    let ballots = [2, 3, 4].map(|number| peer(number).ballot());
    assert_eq!(post(&node, "/v1/ballots", &json!(ballots[0])).await["state"], "taken");

    let propose =
        async |ballots: &[Ballot]| post(&node, "/v1/reports", &peer(submitter).proposal(turn, ballots)).await;
    let [two, three, _] = ballots.clone();
    let forged = Ballot { operator: 4, ..two.clone() };
    for few in [vec![], vec![two.clone(), three.clone(), three.clone()], vec![two, three, forged]] {
        assert_eq!(propose(&few).await["error"], "too_few_ballots");
    }
    assert!(propose(&ballots).await["signature"].is_string());
    assert_eq!(send_head(&node, "POST /v1/reports", "", LONG).await, 413);
}

#[tokio::test(flavor = "multi_thread")]
async fn from_rules_3_on_long_bodies_need_a_signature_and_each_operator_has_limits() {
    let market = Market::new().await;
    let (net, era) = (&market.net, market.deployment.slots.era(market.clock.slot().unwrap()) + 1);
    let schedule = IChallengeRules::scheduleCall { version: 3, fromEra: era };
    net.send(&net.admin(), net.book.challenge_rules.unwrap(), schedule).await.unwrap();
    let (node, _daemon, plan, (_, submitter)) = among_peers(&market).await;
    let peer = |number| Peer { number, domain: market.deployment.domain, plan: &plan };
    let other = if submitter == 2 { 3 } else { 2 };

    // No body is ever sent, so each of these answers comes before one is read.
    for path in ["/v1/ballots", "/v1/reports", "/v2/ballots", "/v2/reports"] {
        let request = format!("POST {path}");
        assert_eq!(send_head(&node, &request, "", LONG).await, 401, "{path}");
        assert_eq!(send_head(&node, &request, &peer(other).header(4, path, &[]), LONG).await, 401, "{path}");
        assert_eq!(send_head(&node, &request, &peer(9).header(1, path, &[]), LONG).await, 403, "{path}");
    }
    let header = peer(other).header(1, "/v1/reports", &[]);
    assert_eq!(send_head(&node, "POST /v1/reports", &header, LONG).await, 403, "it is not its turn");
    let header = peer(other).header(1, "/v2/ballots", b"signed");
    for (length, status) in [(0, 401), (LONG, 413), (LONG, 413), (LONG, 413), (1, 429)] {
        assert_eq!(send_head(&node, "POST /v2/ballots", &header, length).await, status);
    }
    assert_eq!(send_head(&node, "GET /v2/ballots/1", "", 0).await, 401);
    for (number, status) in [(other, 200), (other, 200), (other, 429), (submitter, 200)] {
        let header = peer(number).header(1, "/v2/ballots/1", &[]);
        assert_eq!(send_head(&node, "GET /v2/ballots/1", &header, 0).await, status);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_submitter_that_leaves_out_a_ballot_gets_no_signature() {
    let market = Market::new().await;
    let (net, era) = (&market.net, market.deployment.slots.era(market.clock.slot().unwrap()) + 1);
    let schedule = IChallengeRules::scheduleCall { version: 3, fromEra: era };
    net.send(&net.admin(), net.book.challenge_rules.unwrap(), schedule).await.unwrap();
    let (node, _daemon, plan, (turn, submitter)) = among_peers(&market).await;
    let peer = |number| Peer { number, domain: market.deployment.domain, plan: &plan };
    for number in 2..=4 {
        peer(number).post(&node, "/v2/ballots", peer(number).ballot().to_compact()).await;
    }
    let list = BallotList { turn, ballots: (2..=4).map(|number| peer(number).ballot().name()).collect() };
    let answer = peer(submitter).post(&node, "/v2/reports", serde_json::to_vec(&list).unwrap()).await;
    assert_eq!(answer["error"], "ballot_missing", "{answer}");
    let whole = peer(submitter).proposal(turn, &[2, 3, 4].map(|number| peer(number).ballot()));
    let answer = peer(submitter).post(&node, "/v1/reports", serde_json::to_vec(&whole).unwrap()).await;
    assert!(answer["signature"].is_null() && answer.to_string().contains("/v2/reports"), "{answer}");
}

#[tokio::test(flavor = "multi_thread")]
async fn check_tests_the_registered_endpoint() {
    let market = Market::new().await;
    let node = market.node(1).await;
    let finding = async || {
        let findings = node.json("check").await;
        let found = findings.as_array().unwrap().iter().find(|finding| finding["name"] == "endpoint");
        found.unwrap_or_else(|| panic!("{findings:#}")).clone()
    };
    let fails_with = async |url: &str, problem: &str| {
        announce(&market, &node, url).await;
        let found = finding().await;
        assert!(found["ok"] == false && found["detail"].as_str().unwrap().contains(problem), "{found}");
    };
    assert_eq!(finding().await["ok"], true, "it answers itself while the daemon does not run");
    let daemons = [node.start(None)];
    market.until_committed(&node, &daemons[0]).await;
    assert_eq!(finding().await["ok"], true);
    fails_with("", "iono slark announce 1").await;
    fails_with(&format!("http://127.0.0.1:{}", free_port().unwrap()), "cannot be reached").await;
    node.instance.configure("operator.private_addresses = false").unwrap();
    fails_with(&node.endpoint, "127.0.0.1 is no public address").await;
    fails_with(&node.endpoint.replace("127.0.0.1", "localhost"), "localhost is no public address").await;
}
