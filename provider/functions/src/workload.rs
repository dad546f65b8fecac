//! The runner in a lease, and the relay of its outbound requests (SS-11).
//!
//! The *runner* is the program that runs a function's code inside a lease. The lease has no network, so the provider
//! *relays* the code's requests to the hosts that the function lists. A *workload* is the provider's handle on one
//! runner with one code.

use std::sync::{Arc, Weak};

use async_trait::async_trait;
use iono_function_protocol::manifest::RUNNER_SERVICE;
use iono_function_protocol::standing::FIRST_RATE;
use iono_host::config::Functions;
use iono_primitives::LeaseId;
use iono_runner_api::{Connection, Connector, File, HostGate, PORT, Runner};
use iono_runtime::Runtime;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::task::JoinSet;

use crate::outbound::{Pacer, Share};

/// The provider's workloads. Versions that name the same lease and code share one.
#[derive(Default)]
pub(crate) struct Workloads(Mutex<Vec<Weak<Workload>>>);

pub(crate) struct Workload {
    lease: LeaseId,
    /// The code that requests name, if the lease's manifest does not.
    code: Option<File>,
    pub(crate) runner: Runner,
    /// The member that applies a database's writes holds this lock.
    pub(crate) writer: tokio::sync::Mutex<()>,
    /// The number of writes that a database has applied.
    applied_writes: watch::Sender<u64>,
    /// The relay of outbound connections. All workloads of a lease share it, so that more versions do not get more
    /// requests.
    relay: Arc<Mutex<Option<Relay>>>,
}

struct Relay {
    requests_per_minute: Option<u32>,
    pacer: Arc<Pacer>,
    /// Has the relay's task, which ends when this is dropped.
    _task: JoinSet<()>,
}

/// Connects to the runner of a sealed lease, which has no network.
struct LeaseConnector {
    runtime: Arc<dyn Runtime>,
    lease: LeaseId,
}

#[async_trait]
impl Connector for LeaseConnector {
    async fn connect(&self) -> std::io::Result<Connection> {
        let connection = self.runtime.connect(self.lease, RUNNER_SERVICE, None, PORT).await;
        Ok(Box::new(connection.map_err(std::io::Error::other)?))
    }
}

impl Workloads {
    /// The lease's workload. It lasts as long as a version holds it.
    pub(crate) fn open(
        &self,
        runtime: &Arc<dyn Runtime>,
        lease: LeaseId,
        code: Option<&File>,
    ) -> Arc<Workload> {
        let mut all = self.0.lock();
        all.retain(|workload| workload.strong_count() != 0);
        let of_lease: Vec<_> =
            all.iter().filter_map(Weak::upgrade).filter(|known| known.lease == lease).collect();
        if let Some(workload) = of_lease.iter().find(|known| known.code.as_ref() == code) {
            return Arc::clone(workload);
        }
        let mut runner = Runner::new(Arc::new(LeaseConnector { runtime: Arc::clone(runtime), lease }));
        if let Some(code) = code {
            runner = runner.for_code(code);
        }
        let workload = Arc::new(Workload {
            lease,
            code: code.cloned(),
            runner,
            writer: tokio::sync::Mutex::default(),
            applied_writes: watch::Sender::default(),
            relay: of_lease.first().map(|other| Arc::clone(&other.relay)).unwrap_or_default(),
        });
        all.push(Arc::downgrade(&workload));
        workload
    }
}

impl Workload {
    pub(crate) fn applied_writes(&self) -> u64 {
        *self.applied_writes.borrow()
    }

    pub(crate) fn set_applied_writes(&self, count: u64) {
        self.applied_writes.send_replace(count);
    }

    /// Waits until the database has applied the write with this number.
    pub(crate) async fn wait_for_write(&self, number: u64) {
        drop(self.applied_writes.subscribe().wait_for(|applied| *applied >= number).await);
    }

    /// Relays the function's requests to these hosts. Of the versions that share the workload, only the current one
    /// may change the limit of a running relay.
    pub(crate) fn relay(
        &self,
        hosts: &[String],
        rules: &Functions,
        is_trusted: bool,
        is_current_version: bool,
    ) {
        if hosts.is_empty() {
            return;
        }
        let requests_per_minute = requests_per_minute(hosts, rules, is_trusted);
        let mut relay = self.relay.lock();
        if let Some(running) = &*relay
            && (running.requests_per_minute == requests_per_minute || !is_current_version)
        {
            return;
        }
        // The old relay is stopped before the new one starts.
        *relay = None;
        let gate = Arc::new(HostGate::new(hosts.to_vec(), requests_per_minute, rules.private_hosts.clone()));
        let pacer = Arc::new(Pacer::new(Arc::clone(&gate)));
        let runner = self.runner.clone();
        let mut task = JoinSet::new();
        task.spawn(async move { runner.relay(gate).await });
        *relay = Some(Relay { requests_per_minute, pacer, _task: task });
    }

    /// Sets outbound requests aside for a trigger, or says why it has to wait. `None` if there is no limit.
    pub(crate) fn reserve_requests(&self) -> Result<Option<Share>, String> {
        self.relay.lock().as_ref().map_or(Ok(None), |relay| relay.pacer.reserve())
    }
}

/// The limit of a function's outbound requests. It protects the servers of strangers, so there is none if the provider
/// has listed all hosts as its own. A function is *trusted*, and gets the provider's full rate, if it is open source,
/// has a large enough bond, or is old enough.
fn requests_per_minute(hosts: &[String], rules: &Functions, is_trusted: bool) -> Option<u32> {
    if hosts.iter().all(|host| rules.private_hosts.contains(host)) {
        None
    } else if is_trusted {
        Some(rules.requests_per_minute)
    } else {
        let untrusted = rules.untrusted_requests_per_minute.unwrap_or(FIRST_RATE);
        Some(untrusted.min(rules.requests_per_minute))
    }
}

#[cfg(test)]
mod tests;
