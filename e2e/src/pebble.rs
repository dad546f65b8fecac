//! Pebble, the test server of Let's Encrypt, with a DNS server in which every name has this machine's address at first.

use std::path::{Path, PathBuf};

use anyhow::Result;
use iono_testkit::{Daemon, eventually, free_port};
use serde_json::{Value, json};

use crate::market::TEST_TIMEOUT;
use crate::workload::local;

const MAKE_CERTIFICATES: &str = "
    new='openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -x509 -days 1'
    $new -subj /CN=root -keyout root.key -out root.pem
    $new -subj /CN=pebble -keyout pebble.key -out pebble.pem -CA root.pem -CAkey root.key \
        -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:FALSE";

/// A certificate authority and its DNS.
pub struct Pebble {
    /// The URL of its directory.
    pub directory: String,
    /// The root certificate of its own server.
    pub root_certificate: PathBuf,
    /// The address of the DNS server.
    pub resolver: String,
    /// The authority's process.
    pub authority: Daemon,
    dns_admin: String,
    _dns: Daemon,
}

impl Pebble {
    /// It sends its challenges to `http_port`, and writes the root of what it issues to `issuer.pem` in `dir`.
    ///
    /// # Errors
    /// When it does not start.
    pub async fn start(dir: &Path, http_port: u16) -> Result<Self> {
        let free_address = || free_port().map(|port| format!("127.0.0.1:{port}"));
        let resolver = free_address()?;
        let dns_admin = free_address()?;
        let dns = Daemon::launch("/usr/bin/pebble-challtestsrv")
            .args(["-dns01", &resolver, "-management", &dns_admin])
            .args(["-http01=", "-https01=", "-tlsalpn01=", "-defaultIPv6="])
            .start()?;

        local(dir, MAKE_CERTIFICATES).await?;
        let acme = free_address()?;
        let admin = free_address()?;
        let config = json!({"pebble": {
            "listenAddress": acme, "managementListenAddress": admin, "certificate": "pebble.pem", "privateKey": "pebble.key",
            "httpPort": http_port, "tlsPort": 1,
        }});
        std::fs::write(dir.join("pebble.json"), config.to_string())?;
        let authority = Daemon::launch("/usr/bin/pebble")
            .args(["-config", "pebble.json", "-dnsserver", &resolver])
            .current_dir(dir)
            .env("PEBBLE_VA_NOSLEEP", "1")
            .env("PEBBLE_WFE_NONCEREJECT", "0")
            .start()?;
        let fetch_root =
            format!("curl -sSf --noproxy '*' --cacert root.pem https://{admin}/roots/0 > issuer.pem");
        eventually("Pebble", TEST_TIMEOUT, || async { local(dir, &fetch_root).await.ok() }).await?;
        let directory = format!("https://{acme}/dir");
        Ok(Self {
            directory,
            root_certificate: dir.join("root.pem"),
            resolver,
            authority,
            dns_admin,
            _dns: dns,
        })
    }

    /// The number of certificates that were ordered.
    #[must_use]
    pub fn orders(&self) -> usize {
        self.authority.logs().matches("Added order").count()
    }

    /// Sends a command such as `set-txt` to the DNS server.
    ///
    /// # Errors
    /// When it is refused.
    pub async fn change_dns(&self, command: &str, record: Value) -> Result<()> {
        let http = reqwest::Client::builder().no_proxy().build()?;
        http.post(format!("http://{}/{command}", self.dns_admin))
            .json(&record)
            .send()
            .await?
            .error_for_status()?;
        Ok(())
    }
}
