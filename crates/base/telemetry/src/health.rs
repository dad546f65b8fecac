//! Named health checks, which a daemon's parts update and `/readyz` shows.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;

use parking_lot::Mutex;
use serde::Serialize;

/// All checks of a process; cheap to clone.
#[derive(Clone, Default)]
pub struct Health {
    checks: Arc<Mutex<BTreeMap<&'static str, State>>>,
}

struct State {
    /// Why the check fails; `None` when it passes.
    reason: Option<String>,
    since: Instant,
}

/// One health check. It fails with "starting" until its first update.
#[derive(Clone)]
pub struct Check {
    name: &'static str,
    health: Health,
}

/// One check as `/readyz` shows it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Report {
    /// Whether the check passes.
    pub ok: bool,
    /// Why the check fails; `None` when it passes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// Seconds since `ok` last changed.
    pub seconds: u64,
}

impl Health {
    /// Adds a check, which fails until [`Check::ok`] is called.
    #[must_use]
    pub fn check(&self, name: &'static str) -> Check {
        let state = State { reason: Some("starting".to_owned()), since: Instant::now() };
        self.checks.lock().insert(name, state);
        Check { name, health: self.clone() }
    }

    /// All checks by name.
    #[must_use]
    pub fn report(&self) -> BTreeMap<&'static str, Report> {
        let report = |state: &State| Report {
            ok: state.reason.is_none(),
            reason: state.reason.clone(),
            seconds: state.since.elapsed().as_secs(),
        };
        self.checks.lock().iter().map(|(name, state)| (*name, report(state))).collect()
    }

    /// Whether every check passes.
    #[must_use]
    pub fn is_ok(&self) -> bool {
        self.checks.lock().values().all(|state| state.reason.is_none())
    }
}

impl Check {
    /// Lets the check pass.
    pub fn ok(&self) {
        self.set(None);
    }

    /// Lets the check fail, with a reason for people.
    pub fn fail(&self, reason: impl Into<String>) {
        self.set(Some(reason.into()));
    }

    fn set(&self, reason: Option<String>) {
        let mut checks = self.health.checks.lock();
        let Some(state) = checks.get_mut(self.name) else { return };
        if state.reason.is_some() != reason.is_some() {
            state.since = Instant::now();
            match &reason {
                Some(reason) => tracing::warn!(check = self.name, reason, "health check turned red"),
                None => tracing::info!(check = self.name, "health check turned green"),
            }
        }
        state.reason = reason;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn healthy_only_when_every_check_passes() {
        let health = Health::default();
        let rpc = health.check("rpc");
        let store = health.check("store");
        assert!(!health.is_ok());
        rpc.ok();
        store.ok();
        assert!(health.is_ok());
        rpc.fail("no answer");
        assert_eq!(health.report()["rpc"].reason.as_deref(), Some("no answer"));
        assert!(health.report()["store"].ok);
    }
}
