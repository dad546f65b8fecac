//! A lease from deployment to close: URL, log and shell show the manifest's nonce, the bill follows from block
//! times, and nothing is left after the close.

use iono_e2e::cli::{number, replicas_ready, text};
use iono_e2e::market::TEST_TIMEOUT;
use iono_e2e::{Market, bill, hello, http};
use iono_testkit::eventually;

#[tokio::test(flavor = "multi_thread")]
async fn two_cores_serve_fifteen_leases_of_a_tenth() {
    let market = Market::open().await.unwrap();
    let mut urls = Vec::new();
    for nonce in (1..=15).map(|number| format!("small-{number}.")) {
        let changes = [("units: 0.25", "units: 0.1"), ("hello-ionosphere", &nonce)];
        let manifest = iono_e2e::examples::adapt(market.network.dir(), "hello", &nonce, &changes).unwrap();
        let deployed = market.tenant.json(&["deploy", &manifest, "--token", "1"]).await.unwrap();
        urls.push((text(&deployed, "/urls/0").unwrap(), nonce));
    }
    for (url, nonce) in urls {
        assert!(http::answers(&url, &nonce).await, "{url} does not answer with {nonce}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_update_to_two_replicas_fails_no_request() {
    let market = Market::open().await.unwrap();
    let one = hello::manifest(market.network.dir(), "one", 1).unwrap();
    let deployed = market.tenant.json(&["deploy", &one, "--token", "1"]).await.unwrap();
    let (lease, url) = (number(&deployed, "/lease").unwrap(), text(&deployed, "/urls/0").unwrap());
    let old = market.containers(lease).await.unwrap();
    assert_eq!(old.len(), 1);

    let generator = iono_e2e::load_generator::LoadGenerator::start(&url).unwrap();
    let two = hello::manifest(market.network.dir(), "two", 2).unwrap();
    let id = lease.to_string();
    market.tenant.json(&["update", &id, &two]).await.unwrap();
    // The old replica drains while the new ones already serve, so requests go on until it is gone.
    let replaced = || async {
        let now = market.containers(lease).await.ok()?;
        (now.len() == 2 && !now.contains(&old[0])).then_some(())
    };
    eventually("two containers, both new", TEST_TIMEOUT, replaced).await.unwrap();
    let status = market.tenant.json(&["status", &id]).await.unwrap();
    assert_eq!(replicas_ready(&status), 2, "{status:#}");
    let (requests, failures) = generator.stop().await;
    assert!(requests > 20, "only {requests} requests");
    assert!(failures.is_empty(), "of {requests} requests {} failed: {failures:#?}", failures.len());
    assert!(http::answers(&url, "nonce two").await);
    assert_eq!(market.containers(lease).await.unwrap().len(), 2);
    market.close(lease).await.unwrap();
}

/// The engine gives the container less than the lease pays for, which a challenge of the provider would not show.
#[tokio::test(flavor = "multi_thread")]
async fn a_tenant_sees_which_resources_are_missing() {
    let market = Market::open().await.unwrap();
    let sizes = [("size: 64Mi", "size: 192Mi"), ("size: 128Mi", "size: 256Mi")];
    let manifest = iono_e2e::examples::adapt(market.network.dir(), "hello", "checked", &sizes).unwrap();
    let deployed = market.tenant.json(&["deploy", &manifest, "--token", "1"]).await.unwrap();
    let lease = number(&deployed, "/lease").unwrap();
    let id = lease.to_string();

    let check = ["check", &id, "--percent", "90"];
    let proven = market.tenant.json(&check).await.unwrap();
    assert_eq!(proven["proven"], serde_json::json!(["cpu", "memory", "disk"]), "{proven:#}");
    assert_eq!(proven["size"]["coresTenths"], 2, "{proven:#}");
    let list = ["shell", &id, "--no-tty", "--", "/bin/sh", "-c", "ls -A /tmp/*"];
    let listed = market.tenant.output(&list).await.unwrap();
    assert_eq!(String::from_utf8_lossy(&listed.stdout), "", "the program is left in the service");

    let [container] = &market.containers(lease).await.unwrap()[..] else { panic!("not one container") };
    iono_testkit::docker::run(&["update", "--cpus", "0.1", container]).await.unwrap();
    let (code, error) = market.tenant.expect_failure(&check).await.unwrap();
    assert!(code == 12 && error.contains("does not get all that it pays for: cpu"), "{code}: {error}");
    market.close(lease).await.unwrap();
}

/// A tenant on macOS, or on another processor than the lease's, has no runner installed that would work there.
#[tokio::test(flavor = "multi_thread")]
async fn a_tenant_checks_with_runners_from_a_folder() {
    /// The place of the processor's number in a program, as in elf(5).
    const ELF_MACHINE_OFFSET: usize = 18;
    const ELF_MACHINE_ARM64: u8 = 183;

    let market = Market::open().await.unwrap();
    let sizes = [("size: 64Mi", "size: 192Mi"), ("size: 128Mi", "size: 256Mi")];
    let manifest = iono_e2e::examples::adapt(market.network.dir(), "hello", "checked", &sizes).unwrap();
    let deployed = market.tenant.json(&["deploy", &manifest, "--token", "1"]).await.unwrap();
    let lease = number(&deployed, "/lease").unwrap();
    let id = lease.to_string();

    let folder = tempfile::tempdir().unwrap();
    let built = iono_testkit::paths::binary("slark-runner").unwrap();
    let mut files = iono_files::shared_libraries(&built).unwrap();
    files.push(built);
    for file in files {
        std::fs::copy(&file, folder.path().join(file.file_name().unwrap())).unwrap();
    }
    let check = ["check", &id, "--percent", "90", "--runners", folder.path().to_str().unwrap()];
    let proven = market.tenant.json(&check).await.unwrap();
    assert_eq!(proven["proven"], serde_json::json!(["cpu", "memory", "disk"]), "{proven:#}");

    let runner = folder.path().join("slark-runner");
    let mut program = std::fs::read(&runner).unwrap();
    program[ELF_MACHINE_OFFSET] = ELF_MACHINE_ARM64;
    std::fs::write(&runner, program).unwrap();
    let (_, error) = market.tenant.expect_failure(&check).await.unwrap();
    assert!(error.contains("the lease runs on amd64") && error.contains("is built for arm64"), "{error}");
    market.close(lease).await.unwrap();
}

mod smoke {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn a_lease_serves_its_nonce_bills_exactly_and_is_removed() {
        let market = Market::open().await.unwrap();
        let nonce = format!("n{}", std::process::id());
        let (lease, url) = market.deploy(&nonce).await.unwrap();
        let id = lease.to_string();

        // URL, log and shell return the nonce, which the requests do not contain.
        let mut log = market.tenant.stream(&["logs", &id, "-f"]).unwrap();
        let (status, body) = http::curl(&url).await.unwrap();
        assert_eq!(status, 200);
        assert!(body.contains(&format!("nonce {nonce}")), "{body}");
        log.line_with(&format!("GET /, nonce {nonce}"), TEST_TIMEOUT).await.unwrap();
        let tail = market.tenant.output(&["logs", &id, "--tail", "20"]).await.unwrap();
        let tail = String::from_utf8_lossy(&tail.stdout).into_owned();
        assert!(tail.contains(&format!("GET /, nonce {nonce}")), "{tail}");
        let command = ["shell", &id, "--no-tty", "--", "/bin/sh", "-c", "echo $NONCE; exit 7"];
        let shell = market.tenant.output(&command).await.unwrap();
        assert_eq!(String::from_utf8_lossy(&shell.stdout).trim(), nonce);
        assert_eq!(shell.status.code(), Some(7));

        // Closes the lease after two thousand seconds, which removes its containers.
        market.network.anvil.advance(2_000).await.unwrap();
        market.close(lease).await.unwrap();
        assert!(!http::answers(&url, "").await, "the URL still answers");
        bill::settle_and_check(&market, lease).await.unwrap();
    }
}
