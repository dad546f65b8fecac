//! `healthcheck`. It decides when a service is ready. As in Compose, a service that fails it later is not restarted.

use super::health_command::{Checked, Probe};
use super::units::seconds_at;
use crate::lease::{Expose, Protocol, Ready, Service};
use crate::limits::MAX_READY_WITHIN;
use crate::parse::reader::Reader;
use crate::yaml::{Position, YamlNode};

// The defaults of a Dockerfile's HEALTHCHECK.
const DEFAULT_INTERVAL_SECONDS: u32 = 30;
const DEFAULT_TIMEOUT_SECONDS: u32 = 30;
const DEFAULT_RETRIES: u32 = 3;
/// Minimum number of seconds that a service gets to become ready. Services start together here, so one may have to wait
/// for another.
const MIN_READY_SECONDS: u32 = 120;

pub(super) struct HealthCheck {
    /// Position of the check's command in the file.
    position: Position,
    probe: Option<Probe>,
    within_seconds: u32,
}

impl HealthCheck {
    /// Reads a service's health check. `name` is the service's name in the file.
    pub(super) fn read(
        service_node: &YamlNode,
        service: &Service,
        name: &str,
        reader: &mut Reader,
    ) -> Option<Self> {
        let node = service_node.get("healthcheck")?;
        let known = ["test", "interval", "timeout", "retries", "start_period", "start_interval", "disable"];
        reader.compose_keys(node, "healthcheck", &known, &[]);
        if reader.boolean_at(node, "disable") == Some(true) {
            return None;
        }
        let command = match node.get("test") {
            Some(test) => command(test, reader)?,
            None => Vec::new(),
        };
        let interval = seconds_at(node, "interval", reader).unwrap_or(DEFAULT_INTERVAL_SECONDS);
        let timeout = seconds_at(node, "timeout", reader).unwrap_or(DEFAULT_TIMEOUT_SECONDS);
        let retries =
            node.get("retries").and_then(|node| reader.parse(node, "retries")).unwrap_or(DEFAULT_RETRIES);
        let start = seconds_at(node, "start_period", reader).unwrap_or(0);
        let until_unhealthy = interval.saturating_add(timeout).saturating_mul(retries).saturating_add(start);
        Some(Self {
            position: node.position_at("test"),
            probe: Probe::of(&command, Checked { service, name }),
            within_seconds: until_unhealthy.clamp(MIN_READY_SECONDS, MAX_READY_WITHIN),
        })
    }

    /// The port at which the check expects the service.
    pub(super) fn port(&self) -> Option<u16> {
        self.probe.as_ref().map(Probe::port)
    }

    /// The header `Host` of its request, if it sends one.
    pub(super) fn host(&self) -> Option<String> {
        match &self.probe {
            Some(Probe::Request(request)) => Some(request.host.clone()),
            _ => None,
        }
    }

    /// The readiness of a service with these ports. Without a request, a provider waits for connections to them.
    pub(super) fn into_ready(self, ports: &[Expose], reader: &mut Reader) -> Ready {
        let is_offered =
            |number: u16| ports.iter().any(|port| port.port == number && port.protocol != Protocol::Udp);
        let mut ready = Ready { http: None, within: self.within_seconds };
        match self.probe {
            // A port that the service does not expose may listen only on its loopback address. The provider probes from
            // outside the container, so the service would never become ready.
            Some(probe) if !is_offered(probe.port()) => {
                let message = format!("healthcheck: port {} is not checked unless `expose` lists it", probe.port());
                reader.warn(self.position, message);
            }
            Some(Probe::Request(request)) => ready.http = Some(request.http),
            Some(Probe::Connection(_)) => {}
            None => reader.warn(self.position, "healthcheck: this command is not run; the service is ready when its ports accept connections"),
        }
        ready
    }
}

/// The words of `test`; `None` if it turns the check off.
fn command(test: &YamlNode, reader: &mut Reader) -> Option<Vec<String>> {
    let split = |script: &str| Some(shlex::split(script).unwrap_or_default());
    if let Some(script) = test.as_text() {
        return split(script);
    }
    let words = reader.strings(test, "test");
    let (kind, rest) = words.split_first()?;
    match kind.as_str() {
        "CMD" => Some(rest.to_vec()),
        "CMD-SHELL" => split(&rest.join(" ")),
        "NONE" => None,
        _ => {
            reader.error(test.position, "test: the list begins with CMD, CMD-SHELL or NONE");
            None
        }
    }
}
