//! The gateway and HAProxy in front of one server, with the same certificate, cipher and API key.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context as _, Result};
use iono_testkit::{eventually, free_port};
use reqwest::{Certificate, Client};
use tokio::process::{Child, Command};

use super::rates::Way;
use super::standalone::Standalone;
use super::{API_KEY, DOMAIN};

const START_TIMEOUT: Duration = Duration::from_secs(60);

/// A proxy in a process of its own, which ends when this is dropped.
pub(super) struct Proxy {
    pub(super) url: String,
    process_id: u32,
    _process: Child,
}

pub(super) struct Proxies {
    pub(super) gateway: Proxy,
    pub(super) haproxy: Proxy,
    pub(super) credentials: Credentials,
}

/// A certificate for [`DOMAIN`] and the loopback address, and a client that trusts it.
pub(super) struct Credentials {
    pub(super) chain_and_key: PathBuf,
    pub(super) client: Client,
    _dir: tempfile::TempDir,
}

impl Credentials {
    pub(super) fn make() -> Result<Self> {
        let dir = tempfile::tempdir()?;
        let made = rcgen::generate_simple_self_signed([DOMAIN, "127.0.0.1"].map(str::to_owned))?;
        let chain_and_key = dir.path().join("certificate.pem");
        fs::write(&chain_and_key, made.cert.pem() + &made.signing_key.serialize_pem())?;
        let root = Certificate::from_der(made.cert.der())?;
        let client = Client::builder().no_proxy().http1_only().tls_certs_only([root]).build()?;
        Ok(Self { chain_and_key, client, _dir: dir })
    }

    pub(super) async fn until_answering(&self, url: &str, api_key: &str) -> Result<()> {
        let answers = || async {
            let request = self.client.get(url).bearer_auth(api_key).timeout(START_TIMEOUT);
            request.send().await.ok()?.error_for_status().ok()
        };
        eventually(url, START_TIMEOUT, answers).await?;
        Ok(())
    }
}

impl Proxies {
    /// Returns when both pass requests to the server at this port.
    pub(super) async fn start(server_port: u16) -> Result<Self> {
        let credentials = Credentials::make()?;
        let server = format!("127.0.0.1:{server_port}");
        let gateway = start_gateway(&credentials.chain_and_key, &server)?;
        let haproxy = start_haproxy(&credentials.chain_and_key, &server, API_KEY)?;
        for proxy in [&gateway, &haproxy] {
            credentials.until_answering(&proxy.url, API_KEY).await?;
        }
        Ok(Self { gateway, haproxy, credentials })
    }
}

impl Proxy {
    pub(super) fn way(&self, label: &'static str) -> Way {
        Way { label, url: self.url.clone(), process_ids: vec![self.process_id] }
    }

    fn spawn(command: &mut Command, listen: &str) -> Result<Self> {
        let program = command.as_std().get_program().display().to_string();
        let process =
            command.kill_on_drop(true).spawn().with_context(|| format!("cannot start {program}"))?;
        let process_id = process.id().with_context(|| format!("{program} has ended"))?;
        Ok(Self { url: format!("https://{listen}/"), process_id, _process: process })
    }
}

fn start_gateway(chain_and_key: &Path, server: &str) -> Result<Proxy> {
    let listen = format!("127.0.0.1:{}", free_port()?);
    let gateway =
        Standalone { listen: listen.parse()?, chain_and_key: chain_and_key.into(), server: server.parse()? };
    let mut command = gateway.command()?;
    Proxy::spawn(&mut command, &listen)
}

/// It has a thread for each core, as the gateway has. The gateway takes the client's first cipher, which is this one.
pub(super) fn start_haproxy(chain_and_key: &Path, server: &str, api_key: &str) -> Result<Proxy> {
    let listen = format!("127.0.0.1:{}", free_port()?);
    let config = format!(
        "global
           maxconn 8192
           ssl-default-bind-ciphersuites TLS_AES_256_GCM_SHA384
         defaults
           mode http
           timeout client 60s
           timeout server 60s
           timeout connect 5s
           option forwardfor
         listen service
           bind {listen} ssl crt {}
           http-request deny deny_status 401 unless {{ req.fhdr(authorization) -m str 'Bearer {api_key}' }}
           balance leastconn
           http-reuse always
           server one {server}\n",
        chain_and_key.display()
    );
    let file = chain_and_key.with_file_name("haproxy.cfg");
    fs::write(&file, config)?;
    Proxy::spawn(Command::new("haproxy").arg("-q").arg("-f").arg(file), &listen)
}
