//! Debian's clients, with profiles as `iono` has written them.

use std::path::PathBuf;

use anyhow::{Context as _, Result, bail};
use iono_testkit::{Daemon, eventually};
use serde_json::Value;

use super::{EXIT, Host, SITE, SITE_NAME, WAIT};

/// A device whose client runs.
pub struct Connected {
    /// Its machine.
    pub host: Host,
    /// Its client.
    pub client: Daemon,
    protocol: &'static str,
    profile: PathBuf,
}

/// What curl has counted.
pub struct Download {
    /// Of the body.
    pub bytes: u64,
    /// With the request and the headers.
    pub payload: u64,
    /// From its start.
    pub seconds: f64,
    /// Whether the whole body came.
    pub is_complete: bool,
}

impl Connected {
    /// `protocol` is `wireguard`, `openvpn`, `shadowsocks`, or `socks` with a script as its profile.
    ///
    /// # Errors
    /// When the client cannot be started.
    pub fn start(host: Host, protocol: &'static str, profile: PathBuf) -> Result<Self> {
        let file = profile.display();
        let client = match protocol {
            "wireguard" => host.spawn(&format!("wg-quick up {file}; exec sleep infinity"))?,
            "openvpn" => host.spawn(&format!("exec openvpn --config {file}"))?,
            "shadowsocks" => host.spawn(&format!("exec ss-local -c {file}"))?,
            "socks" => Daemon::launch("sh").arg(&profile).start()?,
            other => bail!("there is no client for {other}"),
        };
        Ok(Self { host, client, protocol, profile })
    }

    /// As a user does who will not wait for the client to notice that the exit has restarted.
    ///
    /// # Errors
    /// When the client cannot be started.
    pub async fn restart(&mut self) -> Result<()> {
        // It may have ended by itself.
        let _ = self.client.kill().await;
        eventually("the end of the tunnel", WAIT, async || self.tunnel().await.ok()?.is_none().then_some(()))
            .await?;
        *self = Self::start(self.host.clone(), self.protocol, self.profile.clone())?;
        Ok(())
    }

    /// Runs curl through the client.
    ///
    /// # Errors
    /// When it fails.
    pub async fn curl(&self, arguments: &str) -> Result<String> {
        let proxy = if self.has_tunnel() { "" } else { "--proxy socks5h://127.0.0.1:1080" };
        self.host.sh(&format!("curl --silent --show-error --globoff {proxy} {arguments}")).await
    }

    /// Whether the web server sees the exit's address.
    pub async fn is_online(&self) -> bool {
        self.curl(&format!("--max-time 3 {}", SITE[0])).await.is_ok_and(|address| address == EXIT[0])
    }

    /// Waits for [`Connected::is_online`].
    ///
    /// # Errors
    /// With the client's output.
    pub async fn until_online(&self) -> Result<()> {
        let online = eventually(self.protocol, WAIT, async || self.is_online().await.then_some(())).await;
        online.with_context(|| self.client.logs())
    }

    /// It gives up when nothing has come for `idle_timeout_secs` seconds.
    ///
    /// # Errors
    /// When curl prints no counts.
    pub async fn download(&self, bytes: u64, idle_timeout_secs: u64) -> Result<Download> {
        let format = "'%{size_download} %{size_header} %{size_request} %{time_total}'";
        let limits =
            format!("--connect-timeout {idle_timeout_secs} --speed-limit 1 --speed-time {idle_timeout_secs}");
        let counts =
            self.curl(&format!("-4 {limits} -o /dev/null -w {format} {SITE_NAME}/{bytes} || true")).await?;
        let counts: Vec<f64> =
            counts.split_whitespace().map(str::parse).collect::<Result<_, _>>().context(counts.clone())?;
        let [body, headers, request, seconds] = counts[..] else { bail!("curl has printed {counts:?}") };
        Ok(Download {
            bytes: body as u64,
            payload: (body + headers + request) as u64,
            seconds,
            is_complete: body as u64 == bytes,
        })
    }

    /// Whether its client has an interface, and is no proxy.
    #[must_use]
    pub fn has_tunnel(&self) -> bool {
        ["wireguard", "openvpn"].contains(&self.protocol)
    }

    /// The bytes that its interface has counted in both directions.
    ///
    /// # Errors
    /// When it has none.
    pub async fn counted(&self) -> Result<u64> {
        let stats = &self.tunnel().await?.context("there is no tunnel")?["stats64"];
        Ok(["rx", "tx"].iter().filter_map(|way| stats[way]["bytes"].as_u64()).sum())
    }

    /// The name of its interface.
    ///
    /// # Errors
    /// When it has none.
    pub async fn interface(&self) -> Result<String> {
        crate::cli::text(&self.tunnel().await?.context("there is no tunnel")?, "/ifname")
    }

    /// Its IPv4 and IPv6 address in the tunnel.
    ///
    /// # Errors
    /// When it has none.
    pub async fn addresses(&self) -> Result<Vec<String>> {
        let tunnel = self.tunnel().await?.context("there is no tunnel")?;
        let global = tunnel["addr_info"]
            .as_array()
            .into_iter()
            .flatten()
            .filter(|address| address["scope"] == "global");
        Ok(global.filter_map(|address| Some(address["local"].as_str()?.to_owned())).collect())
    }

    async fn tunnel(&self) -> Result<Option<Value>> {
        let links: Vec<Value> = serde_json::from_str(&self.host.sh("ip -json -stats address").await?)?;
        Ok(links.into_iter().find(|link| link["link_type"] == "none"))
    }
}
