//! The runner in a lease, and the way out of that lease (SS-11).

use std::sync::Arc;

use async_trait::async_trait;
use iono_functions::definition::Definition;
use iono_functions::manifest::RUNNER_SERVICE;
use iono_host::config::Functions;
use iono_primitives::LeaseId;
use iono_runner_api::{Connection, Connector, HostGate, PORT, Runner};
use iono_runtime::Runtime;
use tokio::sync::watch;
use tokio::task::JoinSet;

/// Outbound requests a minute of a young function.
const YOUNG_RATE: u32 = 10;
/// Seconds for which a function is young.
const YOUNG_FOR: u64 = 183 * 86_400;

pub(crate) struct Workload {
    pub(crate) runner: Runner,
    /// Held by the member that applies a database's writes.
    pub(crate) writing: tokio::sync::Mutex<()>,
    /// The number of writes that a database has.
    pub(crate) applied: watch::Sender<u64>,
    _relay: JoinSet<()>,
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
    /// `age` is that of the function, in seconds.
    pub(crate) fn new(
        runtime: Arc<dyn Runtime>,
        lease: LeaseId,
        definition: &Definition,
        rules: &Functions,
        age: u64,
    ) -> Self {
        let (runner, mut relay) = (Runner::new(Arc::new(InLease(runtime, lease))), JoinSet::new());
        if !definition.hosts.is_empty() {
            let gate = HostGate::new(
                definition.hosts.clone(),
                rate(&definition.hosts, rules, age),
                rules.private_hosts.clone(),
            );
            let runner = runner.clone();
            relay.spawn(async move { runner.relay(Arc::new(gate)).await });
        }
        Self {
            runner,
            writing: tokio::sync::Mutex::default(),
            applied: watch::Sender::default(),
            _relay: relay,
        }
    }
}

/// The limit protects strangers' servers, so those that the provider has listed need none.
fn rate(hosts: &[String], rules: &Functions, age: u64) -> Option<u32> {
    let most =
        if age < YOUNG_FOR { YOUNG_RATE.min(rules.requests_per_minute) } else { rules.requests_per_minute };
    hosts.iter().any(|host| !rules.private_hosts.contains(host)).then_some(most)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// SS-11.
    #[test]
    fn a_function_has_ten_requests_a_minute_for_six_months() {
        let rules = Functions { private_hosts: vec!["own.test".to_owned()], ..Functions::default() };
        let hosts = ["own.test".to_owned(), "example.com".to_owned()];
        assert_eq!(rate(&hosts, &rules, YOUNG_FOR - 1), Some(10));
        assert_eq!(rate(&hosts, &rules, YOUNG_FOR), Some(600));
        assert_eq!(rate(&hosts[..1], &rules, 0), None);
    }
}
