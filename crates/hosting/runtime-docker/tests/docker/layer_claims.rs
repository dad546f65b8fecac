//! Layers that the engine has pulled with one tenant's login, in the images of others.

use iono_primitives::WalletId;
use iono_runtime::api::NoEndpointUpdater;
use iono_runtime::conformance::{Harness as _, with_lease};
use iono_runtime::{Credentials, RuntimeError, Service};

use crate::common::{Docker, output, workload};
use crate::mock_registry::{MockRegistry, Pulls};

const ALICE: WalletId = WalletId(1);
const BOB: WalletId = WalletId(2);

fn without_login(wallet: WalletId, registry: &MockRegistry, name: &str) -> Service {
    let mut service = Service::new("app", format!("{}/{name}", registry.host));
    service.command = ["/sleep", "1000"].map(str::to_owned).to_vec();
    service.wallet = Some(wallet);
    service
}

fn with_login(wallet: WalletId, registry: &MockRegistry) -> Service {
    let mut service = without_login(wallet, registry, "secret:1");
    let host = registry.host.clone();
    service.credentials = Some(Credentials { host, username: "tenant".into(), password: "token".into() });
    service
}

async fn run(docker: &Docker, service: &Service) -> Result<(), RuntimeError> {
    with_lease(docker, async |lease| {
        docker.runtime().apply(&workload(lease, "1", service.clone()), &NoEndpointUpdater).await
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
async fn a_claim_does_not_touch_a_public_image_that_is_here_already() {
    let docker = Docker::new();
    let whole = MockRegistry::start(Pulls::Free).await;
    let hollow = MockRegistry::start(Pulls::WithoutLayer).await;
    let public = without_login(ALICE, &whole, "app:1");
    run(&docker, &public).await.unwrap();
    let downloads = whole.downloads();
    run(&docker, &with_login(BOB, &hollow)).await.unwrap();
    run(&docker, &public).await.unwrap();
    assert_eq!(whole.downloads(), downloads);
    let id = output("docker", &["images", "-q", &public.image]);
    output("docker", &["rmi", "-f", id.trim()]);
}

mod smoke {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn a_layer_of_anothers_login_runs_only_if_the_own_registry_delivers_it() {
        let docker = Docker::new();
        let whole = MockRegistry::start(Pulls::Free).await;
        let hollow = MockRegistry::start(Pulls::WithoutLayer).await;
        let of_alice = with_login(ALICE, &whole);
        run(&docker, &of_alice).await.unwrap();

        for service in [
            with_login(BOB, &hollow),
            without_login(BOB, &hollow, "app:1"),
            // By now the engine has the image under a name that needs no login.
            without_login(BOB, &hollow, "app:1"),
            without_login(BOB, &whole, "secret:1"),
        ] {
            let refused = run(&docker, &service).await;
            let is_refused = matches!(&refused, Err(RuntimeError::ImageUnavailable { reason, .. }) if reason.contains("not deliver"));
            assert!(is_refused, "{}: {refused:?}", service.image);
        }

        for service in [&of_alice, &with_login(BOB, &whole), &without_login(BOB, &whole, "app:1")] {
            run(&docker, service).await.unwrap();
            let downloads = whole.downloads();
            run(&docker, service).await.unwrap();
            assert_eq!(whole.downloads(), downloads, "{} is shown only once", service.image);
        }
        let id = output("docker", &["images", "-q", &of_alice.image]);
        output("docker", &["rmi", "-f", id.trim()]);
    }
}
