//! The choice of images, against registries that give the same answer to every request.

use std::assert_matches;
use std::sync::Arc;

use iono_image_registry::OwnAccess;
use iono_primitives::LeaseId;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use super::*;
use crate::names::service_label;
use crate::test_pods::waiting;

const DIGEST: &str = "sha256:aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa";

/// Starts a registry that answers with this status, and returns its host.
async fn registry(status: u16) -> String {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let host = listener.local_addr().unwrap().to_string();
    let headers = format!("docker-content-digest: {DIGEST}\r\nretry-after: 600\r\nconnection: close");
    let answer = format!("HTTP/1.1 {status} X\r\n{headers}\r\ncontent-length: 0\r\n\r\n");
    tokio::spawn(async move {
        while let Ok((mut stream, _)) = listener.accept().await {
            let _ = stream.read(&mut [0; 8_192]).await;
            let _ = stream.write_all(answer.as_bytes()).await;
        }
    });
    host
}

fn login(host: &str) -> Credentials {
    Credentials { host: host.to_owned(), username: "name".into(), password: "word".into() }
}

fn registries(host: &str, mirror: &str) -> Registries {
    let own = OwnAccess { host: host.to_owned(), mirror: Some(mirror.to_owned()), login: Some(login(host)) };
    Registries::new(BTreeSet::from([host.to_owned()]), vec![own])
}

fn workload(service: &Service) -> Workload {
    Workload { lease: LeaseId(1), manifest_hash: String::new(), services: vec![service.clone()] }
}

async fn first_choice(registries: &Registries, service: &Service) -> Result<ExistingState, RuntimeError> {
    first_choice_sharing(registries, &[], service).await
}

async fn first_choice_sharing(
    registries: &Registries,
    patterns: &[&str],
    service: &Service,
) -> Result<ExistingState, RuntimeError> {
    let shared_images = patterns.iter().map(|pattern| (*pattern).to_owned()).collect();
    let mut existing = ExistingState::default();
    choose_all(registries, &shared_images, &workload(service), &ClusterSnapshot::default(), &mut existing)
        .await?;
    Ok(existing)
}

#[tokio::test]
async fn shared_images_that_are_never_pulled_are_not_looked_up() {
    let mut service = Service::new("app", format!("{}/app", registry(200).await));
    assert!(first_choice(&Registries::default(), &service).await.is_err(), "it is on a private network");
    service.pull = PullPolicy::Never;
    let chosen = first_choice_sharing(&Registries::default(), &[service.image.as_str()], &service).await;
    assert_eq!(chosen, Ok(ExistingState::default()));
}

#[tokio::test]
async fn a_tag_that_is_not_shared_runs_only_as_the_digest_that_its_registry_confirms() {
    for status in [200, 400, 401, 404, 429] {
        let host = registry(status).await;
        let registries = Registries::new(BTreeSet::from([host.clone()]), Vec::new());
        let other_tag = format!("{host}/app:1");
        let other_folder = format!("{host}/shared/*");
        for pull in [PullPolicy::Never, PullPolicy::IfNotPresent, PullPolicy::Always] {
            let service = Service { pull, ..Service::new("app", format!("{host}/app:12")) };
            let chosen =
                first_choice_sharing(&registries, &[other_tag.as_str(), other_folder.as_str()], &service)
                    .await;
            let image = chosen.ok().map(|existing| existing.images["app"].clone());
            let expected = (status == 200).then(|| format!("{host}/app:12@{DIGEST}"));
            assert_eq!(image, expected, "{status} with {pull:?}");
        }
    }
}

#[tokio::test]
async fn only_a_shared_tag_without_a_login_needs_no_word_of_the_registry() {
    let host = registry(400).await;
    let registries = Registries::new(BTreeSet::from([host.clone()]), Vec::new());
    let by_tag = Service::new("app", format!("{host}/app:1"));
    let by_digest = Service::new("app", format!("{host}/app@{DIGEST}"));
    first_choice_sharing(&registries, &["*"], &by_tag).await.unwrap();
    for service in [
        Service { credentials: Some(login(&host)), ..by_tag },
        Service { pull: PullPolicy::Never, ..by_digest.clone() },
        by_digest,
    ] {
        let chosen = first_choice_sharing(&registries, &["*"], &service).await;
        assert_matches!(chosen, Err(RuntimeError::RegistryUnavailable { .. }), "{service:?}: {chosen:?}");
    }
    let by_id = Service { pull: PullPolicy::Never, ..Service::new("app", "sha256:aa") };
    assert_matches!(first_choice(&registries, &by_id).await, Err(RuntimeError::ImageUnavailable { .. }));
}

#[tokio::test]
async fn a_public_image_comes_from_the_mirror_until_that_fails() {
    let host = registry(200).await;
    let mirror = registry(200).await;
    let service = Service::new("app", format!("{host}/app:1"));
    let mut existing = first_choice(&registries(&host, &mirror), &service).await.unwrap();
    assert_eq!(existing.images["app"], format!("{mirror}/app@{DIGEST}"));
    assert!(existing.own_logins.is_empty());

    // The mirror goes on answering the provider, but no node can pull from it.
    let broken = registries(&host, &mirror);
    let error = explain_failed_pull(&broken, &service, &existing, "not found".to_owned()).await;
    assert_matches!(error, RuntimeError::RegistryUnavailable { .. });
    let mut pod = waiting("ImagePullBackOff", "");
    pod.metadata.labels = Some(service_label("app"));
    let failing = ClusterSnapshot { pods: vec![Arc::new(pod)], ..ClusterSnapshot::default() };
    choose_all(&broken, &BTreeSet::new(), &workload(&service), &failing, &mut existing).await.unwrap();
    assert_eq!(existing.images["app"], format!("{host}/app@{DIGEST}"));
    assert_eq!(existing.own_logins["app"], login(&host));
}

#[tokio::test]
async fn a_private_image_gets_neither_mirror_nor_login_of_the_provider() {
    let host = registry(200).await;
    let service = Service { credentials: Some(login(&host)), ..Service::new("app", format!("{host}/app:1")) };
    let existing = first_choice(&registries(&host, &registry(200).await), &service).await.unwrap();
    assert_eq!(existing.images["app"], format!("{host}/app:1@{DIGEST}"));
    assert!(existing.own_logins.is_empty());
}

#[tokio::test]
async fn a_registrys_limit_is_not_the_tenants_fault() {
    for (status, is_outage) in [(429, true), (404, false)] {
        let host = registry(status).await;
        let registries = Registries::new(BTreeSet::from([host.clone()]), Vec::new());
        let service = Service::new("app", format!("{host}/app:1"));
        let message = "Back-off pulling image".to_owned();
        let of_node = explain_failed_pull(&registries, &service, &ExistingState::default(), message).await;
        let of_next_apply = first_choice(&registries, &service).await.unwrap_err();
        for error in [of_node, of_next_apply] {
            assert_eq!(matches!(error, RuntimeError::RegistryUnavailable { .. }), is_outage, "{error}");
        }
    }
}
