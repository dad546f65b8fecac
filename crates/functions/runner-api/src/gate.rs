//! Decides where a function may connect (SS-11).

use std::collections::VecDeque;
use std::io;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use parking_lot::Mutex;
use tokio::net::{TcpStream, lookup_host};
use tokio::time::{Instant, timeout};

use crate::egress_error::{rate_limit_verdict, undeclared_verdict};

const MINUTE: Duration = Duration::from_secs(60);
/// How long each address of a host has to accept a connection.
const CONNECT_TIME: Duration = Duration::from_secs(4);

/// Opens a function's outbound connections.
#[async_trait]
pub trait Gate: Send + Sync {
    /// Connects, or says why not. The function's owner reads that text in the runner's log.
    async fn open(&self, host: &str, port: u16) -> Result<TcpStream, String>;
}

/// Lets a function reach the public hosts that it has declared, at a limited rate.
pub struct HostGate {
    hosts: Vec<String>,
    per_minute: Option<u32>,
    private_hosts: Vec<String>,
    /// When the connections of the last minute were opened.
    recent: Mutex<VecDeque<Instant>>,
    refusals: AtomicU64,
}

/// How much of a gate's limit is left.
#[derive(Debug, Clone, Copy)]
pub struct Allowance {
    /// The limit, in connections a minute.
    pub per_minute: u32,
    /// How many connections the gate would open now.
    pub free: u32,
    /// How many connections the limit has refused so far.
    pub refusals: u64,
}

impl HostGate {
    /// Makes a gate for a function's declared hosts. `hosts` are in lower case, as `name` for ports 80 and 443 or as
    /// `name:port`. Those that are also in `private_hosts`, as `name` for any port or as `name:port`, may have
    /// addresses that are not public.
    #[must_use]
    pub fn new(hosts: Vec<String>, per_minute: Option<u32>, private_hosts: Vec<String>) -> Self {
        Self { hosts, per_minute, private_hosts, recent: Mutex::default(), refusals: AtomicU64::new(0) }
    }

    /// What is left of the limit, if there is one.
    #[must_use]
    pub fn allowance(&self) -> Option<Allowance> {
        let per_minute = self.per_minute?;
        let used = self.recent.lock().iter().filter(|opened| opened.elapsed() < MINUTE).count();
        let refusals = self.refusals.load(Ordering::Relaxed);
        Some(Allowance { per_minute, free: per_minute - used as u32, refusals })
    }

    /// Forgets the connections so far, so that the whole limit is free again.
    pub fn reset(&self) {
        self.recent.lock().clear();
    }

    /// Counts a connection, unless the last minute has had too many.
    fn count(&self, now: Instant) -> Result<(), String> {
        let Some(limit) = self.per_minute else { return Ok(()) };
        let mut recent = self.recent.lock();
        while recent.pop_front_if(|opened| now.duration_since(*opened) >= MINUTE).is_some() {}
        if recent.len() >= limit as usize {
            self.refusals.fetch_add(1, Ordering::Relaxed);
            return Err(rate_limit_verdict(limit));
        }
        recent.push_back(now);
        Ok(())
    }
}

#[async_trait]
impl Gate for HostGate {
    async fn open(&self, host: &str, port: u16) -> Result<TcpStream, String> {
        let host = host.to_ascii_lowercase();
        let with_port = format!("{host}:{port}");
        let is_web = matches!(port, 80 | 443);
        // With a colon, the name alone could match another entry's `name:port`. Only an IPv6 address may have one.
        let is_well_formed = !host.contains(':') || (host.starts_with('[') && host.ends_with(']'));
        let is_declared = self.hosts.contains(&with_port) || (is_web && self.hosts.contains(&host));
        if !is_well_formed || !is_declared {
            let entry = if is_web { &host } else { &with_port };
            return Err(undeclared_verdict(entry));
        }
        self.count(Instant::now())?;
        let may_be_private = self.private_hosts.contains(&with_port) || self.private_hosts.contains(&host);
        let connected = connect(host.trim_matches(['[', ']']), port, may_be_private).await;
        connected.map_err(|error| format!("cannot connect to {with_port}: {error}"))
    }
}

async fn connect(name: &str, port: u16, may_be_private: bool) -> io::Result<TcpStream> {
    let addresses = if may_be_private {
        lookup_host((name, 0)).await?.collect()
    } else {
        iono_net::resolve_public(name).await?
    };
    let mut failure = io::Error::other("it has no address");
    for address in addresses {
        match timeout(CONNECT_TIME, TcpStream::connect(SocketAddr::new(address.ip(), port))).await {
            Ok(Ok(stream)) => return Ok(stream),
            Ok(Err(error)) => failure = error,
            Err(elapsed) => failure = elapsed.into(),
        }
    }
    Err(failure)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_limit_slides() {
        let gate = HostGate::new(Vec::new(), Some(2), Vec::new());
        let start = Instant::now();
        let passed =
            [0, 30, 59, 60, 61, 90].map(|second| gate.count(start + Duration::from_secs(second)).is_ok());
        assert_eq!(passed, [true, true, false, true, false, true]);
    }
}
