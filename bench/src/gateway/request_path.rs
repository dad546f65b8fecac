//! The whole way of a request to a service: by TLS to its gateway, by TLS to the provider, and from there to nginx in a
//! container. The baseline is HAProxy in front of nginx, with TLS on both hops. So it has one hop and one process less.

use std::fs;
use std::path::Path;

use anyhow::{Context as _, Result};
use iono_e2e::Network;
use iono_e2e::cli::number;
use iono_e2e::services::{ServiceNetwork, TestService};
use iono_e2e::workload::local;
use iono_testkit::{docker, free_port};

use super::DOMAIN;
use super::proxies::{Credentials, start_haproxy};
use super::rates::{Contest, Way, answering_location};
use crate::figure::Figure;
use crate::nginx::Nginx;

const MIN_RATIO: f64 = 0.8;
const IMAGE: &str = "ionosphere/bench-nginx:1";
const DOCKERFILE: &str = r#"FROM scratch
COPY root nginx.conf /
USER 65534:65534
ENTRYPOINT ["/usr/sbin/nginx", "-e", "stderr", "-c", "/nginx.conf"]
"#;
/// Both sides run this machine's nginx.
const COPY_NGINX: &str = "mkdir root && \
    cp --parents --dereference -t root /usr/sbin/nginx $(ldd /usr/sbin/nginx | grep -o '/[^ ]*')";

pub(crate) async fn measure() -> Result<Vec<Figure>> {
    build_image().await?;
    let net = ServiceNetwork::start(Network::start().await?, 1).await?;
    let credentials = Credentials::make()?;
    let https = format!("127.0.0.1:{}", free_port()?);
    let service = start_service(&net, &https, &credentials).await?;
    let api_key = service.api_key.as_deref().context("the service has no API key")?;
    let controller = u32::try_from(number(&service.status().await?, "/controller/pid")?)?;
    let provider = net.providers[0].pid().context("the provider has ended")?;
    let ours = Way {
        label: "gateway and provider",
        url: format!("https://{https}/"),
        process_ids: vec![controller, provider],
    };
    credentials.until_answering(&ours.url, api_key).await?;

    let server_port = free_port()?;
    let _server = start_tls_server(net.network.dir(), server_port, &credentials)?;
    let chain_and_key = &credentials.chain_and_key;
    let server = format!("127.0.0.1:{server_port} ssl verify required ca-file {}", chain_and_key.display());
    let haproxy = start_haproxy(chain_and_key, &server, api_key)?;
    credentials.until_answering(&haproxy.url, api_key).await?;

    let contest = Contest {
        prefix: "request_path",
        ours,
        haproxy: haproxy.way("HAProxy"),
        api_key,
        min_ratio: MIN_RATIO,
    };
    let figures = contest.measure().await?;
    service.down().await?;
    Ok(figures)
}

async fn start_service(net: &ServiceNetwork, https: &str, credentials: &Credentials) -> Result<TestService> {
    let file = credentials.chain_and_key.display();
    let options = format!(
        "--image {IMAGE} --port 8080 --cpus 1 --memory 128m --disk 64m --daily-limit 20 --api-key \
         --domain {DOMAIN} --https {https} --certificate {file} --certificate-key {file}"
    );
    TestService::up(&net.tenant, "bench", &options.split_whitespace().collect::<Vec<_>>()).await
}

fn start_tls_server(dir: &Path, port: u16, credentials: &Credentials) -> Result<Nginx> {
    let file = credentials.chain_and_key.display();
    let server = format!(
        "server {{ listen 127.0.0.1:{port} ssl; ssl_protocols TLSv1.3; ssl_certificate {file}; \
         ssl_certificate_key {file}; {} }}",
        answering_location()
    );
    Nginx::start(dir, "nginx", 1, &server)
}

async fn build_image() -> Result<()> {
    // The container has no users and no folder that nginx may write to but this one.
    let temporary_paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
        .map(|kind| format!("{kind}_temp_path /dev/shm/{kind};\n"))
        .concat();
    let config = format!(
        "daemon off; worker_processes 1; pid /dev/shm/pid; error_log stderr;\n\
         events {{ worker_connections 4096; }}\n\
         http {{ access_log off; keepalive_requests 100000000;\n{temporary_paths}server {{ listen 8080; {} }} }}",
        answering_location()
    );
    let folder = tempfile::tempdir()?;
    fs::write(folder.path().join("Dockerfile"), DOCKERFILE)?;
    fs::write(folder.path().join("nginx.conf"), config)?;
    docker::build_with(folder.path(), IMAGE, async |context| local(context, COPY_NGINX).await.map(drop)).await
}
