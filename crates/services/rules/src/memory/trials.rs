//! Decides whether the wanted version works, and so whether the service runs it or goes back to the fallback, the last
//! version that has worked.
//!
//! A failed start may be the fault of the version or of the provider, and each further try costs a lease. So a version
//! is rejected when it has failed with the same problem at two providers, or four times in all. A version begins as
//! untried, has answered after its first successful probe, and is proven once a replica has served with it for five
//! minutes. A proven version is never rejected.

use iono_primitives::ProviderId;
use serde::{Deserialize, Serialize};

use crate::decision::Trial;
use crate::observation::Problem;
use crate::settings::{Settings, Version};

/// So many failed starts condemn a version even if they differ, or if the market has only one provider.
const MAX_FAILED_STARTS: usize = 4;

/// What is known of the wanted version.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Trials {
    version: Option<Version>,
    pub(crate) trial: Trial,
    /// Its latest failed starts since a replica of it has last proved it, the oldest first.
    failed_starts: Vec<(ProviderId, Problem)>,
    /// Whether one failed start rejects it, because each try keeps an older version from serving.
    #[serde(skip)]
    pub(crate) has_single_try: bool,
}

impl Trials {
    /// Begins anew if another version is wanted.
    pub(crate) fn follow(&mut self, settings: &Settings) {
        if self.version != Some(settings.wanted) {
            *self = Self { version: Some(settings.wanted), ..Self::default() };
        }
        // The controller makes the wanted version the fallback when it is proven, so that verdict outlasts a lost
        // memory.
        if settings.fallback == Some(settings.wanted) {
            self.trial = Trial::Proven;
        }
    }

    /// Forgets the failures, since the owner may have mended their cause.
    pub(crate) fn try_again(&mut self) {
        self.failed_starts.clear();
        if self.trial == Trial::Rejected {
            self.trial = Trial::Untried;
        }
    }

    /// Whether the version has yet to give its first answer, in the only try that it gets.
    pub(crate) fn is_on_single_try(&self) -> bool {
        self.has_single_try && self.trial == Trial::Untried
    }

    pub(crate) fn note_proof(&mut self) {
        self.trial = Trial::Proven;
        self.failed_starts.clear();
    }

    pub(crate) fn note_failed_start(&mut self, provider: ProviderId, problem: Problem, has_fallback: bool) {
        if self.trial == Trial::Rejected {
            return;
        }
        if self.failed_starts.len() >= MAX_FAILED_STARTS {
            self.failed_starts.remove(0);
        }
        self.failed_starts.push((provider, problem));
        // A version that has worked may fail for a reason that passes, such as an outage of its registry. It is given
        // up only for a better one.
        let may_reject = self.trial == Trial::Untried || (self.trial == Trial::Answered && has_fallback);
        if may_reject && (self.has_single_try || self.problem().is_some()) {
            self.trial = Trial::Rejected;
        }
    }

    /// The problem of the last failed start, if the failures point to the version and not to a provider.
    pub(crate) fn problem(&self) -> Option<Problem> {
        let (&(provider, problem), earlier) = self.failed_starts.split_last()?;
        let is_alike_elsewhere = earlier
            .iter()
            .any(|&(other_provider, other_problem)| other_provider != provider && other_problem == problem);
        let are_many = self.failed_starts.len() >= MAX_FAILED_STARTS;
        (is_alike_elsewhere || are_many || self.trial == Trial::Rejected).then_some(problem)
    }

    /// The version of new replicas; `None` if there is none that works.
    pub(crate) fn version_to_run(&self, settings: &Settings) -> Option<Version> {
        if self.trial == Trial::Rejected { settings.fallback } else { Some(settings.wanted) }
    }
}
