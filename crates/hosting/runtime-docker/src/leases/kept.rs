//! Reads the volumes of a lease that has ended. The engine gives files only of containers, so each replica gets one of
//! an empty image, which is never started.

use bollard::models::{ContainerCreateBody, HostConfig};
use bollard::query_parameters::ListContainersOptionsBuilder;
use iono_primitives::LeaseId;
use iono_runtime::{ByteStream, RuntimeError, Service};

use super::Leases;
use crate::engine::labels::kind_filter;
use crate::engine::to_runtime_error;
use crate::{copy, program_images};

/// The kind of these containers in their labels.
const KIND: &str = "kept-volumes";

impl Leases {
    /// See [`iono_runtime::Runtime::copy_out_kept`].
    pub(crate) async fn copy_out_kept(
        &self,
        lease: LeaseId,
        service: &Service,
        replica: u32,
        path: &str,
    ) -> Result<ByteStream, RuntimeError> {
        let name = self.engine.names.kept_volumes_container(lease, &service.name, replica);
        let lock = self.lease_locks.lock(lease).await;
        // Each time: after a reboot they are not mounted.
        let mounts = self.volumes.mount_kept(lease, service, replica).await?;
        if !self.reader_names(lease).await?.contains(&name) {
            let host = HostConfig {
                mounts: Some(mounts),
                network_mode: Some("none".to_owned()),
                ..Default::default()
            };
            let body = ContainerCreateBody {
                image: Some(program_images::import_empty(&self.engine).await?),
                cmd: Some(vec!["none".to_owned()]),
                labels: Some(self.engine.names.labels(lease, KIND)),
                host_config: Some(host),
                ..Default::default()
            };
            self.engine.create_container(&name, body).await?;
        }
        drop(lock);
        copy::copy_out(&self.engine, &name, path).await.map_err(|error| match error {
            RuntimeError::NotFound(_) => {
                RuntimeError::NotFound(format!("there is no `{path}` in the kept volumes"))
            }
            other => other,
        })
    }

    async fn reader_names(&self, lease: LeaseId) -> Result<Vec<String>, RuntimeError> {
        let mut filters = self.engine.names.filter(Some(lease));
        filters.entry("label".to_owned()).or_default().push(kind_filter(KIND));
        let options = ListContainersOptionsBuilder::default().all(true).filters(&filters).build();
        let listed = self.engine.docker()?.list_containers(Some(options)).await.map_err(to_runtime_error)?;
        let names = listed.into_iter().flat_map(|container| container.names.unwrap_or_default());
        Ok(names.map(|name| name.trim_start_matches('/').to_owned()).collect())
    }

    /// Removes the containers through which a lease's volumes were read.
    pub(super) async fn remove_readers(&self, lease: LeaseId) -> Result<(), RuntimeError> {
        for name in self.reader_names(lease).await? {
            self.engine.remove_container(&name).await?;
        }
        Ok(())
    }
}
