//! A holder bills *unused* copies, those that were freed or released, for as long as it keeps them. So an audit can ask
//! it to prove a random sample from a *page*, a batch of such copies. This module remembers that page until the holder
//! has answered.
//!
//! Otherwise each attempt would take a new sample. A holder that has deleted some copies could then withhold its answer
//! until a sample has only those that it has kept.

use std::collections::BTreeMap;

use iono_primitives::ProviderId;
use iono_vault::Piece;

use super::audit_result::AuditResult;
use super::questions::Questions;

/// Copies that a holder has to show. The same page always gives the same sample.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Page {
    /// The pieces of the copies.
    pub pieces: Vec<Piece>,
    /// The random choices that select the sample.
    pub questions: Questions,
}

/// The unanswered page of each holder of a vault.
#[derive(Debug, Default)]
pub struct OpenPages {
    by_provider: BTreeMap<ProviderId, Page>,
}

impl OpenPages {
    /// The page that a holder has to answer before it is asked about another.
    pub fn unanswered(&self, provider: ProviderId) -> Option<Page> {
        self.by_provider.get(&provider).cloned()
    }

    /// Notes a page before its requests are sent, since an audit that times out never gets to a verdict.
    pub fn note_asked(&mut self, provider: ProviderId, page: Page) {
        self.by_provider.insert(provider, page);
    }

    /// Any answer closes the holder's page, whether it is right or wrong.
    pub fn note_audit_result(&mut self, provider: ProviderId, result: AuditResult) {
        if result != AuditResult::Unanswered {
            self.by_provider.remove(&provider);
        }
    }
}

#[cfg(test)]
mod tests;
