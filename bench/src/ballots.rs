//! The voting of one slot with 10,000 providers and 100 operators, with the nodes' own encodings and verification. All
//! providers are challenged, which makes the ballots largest. Requests are counted, not sent.

use std::collections::BTreeSet;

use alloy::primitives::{B256, Bytes, keccak256};
use alloy::signers::SignerSync as _;
use anyhow::{Context as _, Result, ensure};
use iono_challenge::{
    Ballot, BallotEntry, BallotList, Domain, Network, Receipt, Report, RequestSignature, Route, SlotPlan,
    Step, Vote, nonces, tally,
};
use iono_quorum::OperatorSet;

use crate::figure::Figure;
use crate::slark_market::{FIRST_SLOT, Market, bls_key, hot_key, secrets};
use crate::stats::{median, thread_cpu_time};

const PROVIDERS: u32 = 10_000;
const OPERATORS: u32 = 100;
const SUBMITTER: u32 = 1;
/// The last operators, which nobody reaches in the second scenario. With one more there is no quorum.
const CLOSED_PORTS: u32 = 33;
const MAX_MEGABYTES: f64 = 200.0;
/// A request's head with its signature, or an answer's head with a signature as its body.
const HEAD_BYTES: usize = 700;

struct Slot {
    network: Network,
    domain: Domain,
    plan: SlotPlan,
    set: OperatorSet,
}

pub(crate) async fn measure() -> Result<Vec<Figure>> {
    let market = Market::new(OPERATORS, PROVIDERS).await?;
    tokio::task::spawn_blocking(move || simulate(&market)).await?
}

fn simulate(Market { book, slots, domain, logs }: &Market) -> Result<Vec<Figure>> {
    let mut network = Network::default();
    logs.iter().for_each(|log| network.apply(book, slots, log, 1));
    let plan = network.plan(slots, FIRST_SLOT, B256::repeat_byte(7), 0);
    let slot = Slot { set: network.operators.set_at(1).context("no set")?, network, domain: *domain, plan };
    let ballots = for_all(|operator| slot.ballot(operator))?;
    let compact: Vec<Vec<u8>> = ballots.iter().map(Ballot::to_compact).collect();
    let list =
        serde_json::to_vec(&BallotList { turn: 0, ballots: ballots.iter().map(Ballot::name).collect() })?;

    let (reports, seconds): (Vec<Report>, Vec<f64>) = for_all(|operator| {
        let start = thread_cpu_time()?;
        Ok((slot.verify_all(operator, &list, &compact)?, (thread_cpu_time()? - start).as_secs_f64()))
    })?
    .into_iter()
    .unzip();
    // A vote agrees only if its receipt is valid.
    let seats: usize = slot.plan.targets.values().map(|target| target.seats.len()).sum();
    let counted = |report: &Report| report.votes.iter().map(|votes| votes.agreeing as usize).sum::<usize>();
    ensure!(slot.plan.targets.len() == PROVIDERS as usize, "not all providers are checked");
    let is_right = |report: &&Report| **report == reports[0] && counted(report) == seats;
    let agreeing = reports.iter().filter(is_right).count() as f64;

    let sizes: Vec<usize> = compact.iter().map(Vec::len).collect();
    let sent = |name, what, closed| Figure::new(name, what, max_sent(&sizes, list.len(), closed), "MB");
    let whole = megabytes(serde_json::to_vec(&ballots)?.len() * (OPERATORS as usize - 1));
    Ok(vec![
        Figure::new(
            "ballots_verified_by",
            "operators of 100 that verify the evidence on 10,000 providers, and agree",
            agreeing,
            "operators",
        )
        .at_least(OPERATORS.into()),
        sent("ballots_most_sent", "most that an operator sends in the slot", 0).at_most(MAX_MEGABYTES),
        sent("ballots_most_sent_closed_ports", "  if 33 operators have closed ports", CLOSED_PORTS)
            .at_most(MAX_MEGABYTES),
        Figure::new("ballots_most_sent_rules_2", "  before rules 3", whole, "MB"),
        Figure::new(
            "ballots_verification_seconds",
            "processor time of an operator for the verification",
            median(&seconds),
            "s",
        ),
    ])
}

impl Slot {
    /// An operator's ballot, in which all its providers have passed.
    fn ballot(&self, operator: u32) -> Result<Ballot> {
        let (slot, seed) = (self.plan.slot, self.plan.seed);
        let secret = secrets(operator).secret(slot, Step::Questions).context("no secret")?;
        let mut entries = Vec::new();
        for (provider, _) in self.plan.seats_of(operator) {
            let nonce = nonces(secret, provider)[0];
            let content = keccak256(nonce);
            let digest = self.domain.answer_digest(slot, provider, operator, nonce, content);
            let signature = hot_key(provider.0)?.sign_hash_sync(&digest)?.as_bytes().into();
            let receipt = Some(Receipt { nonce, content, signature });
            entries.push(BallotEntry {
                provider,
                vote: Vote::Passed,
                response_ms: 40,
                download: 900,
                upload: 800,
                receipt,
            });
        }
        let mut ballot =
            Ballot { slot, seed, operator, secret: Some(secret), entries, signature: Bytes::new() };
        ballot.sign(&self.domain, &bls_key(operator));
        Ok(ballot)
    }

    /// What an operator does with a proposal: it fetches and verifies each ballot, and counts them with their receipts.
    fn verify_all(&self, operator: u32, list: &[u8], compact: &[Vec<u8>]) -> Result<Report> {
        self.request(SUBMITTER, operator, "/v2/reports", list)?;
        let mut ballots = Vec::new();
        for name in serde_json::from_slice::<BallotList>(list)?.ballots {
            self.request(operator, name.operator, &format!("/v2/ballots/{}", name.operator), &[])?;
            let ballot = Ballot::from_compact(&compact[name.operator as usize - 1]).context("no ballot")?;
            ensure!(ballot.name() == name, "another ballot than the proposal names");
            ballot.verify(&self.domain, &self.set.member(name.operator).context("no member")?.key)?;
            ballots.push(ballot);
        }
        let voters: BTreeSet<u32> = ballots.iter().map(|ballot| ballot.operator).collect();
        ensure!(self.network.has_enough_ballots(&self.set, &voters), "too few ballots");
        Ok(tally(&self.network, &self.domain, &self.plan, &ballots))
    }

    /// Signs the head of a request, and checks it as its receiver does.
    fn request(&self, sender: u32, receiver: u32, path: &str, body: &[u8]) -> Result<()> {
        let (route, slot) =
            (Route { domain: &self.domain, receiver, path }, (self.plan.slot, self.plan.seed));
        let head = RequestSignature::new(&bls_key(sender), sender, slot, keccak256(body), route).to_string();
        let key = self.set.member(sender).context("no member")?.key;
        ensure!(
            RequestSignature::parse(&head).is_some_and(|head| head.is_valid(&key, route)),
            "a wrong head"
        );
        Ok(())
    }
}

/// Megabytes of the operator that sends most, when the last `closed` operators cannot be reached.
fn max_sent(ballots: &[usize], list: usize, closed: u32) -> f64 {
    let (submitter, reachable) = (SUBMITTER as usize - 1, ballots.len() - closed as usize);
    let mut sent = vec![0; ballots.len()];
    let mut exchange = |asking: usize, request: usize, answering: usize, answer: usize| {
        sent[asking] += HEAD_BYTES + request;
        sent[answering] += HEAD_BYTES + answer;
    };
    for operator in (0..ballots.len()).filter(|operator| *operator != submitter) {
        exchange(operator, ballots[operator], submitter, 0);
        if operator < reachable {
            exchange(submitter, list, operator, 0);
            for author in (0..ballots.len()).filter(|author| *author != operator) {
                exchange(operator, 0, if author < reachable { author } else { submitter }, ballots[author]);
            }
        }
    }
    megabytes(sent.into_iter().max().unwrap_or(0))
}

fn megabytes(bytes: usize) -> f64 {
    bytes as f64 / 1e6
}

/// Does each operator's work, on all cores.
fn for_all<T: Send>(work: impl Fn(u32) -> Result<T> + Sync) -> Result<Vec<T>> {
    let operators: Vec<u32> = (1..=OPERATORS).collect();
    let share = operators.len().div_ceil(std::thread::available_parallelism()?.get());
    let do_all = &|part: &[u32]| part.iter().map(|operator| work(*operator)).collect::<Vec<_>>();
    std::thread::scope(|scope| {
        let spawn = |part| scope.spawn(move || do_all(part));
        let threads: Vec<_> = operators.chunks(share).map(spawn).collect();
        let results = threads
            .into_iter()
            .map(|thread| thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)));
        results.flatten().collect()
    })
}
