//! The real engine with registries that limit pulls, and with an image that does not fit.

use std::assert_matches;

use iono_image_registry::OwnAccess;
use iono_runtime::api::NoEndpointUpdater;
use iono_runtime::conformance::{Harness as _, with_lease};
use iono_runtime::{Credentials, RuntimeError, Service};
use iono_runtime_docker::DockerConfig;

use crate::common::{Docker, output, workload};
use crate::mock_registry::{MockRegistry, Pulls, UNPACKED_BYTES};

/// Runs an image in a new lease, for a tenant without a login.
async fn run(docker: &Docker, registry: &MockRegistry, name: &str) -> Result<(), RuntimeError> {
    let mut service = Service::new("app", format!("{}/{name}", registry.host));
    service.command = ["/sleep", "1000"].map(str::to_owned).to_vec();
    with_lease(docker, async |lease| {
        docker.runtime().apply(&workload(lease, "1", service.clone()), &NoEndpointUpdater).await
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
async fn an_image_that_is_too_large_when_unpacked_is_downloaded_once() {
    let docker = Docker::with(|config| DockerConfig { image_space: Some(UNPACKED_BYTES), ..config });
    let registry = MockRegistry::start(Pulls::Free).await;
    let mut downloads = Vec::new();
    for _ in 0..2 {
        let error = run(&docker, &registry, "app:1").await.unwrap_err();
        assert!(error.to_string().contains("larger than"), "{error}");
        downloads.push(registry.downloads());
    }
    assert_eq!(downloads[0], downloads[1]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lease_of_a_prefetched_image_downloads_nothing() {
    let docker = Docker::with(|config| config);
    let registry = MockRegistry::start(Pulls::Free).await;
    let digest = docker.runtime().prefetch_image(&format!("{}/app:1", registry.host)).await.unwrap();
    let downloads = registry.downloads();
    for name in ["app:1".to_owned(), format!("app:1@{digest}")] {
        run(&docker, &registry, &name).await.unwrap();
    }
    assert_eq!(registry.downloads(), downloads);

    let private = format!("{}/secret/app:1", registry.host);
    docker.runtime().prefetch_image(&private).await.unwrap_err();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_mirror_and_then_the_providers_login_serve_public_images_only() {
    for pulls_of_mirror in [Pulls::Free, Pulls::Limited] {
        let registry = MockRegistry::start(Pulls::Limited).await;
        let mirror = MockRegistry::start(pulls_of_mirror).await;
        let host = registry.host.clone();
        let login = Credentials { host: host.clone(), username: "provider".into(), password: "token".into() };
        let own = OwnAccess { host, mirror: Some(mirror.host.clone()), login: Some(login) };
        let docker = Docker::with(|config| DockerConfig { own_registries: vec![own], ..config });

        run(&docker, &registry, "app:1").await.unwrap();
        assert_eq!(registry.downloads() == 0, pulls_of_mirror == Pulls::Free);
        let downloads = registry.downloads() + mirror.downloads();
        run(&docker, &registry, "app:1").await.unwrap();
        for refused in [run(&docker, &registry, "secret:1").await, run(&docker, &mirror, "other:1").await] {
            assert_matches!(refused, Err(RuntimeError::ImageUnavailable { .. }));
        }
        assert_eq!(registry.downloads() + mirror.downloads(), downloads);

        let id = output("docker", &["images", "-q", &format!("{}/app:1", registry.host)]);
        output("docker", &["rmi", "-f", id.trim()]);
    }
}

mod smoke {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn a_limit_is_not_the_tenants_fault_and_its_wait_is_obeyed() {
        let docker = Docker::new();
        let registry = MockRegistry::start(Pulls::Limited).await;
        let mut downloads = Vec::new();
        for _ in 0..2 {
            let error = run(&docker, &registry, "app:1").await.unwrap_err();
            assert_matches!(error, RuntimeError::RegistryUnavailable { retry_after: Some(_), .. });
            downloads.push(registry.downloads());
        }
        assert_eq!(downloads[0], downloads[1]);
    }
}
