//! The votes that a node knows, and the reports that it has voted for.

use std::collections::VecDeque;

use alloy::primitives::Bytes;

use crate::report::{Outcome, Report, Signatures};
use crate::signing::Signature;

/// Votes that are kept of each node for reports that this one has not voted for, the latest ones.
const KEPT_VOTES: usize = 8;

pub(crate) struct Votes {
    /// Of each node, the oldest first.
    nodes: Vec<VecDeque<(Report, Signature)>>,
    /// What this node has voted for, with the outputs. Each change of its reveals adds at most one.
    own: Vec<(Report, Bytes)>,
}

impl Votes {
    pub(crate) fn new(nodes: usize) -> Self {
        Self { nodes: vec![VecDeque::new(); nodes], own: Vec::new() }
    }

    pub(crate) fn signature(&self, node: usize, report: &Report) -> Option<Signature> {
        self.nodes[node].iter().find(|(voted, _)| voted == report).map(|(_, signature)| *signature)
    }

    /// Adds a valid vote. Those for own reports stay, so a liar cannot displace them by replaying older ones.
    pub(crate) fn add(&mut self, node: usize, report: Report, signature: Signature) {
        if self.signature(node, &report).is_some() {
            return;
        }
        let votes = &mut self.nodes[node];
        votes.push_back((report, signature));
        let is_foreign = |(voted, _): &&(Report, Signature)| self.own.iter().all(|(own, _)| own != voted);
        if votes.len() > KEPT_VOTES
            && votes.iter().filter(is_foreign).count() > KEPT_VOTES
            && let Some(oldest) = votes.iter().position(|vote| is_foreign(&vote))
        {
            votes.remove(oldest);
        }
    }

    /// Makes this the node's latest report. False if it already is.
    pub(crate) fn choose(&mut self, report: Report, output: Bytes) -> bool {
        let is_new = self.own.last().is_none_or(|(last, _)| *last != report);
        if is_new {
            self.own.push((report, output));
        }
        is_new
    }

    /// The latest own report that a quorum has voted for.
    pub(crate) fn outcome(&self) -> Option<Outcome> {
        self.own.iter().rev().find_map(|(report, output)| {
            let signatures =
                (0..self.nodes.len()).filter_map(|node| Some((node, self.signature(node, report)?)));
            let quorum = Signatures::of_quorum(self.nodes.len(), signatures)?;
            Some(Outcome { report: *report, output: output.clone(), quorum })
        })
    }
}
