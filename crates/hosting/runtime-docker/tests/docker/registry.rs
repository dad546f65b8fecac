//! Images from a real registry that requires a login: who may use them, which digest is pinned, and which are
//! kept.

use std::assert_matches;
use std::collections::BTreeSet;

use iono_runtime::api::NoEndpointUpdater;
use iono_runtime::conformance::image::build as build_image;
use iono_runtime::conformance::support::eventually;
use iono_runtime::conformance::{Harness, with_lease};
use iono_runtime::{Credentials, PullPolicy, RuntimeError, Secret, Service};
use iono_runtime_docker::DockerConfig;
use iono_testkit::registry::{PASSWORD, Registry, USER};

use crate::common::{Docker, IMAGE, containers, output, workload};

/// Builds an image that differs by its label, pushes it, and removes it from this engine.
async fn push(registry: &Registry, name: &str, generation: u32) -> String {
    let local = format!("iono-test/pushed-{}:{generation}", std::process::id());
    build_image(&local, &[&format!("LABEL generation={generation}")]);
    let image = registry.push(&local, name).await.unwrap();
    output("docker", &["rmi", &local]);
    image
}

fn service(image: &str, password: &str, pull: PullPolicy) -> Service {
    let mut service = Service::new("app", image);
    service.command = ["/bin/sleep", "1000"].map(str::to_owned).to_vec();
    service.pull = pull;
    service.credentials = Some(Credentials {
        host: image.split('/').next().unwrap().to_owned(),
        username: Secret::from(USER),
        password: Secret::from(password),
    });
    service
}

fn forget(images: &[&str]) {
    for image in images {
        for id in output("docker", &["images", "-q", image.trim_end_matches(":1")]).lines() {
            output("docker", &["rmi", "-f", id]);
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_local_image_runs_only_with_access_to_its_registry() {
    let docker = Docker::new();
    let registry = Registry::start().await.unwrap();
    let image = push(&registry, "private/secret:1", 3).await;
    with_lease(&docker, async |lease| {
        let runtime = docker.runtime();
        let mine = workload(lease, "1", service(&image, PASSWORD, PullPolicy::IfNotPresent));
        runtime.apply(&mine, &NoEndpointUpdater).await.unwrap();
        assert!(!output("docker", &["images", "-q", &image]).is_empty(), "it is on the node now");
        let refuses = async |why: &str, is_down: bool| {
            for pull in [PullPolicy::IfNotPresent, PullPolicy::Never, PullPolicy::Always] {
                let refused = with_lease(&docker, async |other| {
                    let mut stranger = service(&image, "", pull);
                    stranger.credentials = None;
                    runtime.apply(&workload(other, "1", stranger), &NoEndpointUpdater).await.unwrap_err()
                });
                let refused = refused.await;
                if is_down && pull != PullPolicy::Never {
                    assert_matches!(refused, RuntimeError::RegistryUnavailable { .. });
                } else {
                    assert_matches!(refused, RuntimeError::ImageUnavailable { .. });
                }
                assert!(refused.to_string().contains(why), "{refused}");
            }
        };
        refuses("authentication required", false).await;
        drop(registry);
        refuses("", true).await;
        // A lease that runs it already needs no registry.
        output("docker", &["stop", "-t", "0", &containers(lease)[0]]);
        runtime.apply(&mine, &NoEndpointUpdater).await.unwrap();
    })
    .await;
    forget(&[&image]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_private_registry_needs_the_owners_permission() {
    let docker = Docker::with(|config| DockerConfig { private_registries: BTreeSet::new(), ..config });
    let registry = Registry::start().await.unwrap();
    let image = push(&registry, "private/inside:1", 4).await;
    with_lease(&docker, async |lease| {
        let desired = workload(lease, "1", service(&image, PASSWORD, PullPolicy::IfNotPresent));
        let refused = docker.runtime().apply(&desired, &NoEndpointUpdater).await.unwrap_err().to_string();
        assert!(refused.contains("`private_registries`"), "{refused}");
        assert!(output("docker", &["images", "-q", &image]).is_empty());
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn images_take_no_more_than_their_space() {
    let registry = Registry::start().await.unwrap();
    let mut images = Vec::new();
    for (number, name) in ["one:1", "two:1", "three:1"].into_iter().enumerate() {
        images.push(push(&registry, name, 10 + u32::try_from(number).unwrap()).await);
    }
    let size: u64 = output("docker", &["image", "inspect", "-f", "{{.Size}}", IMAGE]).trim().parse().unwrap();
    let with_space = |space| Docker::with(|config| DockerConfig { image_space: Some(space), ..config });
    let is_here = |image: &str| !output("docker", &["images", "-q", image]).is_empty();
    let run = async |docker: &Docker, lease, image: &str| {
        let desired = workload(lease, "1", service(image, PASSWORD, PullPolicy::IfNotPresent));
        docker.runtime().apply(&desired, &NoEndpointUpdater).await
    };

    let small = with_space(size / 2);
    let refused = with_lease(&small, async |lease| run(&small, lease, &images[0]).await.unwrap_err()).await;
    assert!(refused.to_string().contains("larger than"), "{refused}");
    assert!(!is_here(&images[0]));

    let docker = with_space(size * 5 / 2);
    with_lease(&docker, async |lease| {
        run(&docker, lease, &images[0]).await.unwrap();
        with_lease(&docker, async |second| run(&docker, second, &images[1]).await.unwrap()).await;
        assert!(is_here(&images[1]), "there is space for two");
        with_lease(&docker, async |third| {
            run(&docker, third, &images[2]).await.unwrap();
            eventually("the unused image to go", async || (!is_here(&images[1])).then_some(())).await;
            assert!(is_here(&images[0]) && is_here(&images[2]) && is_here(IMAGE));
        })
        .await;
    })
    .await;
    forget(&[&images[0], &images[2]]);
}

mod smoke {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn pulls_with_credentials_and_pins_the_digest() {
        let docker = Docker::new();
        let registry = Registry::start().await.unwrap();
        let image = push(&registry, "private/app:1", 1).await;
        with_lease(&docker, async |lease| {
            let runtime = docker.runtime();
            let apply = async |hash: &str, password: &str, pull| {
                runtime
                    .apply(&workload(lease, hash, service(&image, password, pull)), &NoEndpointUpdater)
                    .await
            };
            let digest = async || {
                let all = runtime.observe().await.unwrap();
                all.into_iter().find(|seen| seen.lease == lease).unwrap().services[0].replicas[0]
                    .image_digest
                    .clone()
            };
            let refused = apply("1", "wrong", PullPolicy::IfNotPresent).await;
            assert_matches!(refused, Err(RuntimeError::ImageUnavailable { .. }));
            apply("1", PASSWORD, PullPolicy::Always).await.unwrap();
            let first = digest().await;
            assert!(first.starts_with("sha256:"));
            let id = output("docker", &["inspect", "-f", "{{.Image}}", &containers(lease)[0]]);
            assert_ne!(first, id.trim(), "the registry's digest is no image id");
            // The tag moves: the lease keeps its digest until a new manifest always pulls.
            push(&registry, "private/app:1", 2).await;
            apply("1", PASSWORD, PullPolicy::Always).await.unwrap();
            assert_eq!(digest().await, first);
            apply("2", PASSWORD, PullPolicy::IfNotPresent).await.unwrap();
            assert_eq!(digest().await, first);
            apply("3", PASSWORD, PullPolicy::Always).await.unwrap();
            assert_ne!(digest().await, first);
            // The engine's listings show no password.
            assert!(!docker.leftovers(lease).await.join("\n").contains(PASSWORD));
        })
        .await;
        forget(&[&image]);
    }
}
