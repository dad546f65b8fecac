//! Calls over HTTP. The caller trusts no single node: it checks each report, and asks all for what it has spent.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use alloy::primitives::{Address, B256, Bytes, U256, keccak256};
use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use iono_client::{Error, ErrorKind, PrivateKeySigner, Result};
use iono_lease_api::ClientError;
use iono_rounds::{Account, Call, Domain, Kind, Outcome, quorum, recover, sign};
use iono_runner_api::MAX_BYTES;

use crate::budget::Spender;
use crate::contract::{max_share, shares, with_owner_fee};
use crate::function::{Function, Version};
use crate::nodes::{ANSWER_TIMEOUT, Node};
use crate::result::{CallResult, Proof};
use crate::wire::{self, SignedCall, Statement, StatementRequest, vouched};

/// The cap is above what was spent by this many calls at their highest price, for those that run at once.
const CAP_ROOM: u64 = 64;
/// After this time the call also goes to the next node.
const NEXT_NODE: Duration = Duration::from_secs(3);
/// After this time the version and the totals are read again.
const SESSION_LIFE: Duration = Duration::from_secs(30);

/// Signs calls of one function with one key.
pub struct Caller {
    function: Function,
    key: PrivateKeySigner,
    payer: Address,
    session: tokio::sync::Mutex<Option<Arc<Session>>>,
}

struct Session {
    version: Version,
    nodes: Vec<Node>,
    account: Account,
    opened: Instant,
    /// The nodes' clock then.
    time: u64,
    /// The most that one node has earned.
    spent: parking_lot::Mutex<U256>,
    /// The node that answered last.
    first: AtomicUsize,
}

impl Caller {
    /// The key's own budget pays, unless another payer has one for it.
    #[must_use]
    pub fn new(function: Function, key: PrivateKeySigner, payer: Option<Address>) -> Self {
        Self { function, payer: payer.unwrap_or(key.address()), key, session: tokio::sync::Mutex::default() }
    }

    /// Its function.
    #[must_use]
    pub fn function(&self) -> &Function {
        &self.function
    }

    /// Makes a call, and checks its report.
    pub async fn call(&self, input: Bytes) -> Result<CallResult> {
        if input.len() > MAX_BYTES {
            return Err(Error::new(ErrorKind::Usage, format!("an input has at most {MAX_BYTES} bytes")));
        }
        let mut session = self.session(None).await?;
        for attempts_left in (0..3).rev() {
            let refusals = match self.call_in(&session, input.clone()).await {
                Ok(result) => return Ok(result),
                Err(refusals) => refusals,
            };
            // With so many refusals the call cannot have run, so another one is not paid twice.
            let outdated = refusals.iter().filter(|(_, error)| error.code() == Some(wire::OUTDATED)).count();
            if attempts_left == 0 || outdated <= iono_rounds::tolerated(session.nodes.len()) {
                return Err(failure(refusals));
            }
            tokio::time::sleep(Duration::from_secs(2 - attempts_left)).await;
            session = self.session(Some(&session)).await?;
        }
        unreachable!("the last attempt returns")
    }

    async fn call_in(&self, session: &Session, input: Bytes) -> Result<CallResult, Vec<(u32, ClientError)>> {
        let (version, domain) = (&session.version, self.function.functions.domain());
        let call = Call {
            version: version.id,
            account: session.account,
            time: session.time + session.opened.elapsed().as_secs(),
            nonce: B256::random(),
            input: keccak256(&input),
        };
        let cap = (*session.spent.lock() + max_share(&version.record) * U256::from(CAP_ROOM)).saturating_to();
        let signed =
            SignedCall { call, input, cap, signature: sign(&self.key, call.spend_digest(&domain, cap)) };
        let outcome = self.send(session, &signed).await?;
        let (report, id) = (outcome.report, call.id());
        let shares = shares(&version.record, id, report.bill, report.paid);
        *session.spent.lock() += shares.iter().max().copied().unwrap_or_default();
        let price = self.function.token.amount(with_owner_fee(&version.record, shares.into_iter().sum()));
        let result =
            CallResult::new(id, version, (report.status, report.paid), outcome.output.clone(), price);
        Ok(CallResult { proof: Some(Proof { call, outcome }), ..result })
    }

    /// Sends the same call to one node after the other, until one has a valid report.
    async fn send(&self, session: &Session, signed: &SignedCall) -> Result<Outcome, Vec<(u32, ClientError)>> {
        let (version, count, first) =
            (&session.version, session.nodes.len(), session.first.load(Ordering::Relaxed));
        let keys: Vec<Address> = version.record.nodes.iter().map(|node| node.key).collect();
        let (domain, timeout) =
            (self.function.functions.domain(), version.definition.round_time() + ANSWER_TIMEOUT);
        let ask =
            async |node: usize| (node, session.nodes[node].ask::<Outcome>(wire::CALL, signed, timeout).await);
        let (mut open, mut refusals) = (FuturesUnordered::new(), Vec::new());
        while refusals.len() < count {
            let asked = open.len() + refusals.len();
            open.extend((asked < count).then(|| ask((first + asked) % count)));
            let Ok(Some((node, answer))) = tokio::time::timeout(NEXT_NODE, open.next()).await else {
                continue;
            };
            let error = match answer {
                Ok(outcome) => {
                    let digest = outcome.report.digest(&domain, signed.call.id());
                    if outcome.is_signed(&keys, |key, signature| recover(digest, signature) == Some(key)) {
                        session.first.store(node, Ordering::Relaxed);
                        return Ok(outcome);
                    }
                    ClientError::Malformed("a report that no quorum has signed".to_owned())
                }
                Err(error) => error,
            };
            refusals.push((session.nodes[node].provider, error));
        }
        Err(refusals)
    }

    async fn session(&self, outdated: Option<&Arc<Session>>) -> Result<Arc<Session>> {
        let mut slot = self.session.lock().await;
        let is_good = |session: &&Arc<Session>| {
            session.opened.elapsed() < SESSION_LIFE && outdated.is_none_or(|old| !Arc::ptr_eq(old, session))
        };
        if let Some(session) = slot.as_ref().filter(is_good) {
            return Ok(Arc::clone(session));
        }
        let session = Arc::new(self.open(slot.as_deref()).await?);
        Ok(Arc::clone(slot.insert(session)))
    }

    async fn open(&self, last: Option<&Session>) -> Result<Session> {
        let function = self.function.again().await?;
        let (version, nodes) = match last.filter(|last| last.version.id == function.info.current) {
            Some(last) => (last.version.clone(), last.nodes.clone()),
            None => {
                let version = function.version(function.info.current).await?;
                let nodes = function.nodes(&version).await?;
                (version, nodes)
            }
        };
        let budget = function.budget(&function.key(self.payer, Spender::Key(self.key.address()))).await?;
        if budget.balance == 0 || budget.closesAt != 0 || budget.priceLimit < version.record.maxPrice {
            return Err(Error::new(
                ErrorKind::Funds,
                "this key has no budget for the function at its present price",
            )
            .hint(format!("`iono fn budget {} AMOUNT` fills one", function.id)));
        }
        let account = Account {
            payer: self.payer,
            caller: self.key.address(),
            kind: Kind::Signed,
            epoch: budget.epoch,
        };
        let (domain, mut asked, mut answers) =
            (function.functions.domain(), FuturesUnordered::new(), Vec::new());
        for node in &nodes {
            let token = Some(sign(&self.key, wire::access_digest(&domain, version.id, node.provider)));
            let request = StatementRequest { account, before: 0, token };
            asked.push(async move { node.ask::<Statement>(wire::STATEMENT, &request, ANSWER_TIMEOUT).await });
        }
        while answers.len() < quorum(nodes.len())
            && let Some(answer) = asked.next().await
        {
            answers.extend(answer);
        }
        drop(asked);
        if answers.len() < quorum(nodes.len()) {
            let why = format!(
                "{} of {} nodes answer, and {} are needed",
                answers.len(),
                nodes.len(),
                quorum(nodes.len())
            );
            return Err(Error::new(ErrorKind::Provider, why)
                .hint("the owner replaces lost nodes with `iono fn repair`"));
        }
        let highest = answers.iter().map(|answer| answer.totals.iter().max().copied().unwrap_or_default());
        let times = answers.iter().map(|answer| U256::from(answer.time));
        Ok(Session {
            spent: vouched(nodes.len(), highest.collect())
                .min(highest_cap(&domain, version.id, account, &answers))
                .into(),
            time: vouched(nodes.len(), times.collect()).saturating_to::<u32>().into(),
            first: rand::random_range(0..nodes.len()).into(),
            opened: Instant::now(),
            version,
            nodes,
            account,
        })
    }
}

/// The highest cap that this key has signed. No node has earned more, whatever all of them state.
fn highest_cap(domain: &Domain, version: B256, account: Account, answers: &[Statement]) -> U256 {
    let own = answers.iter().filter_map(|answer| {
        let (call, cap, signature) = answer.cap?;
        let signer = recover(call.spend_digest(domain, cap.try_into().ok()?), &signature)?;
        ((call.version, call.account, signer) == (version, account, account.caller)).then_some(cap)
    });
    own.max().unwrap_or_default()
}

/// The most useful of the nodes' errors.
fn failure(mut refusals: Vec<(u32, ClientError)>) -> Error {
    refusals.sort_by_key(|(_, error)| (error.code() != Some(wire::NO_BUDGET), error.code().is_none()));
    let (provider, error) = refusals.swap_remove(0);
    let ClientError::Refused { body, .. } = &error else {
        return Error::new(ErrorKind::Provider, format!("no node answers; provider {provider}: {error}"));
    };
    let kind = if body.code == wire::NO_BUDGET { ErrorKind::Funds } else { ErrorKind::Provider };
    let failure = Error::new(kind, format!("no node has a report; provider {provider}: {}", body.message));
    if body.hint.is_empty() { failure } else { failure.hint(&body.hint) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_callers_own_signature_raises_its_cap() {
        let (key, domain) = (PrivateKeySigner::random(), Domain::new(1, Address::ZERO));
        let account = Account { payer: Address::ZERO, caller: key.address(), kind: Kind::Signed, epoch: 0 };
        let stated = |key: &PrivateKeySigner, version: B256, signed: u128, shown: u128| {
            let call = Call { version, account, time: 0, nonce: B256::ZERO, input: B256::ZERO };
            let cap = Some((call, U256::from(shown), sign(key, call.spend_digest(&domain, signed))));
            Statement { time: 0, totals: Vec::new(), before: Vec::new(), cap }
        };
        let answers = [
            stated(&key, B256::ZERO, 5, 5),
            stated(&key, B256::ZERO, 5, 100),
            stated(&key, B256::repeat_byte(1), 100, 100),
            stated(&PrivateKeySigner::random(), B256::ZERO, 100, 100),
        ];
        assert_eq!(highest_cap(&domain, B256::ZERO, account, &answers), U256::from(5));
    }
}
