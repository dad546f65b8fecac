//! An own domain, with a certificate from files or from Pebble, the test server of Let's Encrypt.

use std::fs;
use std::net::{SocketAddr, TcpListener};
use std::path::Path;
use std::process::Stdio;

use http::Request;
use http_body_util::BodyExt as _;
use hyper::client::conn::http2;
use hyper_util::rt::{TokioExecutor, TokioIo};
use iono_gateway::{Access, AuthoritySettings, CertificateSource, Gateway, GatewayConfig, Https, KeyHash};
use iono_tasks::Backoff;
use reqwest::{Certificate, Client, redirect};
use tokio::net::TcpStream;
use tokio::process::{Child, Command};

use crate::service::{ANY_PORT, Service, TEST_TIMEOUT, answer_of, until};

const DOMAIN: &str = "chat.example.com";

fn config_with(certificate: CertificateSource) -> GatewayConfig {
    GatewayConfig {
        https: Some(Https { listen: ANY_PORT, domain: DOMAIN.to_owned(), certificate }),
        access: Access::Keys(vec![KeyHash::of("key")]),
        ..GatewayConfig::default()
    }
}

/// Writes `chain.pem` and `key.pem`, and returns the former's text.
fn write_certificate(folder: &Path, name: &str, last_year: i32) -> String {
    let key = rcgen::KeyPair::generate().unwrap();
    let mut params = rcgen::CertificateParams::new([name.to_owned()]).unwrap();
    params.not_after = rcgen::date_time_ymd(last_year, 1, 1);
    let chain = params.self_signed(&key).unwrap().pem();
    fs::write(folder.join("chain.pem"), &chain).unwrap();
    fs::write(folder.join("key.pem"), key.serialize_pem()).unwrap();
    chain
}

fn files_in(folder: &Path) -> CertificateSource {
    CertificateSource::Files { chain: folder.join("chain.pem"), key: folder.join("key.pem") }
}

/// A client that finds the domain on this machine.
fn client_trusting(root: &str) -> Client {
    let client = Client::builder().no_proxy().resolve(DOMAIN, ANY_PORT).redirect(redirect::Policy::none());
    client
        .tls_certs_only([Certificate::from_pem(root.as_bytes()).unwrap()])
        .timeout(TEST_TIMEOUT)
        .build()
        .unwrap()
}

async fn visit(service: &Service, root: &str) {
    let url = format!("https://{DOMAIN}:{}/", service.gateway.https_address().unwrap().port());
    assert_eq!(answer_of(client_trusting(root).get(url).bearer_auth("key")).await, (200, "0".to_owned()));
}

#[tokio::test]
async fn a_certificate_from_files_is_served_and_replaced() {
    let folder = tempfile::tempdir().unwrap();
    let first = write_certificate(folder.path(), DOMAIN, 2100);
    let service = Service::start_with(config_with(files_in(folder.path())), 1).await;
    visit(&service, &first).await;
    assert_eq!(service.backends[0].visits()[0]["x-forwarded-proto"], "https");

    let plain = format!("http://{DOMAIN}:{}/a?b", service.gateway.http_address().unwrap().port());
    let redirected = client_trusting(&first).post(plain).send().await.unwrap();
    let secure = format!("https://{DOMAIN}:{}/a?b", service.gateway.https_address().unwrap().port());
    assert_eq!(redirected.status(), 308);
    assert_eq!(redirected.headers()["location"], secure);

    let status = || service.gateway.certificate().unwrap();
    let before = status();
    fs::write(folder.path().join("key.pem"), "damaged").unwrap();
    until("a reported problem", || status().problem.is_some()).await;
    visit(&service, &first).await;

    let second = write_certificate(folder.path(), DOMAIN, 2101);
    until("the new certificate", || status().not_after > before.not_after).await;
    assert_eq!(status().problem, None);
    visit(&service, &second).await;
}

#[tokio::test]
async fn http_2_reaches_a_replica_with_its_host() {
    let service = Service::start(1).await;
    let stream = TcpStream::connect(service.gateway.http_address().unwrap()).await.unwrap();
    let (mut sender, connection) =
        http2::handshake(TokioExecutor::new(), TokioIo::new(stream)).await.unwrap();
    tokio::spawn(connection);
    let request = Request::post(format!("http://{DOMAIN}/")).body(" sent".to_owned()).unwrap();
    let response = sender.send_request(request).await.unwrap();
    assert_eq!(response.collect().await.unwrap().to_bytes(), "0 sent");
    assert_eq!(service.backends[0].visits()[0]["host"], DOMAIN);
}

#[tokio::test]
async fn settings_that_cannot_work_are_refused() {
    let folder = tempfile::tempdir().unwrap();
    let assert_refused = |config: GatewayConfig, expected: &str| {
        let error = Gateway::start(config).err().unwrap().to_string();
        assert!(error.contains(expected), "{error}");
    };
    assert_refused(GatewayConfig::default(), "no address to listen on");
    let taken = TcpListener::bind(ANY_PORT).unwrap();
    assert_refused(GatewayConfig { http: taken.local_addr().ok(), ..Default::default() }, "cannot listen on");

    let from_files = config_with(files_in(folder.path()));
    assert_refused(from_files.clone(), "chain.pem cannot be read");
    write_certificate(folder.path(), "other.example.com", 2100);
    assert_refused(from_files.clone(), "is not valid for chat.example.com");
    write_certificate(folder.path(), DOMAIN, 2001);
    assert_refused(from_files, "has expired");

    let authority =
        AuthoritySettings { directory: "https://127.0.0.1:1/dir".to_owned(), ..Default::default() };
    let mut by_acme = config_with(CertificateSource::Acme { authority, data_dir: folder.path().to_owned() });
    assert_refused(by_acme.clone(), "listen on port 80 too");
    by_acme.https.as_mut().unwrap().domain = "../account.json".to_owned();
    assert_refused(by_acme, "is no domain");
}

/// The port stays bound until the test ends, so no other test gets it. A server with `SO_REUSEADDR` can still listen on it.
fn free_address() -> SocketAddr {
    let socket = tokio::net::TcpSocket::new_v4().unwrap();
    socket.set_reuseaddr(true).unwrap();
    socket.bind(ANY_PORT).unwrap();
    let address = socket.local_addr().unwrap();
    std::mem::forget(socket);
    address
}

/// A certificate authority with a DNS server in which every name has this machine's address.
struct Pebble {
    settings: AuthoritySettings,
    /// The root of the certificates that it issues.
    root: String,
    processes: Vec<Child>,
}

impl Pebble {
    /// It sends its challenges to `http_port`.
    async fn start(folder: &Path, http_port: u16) -> Self {
        let [acme, admin, dns, dns_admin] = [(); 4].map(|()| free_address().to_string());
        let own_certificate = write_certificate(folder, "127.0.0.1", 2100);
        let config = serde_json::json!({ "pebble": {
            "listenAddress": acme, "managementListenAddress": admin, "certificate": "chain.pem", "privateKey": "key.pem",
            "httpPort": http_port, "tlsPort": 1,
        }});
        fs::write(folder.join("pebble.json"), config.to_string()).unwrap();
        let launch = |program: &str, arguments: &[&str]| {
            let mut command = Command::new(program);
            command.args(arguments).current_dir(folder).stdout(Stdio::null()).kill_on_drop(true);
            command.env("PEBBLE_VA_NOSLEEP", "1").env("PEBBLE_WFE_NONCEREJECT", "0").spawn().unwrap()
        };
        let only_dns = [
            "-dns01",
            &dns,
            "-management",
            &dns_admin,
            "-http01=",
            "-https01=",
            "-tlsalpn01=",
            "-defaultIPv6=",
        ];
        let processes = vec![
            launch("pebble-challtestsrv", &only_dns),
            launch("pebble", &["-config", "pebble.json", "-dnsserver", &dns]),
        ];

        let client = client_trusting(&own_certificate);
        let patiently = Backoff::constant(TEST_TIMEOUT / 1_000).attempts(1_000);
        let fetch = async |url: String| {
            patiently.retry(|| client.get(&url).send(), |_| true).await.unwrap().text().await.unwrap()
        };
        let directory = format!("https://{acme}/dir");
        fetch(format!("http://{dns_admin}/")).await;
        fetch(directory.clone()).await;
        let root = fetch(format!("https://{admin}/roots/0")).await;
        let settings =
            AuthoritySettings { directory, contact: None, root_certificate: Some(folder.join("chain.pem")) };
        Self { settings, root, processes }
    }
}

#[tokio::test]
async fn a_certificate_is_ordered_by_acme_and_survives_a_restart() {
    let folder = tempfile::tempdir().unwrap();
    let http = free_address();
    let Pebble { settings, root, processes } = Pebble::start(folder.path(), http.port()).await;
    let config_in = |name: &str| {
        config_with(CertificateSource::Acme {
            authority: settings.clone(),
            data_dir: folder.path().join(name),
        })
    };

    // The authority's challenge does not reach a gateway on another port.
    let unreachable = Service::start_with(config_in("unreachable"), 0).await;
    until("a failed order", || unreachable.gateway.certificate().unwrap().problem.is_some()).await;
    let problem = unreachable.gateway.certificate().unwrap().problem.unwrap();
    assert!(problem.contains("acme-challenge") && problem.contains("port 80"), "{problem}");

    let service = Service::start_with(GatewayConfig { http: Some(http), ..config_in("data") }, 1).await;
    until("an order", || service.gateway.certificate().unwrap() != Default::default()).await;
    assert_eq!(service.gateway.certificate().unwrap().problem, None);
    visit(&service, &root).await;

    drop(service);
    drop(processes);
    let restarted = Service::start_with(config_in("data"), 1).await;
    visit(&restarted, &root).await;
    assert_eq!(restarted.gateway.certificate().unwrap().problem, None);
}
