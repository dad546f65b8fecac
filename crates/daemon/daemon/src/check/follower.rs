//! Asks the running daemon whether it follows the chain. A `check` command cannot see that for itself: an endpoint that
//! answers its few requests may still be too slow for all blocks.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::Duration;

use iono_telemetry::TelemetryConfig;
use serde::Deserialize;

/// The follower's health check is `chain` in providers and light nodes, and `follower` in all other daemons.
const FOLLOWER_CHECKS: [&str; 2] = ["chain", "follower"];
/// A daemon is behind after each start and each short outage, which needs nobody's attention.
const MIN_TIME_BEHIND: Duration = Duration::from_secs(30);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);

/// The body of `/readyz`.
#[derive(Debug, Deserialize)]
struct Readiness {
    checks: BTreeMap<String, CheckState>,
}

#[derive(Debug, Deserialize)]
struct CheckState {
    /// Why the check fails; `None` while it passes.
    reason: Option<String>,
    /// Seconds for which the check has been passing or failing.
    seconds: u64,
}

impl Readiness {
    fn follower_problem(&self) -> Option<String> {
        let check = FOLLOWER_CHECKS.iter().find_map(|name| self.checks.get(*name))?;
        let reason = check.reason.as_ref()?;
        let has_lasted = Duration::from_secs(check.seconds) >= MIN_TIME_BEHIND;
        has_lasted.then(|| format!("the running daemon has been behind for {} s: {reason}", check.seconds))
    }
}

/// Why the daemon at `telemetry.listen` has been behind the chain for some time. `None` if it has not, and if no daemon
/// answers there.
pub async fn follower_problem(telemetry: &TelemetryConfig) -> Option<String> {
    read_readiness(telemetry.listen?).await.ok()?.follower_problem()
}

async fn read_readiness(listen: SocketAddr) -> reqwest::Result<Readiness> {
    let client = iono_http::client_builder().no_proxy().timeout(REQUEST_TIMEOUT).build()?;
    let url = format!("http://{}/readyz", local_address(listen));
    // A daemon that is not ready answers with the status 503 and the same body.
    client.get(url).send().await?.json().await
}

/// Where this machine reaches a server that listens on `listen`, which may stand for all interfaces.
fn local_address(listen: SocketAddr) -> SocketAddr {
    match listen {
        _ if !listen.ip().is_unspecified() => listen,
        SocketAddr::V4(_) => (Ipv4Addr::LOCALHOST, listen.port()).into(),
        SocketAddr::V6(_) => (Ipv6Addr::LOCALHOST, listen.port()).into(),
    }
}

#[cfg(test)]
mod tests {
    use iono_telemetry::{Health, Shutdown};

    use super::*;

    fn readiness(name: &str, reason: Option<&str>, seconds: u64) -> Readiness {
        let state = CheckState { reason: reason.map(str::to_owned), seconds };
        Readiness { checks: BTreeMap::from([(name.to_owned(), state)]) }
    }

    #[test]
    fn a_follower_that_stays_behind_is_reported_with_its_reason() {
        for name in ["chain", "follower"] {
            let problem = readiness(name, Some("the RPC is slow"), 45).follower_problem();
            assert_eq!(problem.unwrap(), "the running daemon has been behind for 45 s: the RPC is slow");
        }
    }

    #[test]
    fn a_short_delay_and_other_checks_are_not_reported() {
        assert_eq!(readiness("follower", Some("starting"), 29).follower_problem(), None);
        assert_eq!(readiness("follower", None, 45).follower_problem(), None);
        assert_eq!(readiness("gas", Some("top it up"), 45).follower_problem(), None);
    }

    #[test]
    fn a_server_on_all_interfaces_is_reached_on_loopback() {
        let cases = [("0.0.0.0:9", "127.0.0.1:9"), ("[::]:9", "[::1]:9"), ("10.0.0.1:9", "10.0.0.1:9")];
        for (listen, expected) in cases {
            assert_eq!(local_address(listen.parse().unwrap()).to_string(), expected);
        }
    }

    #[tokio::test]
    async fn the_answer_of_a_daemon_that_is_not_ready_is_understood() {
        let health = Health::default();
        health.check("rpc").ok();
        health.check("follower").fail("the RPC is slow");
        let shutdown = Shutdown::new();
        let config = TelemetryConfig { listen: "127.0.0.1:0".parse().ok(), ..TelemetryConfig::default() };
        let listen = iono_telemetry::serve(&config, &health, &shutdown).await.unwrap().unwrap();

        let checks = read_readiness(listen).await.unwrap().checks;

        assert_eq!(checks["rpc"].reason, None);
        assert_eq!(checks["follower"].reason.as_deref(), Some("the RPC is slow"));
    }
}
