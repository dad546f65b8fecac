//! Visitors of a lease while its provider's daemon is restarted.

use iono_manifest::{Expose, LeaseManifest, Protocol};
use iono_provider_testkit::{ServiceManager, Visitor, hello};
use iono_testkit::{Devnet, Proxy, docker, eventually, free_port};
use reqwest::{Certificate, Client};
use tokio::net::TcpStream;

use crate::common::{Market, TEST_TIMEOUT};
use crate::https::certify;

const NONCE: &str = "steady";
const RESTARTS: usize = 10;

/// One service behind a host name, and one behind a TCP port.
fn manifest() -> LeaseManifest {
    let mut manifest = hello(NONCE, 1, docker::HELLO);
    let mut raw = manifest.services[0].clone();
    raw.name = "wire".to_owned();
    raw.expose[0] = Expose { protocol: Protocol::Tcp, external: 8_080, ..raw.expose[0].clone() };
    manifest.services.push(raw);
    manifest
}

#[tokio::test(flavor = "multi_thread")]
async fn ten_restarts_refuse_no_connection_and_fail_no_request() {
    let devnet = Devnet::mining().await.unwrap();
    let chain = Proxy::to(devnet.anvil.port()).await.unwrap();
    let mut market = Market::on(devnet, Some(chain.url())).await;
    let https = free_port().unwrap();
    let certificate = certify(&market.dir, "own", "*.apps.localhost");
    market.set = vec![
        format!("listen.https=127.0.0.1:{https}"),
        format!("public.certificate={}/own.crt", market.dir.display()),
        format!("public.certificate_key={}/own.key", market.dir.display()),
    ];
    let mut manager = ServiceManager::new(&market.dir);
    market.wrapper = Some(manager.wrapper());
    let mut daemon = market.start().await;
    let ordered = market.order_manifest(NONCE, manifest()).await;
    market.activate(&ordered).await;
    market.serve(&ordered).await;
    let tenant = market.client().await;
    let ready_port = || async {
        let status = tenant.status(ordered.lease).await.ok()?;
        let service = status.services.iter().find(|service| service.name == "wire" && service.ready == 1)?;
        Some(service.ports.first()?.port)
    };
    let port = eventually("the TCP port", TEST_TIMEOUT, ready_port).await.unwrap();

    let host = format!("web-{}.apps.localhost", ordered.lease);
    let root = Certificate::from_pem(certificate.as_bytes()).unwrap();
    let reusing =
        || Client::builder().resolve(&host, ([127, 0, 0, 1], 0).into()).tls_certs_only([root.clone()]);
    let reconnecting = || reusing().pool_max_idle_per_host(0);
    let visitors = [
        Visitor::start(reconnecting(), format!("http://{host}:{}/", market.http), NONCE),
        Visitor::start(reusing(), format!("http://{host}:{}/", market.http), NONCE),
        Visitor::start(reconnecting(), format!("https://{host}:{https}/"), NONCE),
        Visitor::start(reconnecting(), format!("http://127.0.0.1:{port}/"), NONCE),
    ];
    futures::future::join_all(visitors.iter().map(Visitor::until_served)).await;
    for restart in 1..=RESTARTS {
        if restart == RESTARTS {
            chain.cut();
        }
        assert!(daemon.terminate(TEST_TIMEOUT).await.unwrap().success());
        TcpStream::connect(&market.endpoint).await.expect("the lease API stays open");
        assert_eq!(manager.count(), 4, "HTTP, HTTPS, the lease API and the tenant's port");
        market.wrapper = Some(manager.wrapper());
        daemon = market.launch();
        futures::future::join_all(visitors.iter().map(Visitor::until_served)).await;
    }

    drop(visitors);
    chain.restore();
    market.close_and_wait(ordered.lease).await;
    let is_closed = || async { TcpStream::connect(("127.0.0.1", port)).await.err() };
    eventually("the lease's port to close", TEST_TIMEOUT, is_closed).await.unwrap();
    assert_eq!(manager.count(), 3);
}
