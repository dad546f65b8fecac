//! How the nodes agree on what one of them has earned from an account. The contract pays only a total that a quorum
//! has signed, so no node can name its own pay.
//!
//! A node's *total* is all that it has earned from the account. Honest nodes can have counted different totals, since
//! each may have missed calls. So a node asks for the total that it believes, and each peer *votes* by signing as much
//! of that as it can confirm. The contract needs all signatures on the same number. If the votes differ, the node asks
//! again for the highest total that a quorum has confirmed.

use std::cmp::Reverse;
use std::sync::Arc;

use alloy::primitives::{B256, U256};
use anyhow::{Result, bail};
use futures::future::join_all;
use iono_function_protocol::wire;
use iono_function_protocol::wire::{Request, Statement, StatementRequest, vouched};
use iono_rounds::{Account, Signature, Signatures, quorum, recover, sign};

use crate::accounts::Accounts;
use crate::version::{State, Version};

/// Signs the totals of other nodes, and has them sign this node's.
#[derive(Clone)]
pub(crate) struct Totals {
    version: Arc<Version>,
    accounts: Arc<Accounts>,
}

/// One node's word that another has earned at least this total.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Vote {
    voter: usize,
    pub(crate) total: u128,
    pub(crate) signature: Signature,
}

/// A total that the contract accepts.
pub(super) struct SignedTotal {
    pub(super) total: u128,
    pub(super) quorum: Signatures,
}

/// What the votes on a total amount to.
#[derive(Debug, PartialEq, Eq)]
enum Tally {
    /// A quorum has signed the whole total.
    Signed(Signatures),
    /// A quorum has counted only this much. They have signed different totals, so they must be asked again.
    AskFor(u128),
    TooFewVotes,
}

impl Totals {
    pub(crate) fn new(version: Arc<Version>, accounts: Arc<Accounts>) -> Self {
        Self { version, accounts }
    }

    /// Signs that `node` has earned `wanted`, or as much of that as this node can confirm.
    pub(crate) async fn vote(&self, account: Account, node: usize, wanted: u128) -> Vote {
        let mut earned = self.accounts.totals(&account)[node];
        if earned < U256::from(wanted) {
            // This node may have missed calls that the others have counted.
            earned = self.earned(account, node).await;
        }
        let total = wanted.min(earned.saturating_to());
        // The contract checks the signature against the key with which this node has joined, even if the provider has
        // replaced its hot key since.
        let joined_with = self.version.state().record.nodes[self.version.me].key;
        let key = self.version.context.key_of_node(joined_with);
        let signature = sign(key, self.digest(account, node, total));
        Vote { voter: self.version.me, total, signature }
    }

    /// The highest total of this node that a quorum signs.
    pub(super) async fn have_own_signed(&self, account: Account) -> Result<SignedTotal> {
        let state = self.version.state();
        let mut wanted: u128 = self.earned(account, self.version.me).await.saturating_to();
        // A liar can sign less each time that it is asked, so the number of attempts is limited.
        for _ in 0..state.node_count() {
            let votes = self.collect_votes(&state, account, wanted).await;
            match tally(state.node_count(), wanted, votes) {
                Tally::Signed(quorum) => return Ok(SignedTotal { total: wanted, quorum }),
                Tally::AskFor(lower) => wanted = lower,
                Tally::TooFewVotes => bail!("too few nodes answer"),
            }
        }
        bail!("the nodes sign no common total")
    }

    /// Asks the peers what each node has earned from the account by their count, and returns the answers that come.
    /// Each also has the totals of the calls before `period`, which is the number of a span of ten minutes.
    pub(super) async fn statements_of_peers(&self, account: Account, period: u64) -> Vec<Statement> {
        let request = StatementRequest { account, before: period, token: None };
        let answers = self.version.state().peers.ask_all(wire::STATEMENT, &request).await;
        answers.into_iter().map(|(_, statement)| statement).collect()
    }

    /// What `node` has earned by this node's count, or by what the others vouch for if that is more. An amount is
    /// *vouched for* if more nodes have counted that much than may lie.
    async fn earned(&self, account: Account, node: usize) -> U256 {
        let own_totals = self.accounts.totals(&account);
        let statements = self.statements_of_peers(account, 0).await;
        let mut counts: Vec<U256> =
            statements.iter().filter_map(|statement| statement.totals.get(node).copied()).collect();
        counts.push(own_totals[node]);
        own_totals[node].max(vouched(own_totals.len(), counts))
    }

    /// The valid votes on this node's total, in the order of the nodes.
    async fn collect_votes(&self, state: &State, account: Account, wanted: u128) -> Vec<Vote> {
        let requests: Vec<_> =
            (0..state.node_count()).map(|voter| self.ask_for_vote(state, voter, account, wanted)).collect();
        let answers = join_all(requests).await;
        let is_valid = |vote: &Vote| {
            let digest = self.digest(account, self.version.me, vote.total);
            recover(digest, &vote.signature) == Some(state.record.nodes[vote.voter].key)
        };
        answers.into_iter().flatten().filter(is_valid).collect()
    }

    async fn ask_for_vote(
        &self,
        state: &State,
        voter: usize,
        account: Account,
        wanted: u128,
    ) -> Option<Vote> {
        if voter == self.version.me {
            return Some(self.vote(account, voter, wanted).await);
        }
        let peer = state.peers.get(voter)?;
        let (total, signature) = peer.ask(Request::Total(account, wanted)).await.ok()?;
        Some(Vote { voter, total, signature })
    }

    fn digest(&self, account: Account, node: usize, total: u128) -> B256 {
        let version = &self.version;
        account.total_digest(&version.context.domain, version.function, version.id, node as u8, total)
    }
}

/// Counts valid votes, which come in the order of the nodes.
fn tally(node_count: usize, wanted: u128, mut votes: Vec<Vote>) -> Tally {
    let for_wanted =
        votes.iter().filter(|vote| vote.total == wanted).map(|vote| (vote.voter, vote.signature));
    if let Some(signatures) = Signatures::of_quorum(node_count, for_wanted) {
        return Tally::Signed(signatures);
    }
    votes.sort_by_key(|vote| Reverse(vote.total));
    match votes.get(quorum(node_count) - 1) {
        Some(lowest_of_quorum) => Tally::AskFor(lowest_of_quorum.total.min(wanted)),
        None => Tally::TooFewVotes,
    }
}

#[cfg(test)]
mod tests;
