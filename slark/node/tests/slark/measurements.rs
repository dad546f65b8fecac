//! Which ballots and proposals on a slot's measurements a node takes.

use iono_bls::SecretKey;
use iono_measurements::{Ballot, Domain, GpuEntry, Report};
use iono_primitives::{GpuModel, ProviderId};
use serde_json::to_vec;

use crate::support::peer::Peer;
use crate::support::{Market, TEST_TIMEOUT};
use crate::voting::among_peers;

#[tokio::test(flavor = "multi_thread")]
async fn only_the_submitter_gets_a_signature_and_only_for_enough_ballots_of_a_limited_length() {
    let market = Market::new().await;
    let (node, daemon, plan, (_, submitter)) = among_peers(&market).await;
    daemon.logged("has its measurements", TEST_TIMEOUT).await.unwrap();
    assert!(daemon.logs().contains("as_slowest=3"), "no other operator answers: {}", daemon.logs());
    let peer = |number| Peer { number, domain: market.deployment.domain, plan: &plan };
    let contract = market.net.book.measurements.unwrap();
    let domain = Domain { chain_id: market.deployment.domain.chain_id, contract };
    let ballot = |operator: u32, votes: &Report| {
        let key = SecretKey::derive(&[operator as u8; 32]);
        Ballot::signed((plan.slot, plan.seed), operator, votes, &domain, &key)
    };
    let all = [1, 2, 3, 4].map(|operator| ballot(operator, &Report::default()));
    let propose = async |operator, ballots: &[Ballot]| {
        peer(operator).post(&node, "/v1/measurements/reports", to_vec(ballots).unwrap()).await
    };

    let other = if submitter == 2 { 3 } else { 2 };
    let answers = [propose(other, &all).await, propose(submitter, &all[..2]).await];
    assert_eq!(
        answers.each_ref().map(|answer| &answer["error"]),
        ["not_your_turn", "not_signed"],
        "{answers:?}"
    );
    assert!(propose(submitter, &all[..3]).await["signature"].is_string());

    // Such ballots would make the proposal too long for the others.
    let without_seat =
        Report { gpus: vec![GpuEntry::unknown(ProviderId(9), GpuModel::ANY)], responses: vec![] };
    let body = to_vec(&ballot(2, &without_seat)).unwrap();
    assert_eq!(peer(2).post(&node, "/v1/measurements/ballots", body).await["error"], "bad_ballot");
}
