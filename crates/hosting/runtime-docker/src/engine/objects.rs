//! Lists, creates and removes the owner's containers and volumes.

use std::cmp::Reverse;
use std::time::Duration;

use bollard::Docker;
use bollard::models::{
    ContainerCreateBody, ContainerInspectResponse, ContainerSummary, ContainerSummaryStateEnum as State,
    Volume,
};
use bollard::query_parameters::{
    CreateContainerOptionsBuilder, InspectContainerOptions, ListContainersOptionsBuilder,
    ListVolumesOptionsBuilder, RemoveContainerOptionsBuilder, RemoveVolumeOptions,
};
use iono_primitives::LeaseId;
use iono_runtime::RuntimeError;
use iono_tasks::Backoff;

use super::labels::{Container, kind_filter};
use super::{Engine, http_status, ignore_missing, to_runtime_error};

/// The attempts to create a container while the engine still holds its name.
const NAME_RETRY: Backoff = Backoff::constant(Duration::from_millis(20)).attempts(101);

impl Engine {
    /// The replicas' containers of a lease, or of all leases.
    pub(crate) async fn containers(&self, lease: Option<LeaseId>) -> Result<Vec<Container>, RuntimeError> {
        let options =
            ListContainersOptionsBuilder::default().all(true).filters(&self.names.filter(lease)).build();
        let frozen_before = self.frozen.borrow().clone();
        let listed = self.docker()?.list_containers(Some(options)).await.map_err(to_runtime_error)?;
        let mut containers: Vec<Container> = listed.into_iter().filter_map(Container::read).collect();
        // A container that this process has paused for a measurement counts as running. The pause may begin or end
        // during the request, so the set of paused containers is read before and after it.
        for paused in containers.iter_mut().filter(|container| container.state == State::PAUSED) {
            if frozen_before.contains(&paused.id) || self.frozen.borrow().contains(&paused.id) {
                paused.state = State::RUNNING;
            }
        }
        Ok(containers)
    }

    /// The containers of this kind that belong to a lease, or to the owner.
    pub(crate) async fn containers_of_kind(
        &self,
        lease: Option<LeaseId>,
        kind: &str,
    ) -> Result<Vec<ContainerSummary>, RuntimeError> {
        let mut filters = self.names.filter(lease);
        filters.entry("label".to_owned()).or_default().push(kind_filter(kind));
        let options = ListContainersOptionsBuilder::default().all(true).filters(&filters).build();
        self.docker()?.list_containers(Some(options)).await.map_err(to_runtime_error)
    }

    /// The containers that a request selects.
    pub(crate) async fn find_containers(
        &self,
        lease: LeaseId,
        service: Option<&str>,
        replica: Option<u32>,
    ) -> Result<Vec<Container>, RuntimeError> {
        let mut found = self.containers(Some(lease)).await?;
        found.retain(|c| {
            service.is_none_or(|name| c.service == name) && replica.is_none_or(|n| c.replica == n)
        });
        if found.is_empty() {
            let what = match (service, replica) {
                (Some(service), Some(replica)) => {
                    format!("replica {replica} of service `{service}` in lease {lease}")
                }
                (Some(service), None) => format!("service `{service}` in lease {lease}"),
                (None, _) => format!("a container of lease {lease}"),
            };
            return Err(RuntimeError::NotFound(what));
        }
        found.sort_by(|a, b| (&a.service, a.replica, a.created).cmp(&(&b.service, b.replica, b.created)));
        Ok(found)
    }

    /// The running container for a shell or a copy: of the requested replica, or of the first one; the newest of
    /// several.
    pub(crate) async fn running_container(
        &self,
        lease: LeaseId,
        service: &str,
        replica: Option<u32>,
    ) -> Result<Container, RuntimeError> {
        let mut found = self.find_containers(lease, Some(service), replica).await?;
        found.sort_by_key(|container| (container.replica, Reverse(container.created)));
        let running = found.into_iter().find(Container::is_running);
        let running = running
            .ok_or_else(|| RuntimeError::NotFound(format!("no replica of service `{service}` is running")))?;
        self.wait_until_thawed(&running.id).await;
        Ok(running)
    }

    pub(crate) async fn inspect_container(&self, id: &str) -> Result<ContainerInspectResponse, RuntimeError> {
        let inspected = self.docker()?.inspect_container(id, None::<InspectContainerOptions>).await;
        inspected.map_err(to_runtime_error)
    }

    /// Creates a container under a name that only it can have. If the name is taken, an earlier run was killed
    /// while the engine was creating the container: it was never used and is removed.
    pub(crate) async fn create_container(
        &self,
        name: &str,
        body: ContainerCreateBody,
    ) -> Result<String, RuntimeError> {
        self.create_with(self.docker()?, name, body).await
    }

    /// [`Engine::create_container`] for a container into whose volumes the engine first copies any amount of files.
    pub(crate) async fn create_container_patiently(
        &self,
        name: &str,
        body: ContainerCreateBody,
    ) -> Result<String, RuntimeError> {
        self.create_with(&self.docker_without_timeout()?, name, body).await
    }

    async fn create_with(
        &self,
        docker: &Docker,
        name: &str,
        body: ContainerCreateBody,
    ) -> Result<String, RuntimeError> {
        let mut retries = NAME_RETRY.start();
        loop {
            let options = CreateContainerOptionsBuilder::default().name(name).build();
            match docker.create_container(Some(options), body.clone()).await {
                Ok(made) => return Ok(made.id),
                Err(error) if http_status(&error) == Some(409) => {
                    let Some(delay) = retries.next_delay() else { return Err(to_runtime_error(error)) };
                    self.remove_container(name).await?;
                    tokio::time::sleep(delay).await;
                }
                Err(error) => return Err(to_runtime_error(error)),
            }
        }
    }

    /// Removes a container in any state, given by id or name; it need not exist.
    pub(crate) async fn remove_container(&self, container: &str) -> Result<(), RuntimeError> {
        let options = RemoveContainerOptionsBuilder::default().force(true).v(true).build();
        ignore_missing(self.docker()?.remove_container(container, Some(options)).await)
    }

    /// The engine's volumes of this kind that belong to a lease, or to all leases.
    pub(crate) async fn volumes(
        &self,
        lease: Option<LeaseId>,
        kind: &str,
    ) -> Result<Vec<Volume>, RuntimeError> {
        let mut filters = self.names.filter(lease);
        filters.entry("label".to_owned()).or_default().push(kind_filter(kind));
        let options = ListVolumesOptionsBuilder::default().filters(&filters).build();
        let listed = self.docker()?.list_volumes(Some(options)).await.map_err(to_runtime_error)?;
        Ok(listed.volumes.unwrap_or_default())
    }

    /// Removes these volumes; they need not exist any more.
    pub(crate) async fn remove_volumes(&self, volumes: &[Volume]) -> Result<(), RuntimeError> {
        for volume in volumes {
            ignore_missing(self.docker()?.remove_volume(&volume.name, None::<RemoveVolumeOptions>).await)?;
        }
        Ok(())
    }
}
