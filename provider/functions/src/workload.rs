//! The runner in a lease, and the way out of that lease (SS-11).

use std::sync::Arc;

use async_trait::async_trait;
use iono_functions::definition::Definition;
use iono_functions::manifest::RUNNER_SERVICE;
use iono_functions::standing::FIRST_RATE;
use iono_host::config::Functions;
use iono_primitives::LeaseId;
use iono_runner_api::{Connection, Connector, HostGate, PORT, Runner};
use iono_runtime::Runtime;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::task::JoinSet;

pub(crate) struct Workload {
    pub(crate) runner: Runner,
    /// Held by the member that applies a database's writes.
    pub(crate) writing: tokio::sync::Mutex<()>,
    /// The number of writes that a database has.
    pub(crate) applied: watch::Sender<u64>,
    /// With its requests a minute.
    relay: Mutex<Option<(Option<u32>, JoinSet<()>)>>,
}

struct InLease(Arc<dyn Runtime>, LeaseId);

#[async_trait]
impl Connector for InLease {
    async fn connect(&self) -> std::io::Result<Connection> {
        let connection =
            self.0.connect(self.1, RUNNER_SERVICE, None, PORT).await.map_err(std::io::Error::other)?;
        Ok(Box::new(connection))
    }
}

impl Workload {
    pub(crate) fn new(runtime: Arc<dyn Runtime>, lease: LeaseId) -> Self {
        Self {
            runner: Runner::new(Arc::new(InLease(runtime, lease))),
            writing: tokio::sync::Mutex::default(),
            applied: watch::Sender::default(),
            relay: Mutex::default(),
        }
    }

    /// Opens the way out. Versions can share a workload, so only the current one changes its limit.
    pub(crate) fn relay(
        &self,
        definition: &Definition,
        rules: &Functions,
        is_trusted: bool,
        is_current: bool,
    ) {
        let (rate, mut relay) = (rate(&definition.hosts, rules, is_trusted), self.relay.lock());
        if definition.hosts.is_empty()
            || relay.as_ref().is_some_and(|(known, _)| *known == rate || !is_current)
        {
            return;
        }
        let gate = HostGate::new(definition.hosts.clone(), rate, rules.private_hosts.clone());
        let runner = self.runner.clone();
        relay.insert((rate, JoinSet::new())).1.spawn(async move { runner.relay(Arc::new(gate)).await });
    }
}

/// The limit protects strangers' servers, so those that the provider has listed need none.
fn rate(hosts: &[String], rules: &Functions, is_trusted: bool) -> Option<u32> {
    let most = if is_trusted { rules.requests_per_minute } else { FIRST_RATE.min(rules.requests_per_minute) };
    hosts.iter().any(|host| !rules.private_hosts.contains(host)).then_some(most)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// SS-11.
    #[test]
    fn a_function_has_ten_requests_a_minute_until_it_is_trusted() {
        let rules = Functions { private_hosts: vec!["own.test".to_owned()], ..Functions::default() };
        let hosts = ["own.test".to_owned(), "example.com".to_owned()];
        assert_eq!(rate(&hosts, &rules, false), Some(10));
        assert_eq!(rate(&hosts, &rules, true), Some(600));
        assert_eq!(rate(&hosts[..1], &rules, false), None);
    }
}
