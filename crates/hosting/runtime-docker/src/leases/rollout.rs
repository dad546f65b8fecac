//! Brings the Docker containers of one service to the version that the lease's manifest asks for.
//!
//! The caller has compared the existing containers with that version, and passes the result as a [`Rollout`]. A
//! container that has the wanted settings is *current*, and any other is *old*. This file starts the missing replicas,
//! tells the router (`endpoints`) which of them get requests, and removes the old containers. Each new container takes
//! an IP address from the free `addresses` of the lease's network.

use std::collections::HashSet;
use std::net::IpAddr;

use futures::StreamExt;
use futures::future::join_all;
use futures::stream::FuturesUnordered;
use iono_runtime::{EndpointUpdater, RuntimeError};
use iono_telemetry::fail_point;
use tokio::sync::Mutex;

use super::replica::ServiceVersion;
use super::{Leases, probe};
use crate::engine::labels::Container;
use crate::events::Events;
use crate::guard::members;
use crate::network::FreeAddresses;

/// The changes of one service.
pub(super) struct Rollout<'a> {
    /// The version that the service should run.
    pub(super) version: ServiceVersion<'a>,
    /// All replicas that should run, whether they have a container or not.
    pub(super) replicas: Vec<DesiredReplica>,
    /// Containers of other versions, and of surplus replicas.
    pub(super) old: Vec<Container>,
}

/// A replica that should run.
pub(super) struct DesiredReplica {
    pub(super) index: u32,
    /// Hash of the replica's settings.
    pub(super) spec: String,
    /// The existing container that has these settings, if any.
    pub(super) current: Option<Container>,
}

impl Rollout<'_> {
    /// Whether the service has no containers yet.
    pub(super) fn is_first(&self) -> bool {
        self.old.is_empty() && self.replicas.iter().all(|replica| replica.current.is_none())
    }

    /// Has the router send the service's requests to exactly these replicas.
    async fn route(&self, endpoints: &dyn EndpointUpdater, replicas: &[IpAddr]) {
        let ServiceVersion { workload, service, .. } = &self.version;
        endpoints.route(workload.lease, &service.name, replicas, service.drain).await;
    }
}

fn ips<'a>(containers: impl IntoIterator<Item = &'a Container>) -> Vec<IpAddr> {
    containers.into_iter().map(|container| IpAddr::V4(container.address)).collect()
}

/// The containers of an older version that can serve requests.
async fn ready_containers(old: &[Container], events: &Events) -> Vec<Container> {
    let checks = old.iter().map(|container| async move {
        let ready = container.is_running()
            && probe::is_ready(container, Some(0), events, probe::REQUEST_TIMEOUT).await;
        ready.then(|| container.clone())
    });
    join_all(checks).await.into_iter().flatten().collect()
}

impl Leases {
    /// Updates one service. Without an older version all replicas start at once. Otherwise they are replaced one after
    /// the other, unless both versions would write to one volume: then all old replicas stop before the new ones start.
    pub(super) async fn roll_out(
        &self,
        rollout: &Rollout<'_>,
        addresses: &Mutex<FreeAddresses>,
        endpoints: &dyn EndpointUpdater,
    ) -> Result<(), RuntimeError> {
        if rollout.old.is_empty() {
            return self.start_all(rollout, addresses, endpoints).await;
        }
        if rollout.version.service.can_overlap() {
            return self.replace_one_by_one(rollout, addresses, endpoints).await;
        }
        // The router holds requests until new replicas are ready.
        rollout.route(endpoints, &[]).await;
        for old in &rollout.old {
            self.discard_replaced(old).await?;
        }
        self.start_all(rollout, addresses, endpoints).await
    }

    /// Starts all replicas at once, and routes to each as soon as it is ready. A failure does not stop the others, and
    /// the last one is returned.
    async fn start_all(
        &self,
        rollout: &Rollout<'_>,
        addresses: &Mutex<FreeAddresses>,
        endpoints: &dyn EndpointUpdater,
    ) -> Result<(), RuntimeError> {
        let mut ready: Vec<IpAddr> = Vec::new();
        let starts = rollout.replicas.iter().map(|replica| self.start_replica(rollout, replica, addresses));
        let mut starts: FuturesUnordered<_> = starts.collect();
        let mut failure = None;
        while let Some(started) = starts.next().await {
            match started {
                Ok(Some(container)) => {
                    ready.push(container.address.into());
                    rollout.route(endpoints, &ready).await;
                }
                Ok(None) => {}
                Err(error) => failure = Some(error),
            }
        }
        failure.map_or(Ok(()), Err)
    }

    /// A rolling update: each old replica serves until the new one with its index has been started.
    async fn replace_one_by_one(
        &self,
        rollout: &Rollout<'_>,
        addresses: &Mutex<FreeAddresses>,
        endpoints: &dyn EndpointUpdater,
    ) -> Result<(), RuntimeError> {
        let mut serving = ready_containers(&rollout.old, &self.events).await;
        if !serving.is_empty() {
            // The old replicas are routed first. After a restart of this process the router does not know them, and a
            // new replica may take long to become ready.
            rollout.route(endpoints, &ips(&serving)).await;
        }
        let mut ready: Vec<IpAddr> = Vec::new();
        let mut removed = HashSet::new();
        for replica in &rollout.replicas {
            if let Some(container) = self.start_replica(rollout, replica, addresses).await? {
                ready.push(container.address.into());
            }
            fail_point("docker.mid_update");
            // Each new replica replaces the old one with the same index.
            let (leaving, staying): (Vec<_>, Vec<_>) =
                serving.into_iter().partition(|old| old.replica == replica.index);
            serving = staying;
            rollout.route(endpoints, &[ready.clone(), ips(&serving)].concat()).await;
            for old in &leaving {
                self.discard_replaced(old).await?;
                addresses.lock().await.release(old.address);
                removed.insert(old.id.clone());
            }
        }
        rollout.route(endpoints, &ready).await;
        // Surplus replicas, and those that were not ready.
        for old in rollout.old.iter().filter(|old| !removed.contains(&old.id)) {
            self.discard_replaced(old).await?;
            addresses.lock().await.release(old.address);
        }
        Ok(())
    }

    /// Creates a replica's container if it is missing, starts it, and waits until it is ready. `None` when it stays
    /// stopped.
    async fn start_replica(
        &self,
        rollout: &Rollout<'_>,
        replica: &DesiredReplica,
        addresses: &Mutex<FreeAddresses>,
    ) -> Result<Option<Container>, RuntimeError> {
        let container = match &replica.current {
            Some(container) => container.clone(),
            None => {
                let address = addresses.lock().await.next()?;
                Box::pin(self.create(&rollout.version, replica.index, &replica.spec, address)).await?
            }
        };
        // The container is added to its lease's firewall rules before it starts.
        let is_new_network = false;
        self.guard.allow(container.lease, members([&container]), is_new_network).await?;
        let runs = self.start(&rollout.version, &container).await?;
        Ok(runs.then_some(container))
    }
}
