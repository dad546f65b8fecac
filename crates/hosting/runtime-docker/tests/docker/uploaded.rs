//! Images that tenants upload.

use iono_primitives::{LeaseId, WalletId};
use iono_runtime::api::NoEndpointUpdater;
use iono_runtime::conformance::support::{PORT, eventually, get, replicas};
use iono_runtime::conformance::uploads::{base_layer, digest, layer, web_config};
use iono_runtime::conformance::{Harness, with_lease};
use iono_runtime::{Port, Protocol, PullPolicy, Runtime, RuntimeError, Service};
use iono_runtime_docker::{DockerConfig, DockerRuntime};

use crate::common::{self, Docker, output, workload};

const ALICE: WalletId = WalletId(1);
const BOB: WalletId = WalletId(2);

async fn upload(runtime: &dyn Runtime, wallet: WalletId, blobs: &[&[u8]]) {
    let store = runtime.blobs().await.unwrap();
    for blob in blobs {
        let mut writer = store.writer(wallet, digest(blob), blob.len() as u64, 0).await.unwrap();
        writer.write(blob.to_vec().into()).await.unwrap();
        writer.finish().unwrap();
    }
}

async fn start(
    runtime: &dyn Runtime,
    lease: LeaseId,
    wallet: WalletId,
    image: &str,
) -> Result<(), RuntimeError> {
    let mut service = Service::new("web", image);
    service.wallet = Some(wallet);
    service.pull = PullPolicy::Never;
    service.ports = vec![Port::new(PORT, Protocol::Tcp)];
    runtime.apply(&workload(lease, "1", service), &NoEndpointUpdater).await
}

#[track_caller]
fn assert_unavailable(result: Result<(), RuntimeError>, words: &str) {
    let is_expected =
        matches!(&result, Err(RuntimeError::ImageUnavailable { reason, .. }) if reason.contains(words));
    assert!(is_expected, "expected `{words}`: {result:?}");
}

fn inspect(object: &str, field: &str) -> String {
    output("docker", &["inspect", "--format", &format!("{{{{{field}}}}}"), object]).trim().to_owned()
}

mod smoke {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn an_uploaded_image_runs_only_for_the_wallet_that_sent_all_of_it() {
        let docker = Docker::new();
        let runtime = &*docker.runtime();
        let base = base_layer();
        let page = layer("www/index.html", b"private");
        let empty = [0; 1_024];
        let config = web_config(&[&base, &empty, &page, &empty]);
        let name = digest(&config).image_name();

        upload(runtime, ALICE, &[&base, &empty, &page, &config]).await;
        let of_alice = with_lease(&docker, async |lease| {
            start(runtime, lease, ALICE, &name).await.unwrap();
            let replica = replicas(runtime, lease, "web").await.remove(0);
            assert_eq!(replica.image_digest, digest(&config).to_string());
            assert_eq!(get((replica.address.unwrap(), PORT).into(), "web").await.unwrap().1, "private");

            // The image outlives its blobs.
            runtime.blobs().await.unwrap().discard(ALICE, digest(&base));
            start(runtime, lease, ALICE, &name).await.unwrap();
            assert_eq!(replicas(runtime, lease, "web").await[0].id, replica.id);
            inspect(&replica.id, ".Image")
        })
        .await;

        let of_bob = with_lease(&docker, async |lease| {
            assert_unavailable(start(runtime, lease, BOB, &name).await, "lacks bytes");
            let tag = inspect(&of_alice, "index .RepoTags 0");
            for engines_name in [of_alice.as_str(), &of_alice[7..19], tag.as_str()] {
                assert_eq!(inspect(engines_name, ".Id"), of_alice);
                assert_unavailable(start(runtime, lease, BOB, engines_name).await, "not on the node");
            }
            upload(runtime, BOB, &[&base, &empty, &config]).await;
            assert_unavailable(start(runtime, lease, BOB, &name).await, &digest(&page).to_string());
            upload(runtime, BOB, &[&page]).await;
            start(runtime, lease, BOB, &name).await.unwrap();
            inspect(&common::containers(lease)[0], ".Image")
        })
        .await;

        // The engine knows the layer by no digest that Bob could put into an image of his own registry.
        let engines_digest = inspect(&of_alice, "index .RootFS.Layers 2");
        assert_ne!(engines_digest, digest(&page).to_string());
        assert_ne!(engines_digest, inspect(&of_bob, "index .RootFS.Layers 2"));

        // Unused images are evicted, even if a kill has kept them from being recorded.
        output("find", &[docker.dir.path().join("images").to_str().unwrap(), "-type", "f", "-delete"]);
        let _restarted =
            DockerRuntime::new(DockerConfig { image_space: Some(0), ..common::config(docker.dir.path()) });
        let is_gone = |image: &str| inspect(image, ".Id").is_empty();
        eventually("the images go", async || (is_gone(&of_alice) && is_gone(&of_bob)).then_some(())).await;
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn an_uploaded_image_that_is_too_large_or_broken_is_the_tenants_fault() {
        let docker = Docker::with(|config| DockerConfig { image_space: Some(1 << 20), ..config });
        let runtime = &*docker.runtime();
        let many_folders = layer(&format!("{}file", "a/".repeat(300)), b"");
        for (layer, words) in [
            (many_folders, "larger than the 1 MiB"),
            (vec![0x1f; 1_024], "not an uncompressed tar archive"),
            (b"half a header".to_vec(), "the engine does not load it"),
        ] {
            let config = web_config(&[&layer]);
            upload(runtime, ALICE, &[&layer, &config]).await;
            let name = digest(&config).image_name();
            assert_unavailable(
                with_lease(&docker, async |lease| start(runtime, lease, ALICE, &name).await).await,
                words,
            );
        }
    }
}
