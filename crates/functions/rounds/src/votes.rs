//! Collects *votes*, which are the nodes' signatures of a report, until a quorum has signed a report that this node has
//! voted for too.
//!
//! A node votes again whenever a late reveal changes its report. So one node can have several votes, and a vote can
//! arrive before this node has come to the same report. Such *foreign* votes are kept, but only a few of each node,
//! since a liar can sign any number of reports.

use std::collections::VecDeque;

use alloy_primitives::Bytes;

use crate::report::{Outcome, Report, Signatures};
use crate::signing::Signature;

/// How many foreign votes are kept of each node. The oldest is dropped first.
const KEPT_VOTES: usize = 8;

pub(crate) struct Votes {
    /// The votes of each node, oldest first.
    by_node: Vec<VecDeque<Vote>>,
    /// What this node has voted for, oldest first. Each change of its reveals adds at most one.
    own: Vec<Choice>,
}

#[derive(Clone)]
struct Vote {
    report: Report,
    signature: Signature,
}

/// A report of this node, with the output whose hash it has.
struct Choice {
    report: Report,
    output: Bytes,
}

impl Votes {
    pub(crate) fn new(nodes: usize) -> Self {
        Self { by_node: vec![VecDeque::new(); nodes], own: Vec::new() }
    }

    /// A node's signature of this report, if it has voted for it.
    pub(crate) fn signature(&self, node: usize, report: &Report) -> Option<Signature> {
        self.by_node[node].iter().find(|vote| vote.report == *report).map(|vote| vote.signature)
    }

    /// Adds a valid vote. Votes for a report that this node has chosen are never dropped. Otherwise a liar could
    /// displace an honest node's vote, by replaying that node's older votes.
    pub(crate) fn add(&mut self, node: usize, report: Report, signature: Signature) {
        if self.signature(node, &report).is_some() {
            return;
        }
        let votes = &mut self.by_node[node];
        votes.push_back(Vote { report, signature });
        let is_foreign = |vote: &Vote| self.own.iter().all(|own| own.report != vote.report);
        if votes.len() > KEPT_VOTES
            && votes.iter().filter(|vote| is_foreign(vote)).count() > KEPT_VOTES
            && let Some(oldest) = votes.iter().position(is_foreign)
        {
            votes.remove(oldest);
        }
    }

    /// Makes this the node's latest report. Returns false if it already is.
    pub(crate) fn choose(&mut self, report: Report, output: Bytes) -> bool {
        let is_new = self.own.last().is_none_or(|last| last.report != report);
        if is_new {
            self.own.push(Choice { report, output });
        }
        is_new
    }

    /// The latest own report that a quorum has voted for.
    pub(crate) fn outcome(&self) -> Option<Outcome> {
        let nodes = self.by_node.len();
        self.own.iter().rev().find_map(|Choice { report, output }| {
            let signatures = (0..nodes).filter_map(|node| Some((node, self.signature(node, report)?)));
            let quorum = Signatures::of_quorum(nodes, signatures)?;
            Some(Outcome { report: *report, output: output.clone(), quorum })
        })
    }
}
