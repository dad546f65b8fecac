//! Settings of light nodes: a light node's gateway, a provider's gateway for light nodes, and which program a file
//! is for.

use std::net::SocketAddr;

use iono_primitives::{LightNodeId, ProviderId};
use serde::{Deserialize, Serialize};

use super::{Cap, Config, ConfigError, Engine};
use crate::values::{Cores, Seconds};

/// The program that the settings are for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Role {
    /// A provider, with a hot key and a public endpoint.
    Provider,
    /// A light node, which is reached through its gateway.
    LightNode,
}

impl Role {
    /// Name of the program.
    #[must_use]
    pub fn program(self) -> &'static str {
        match self {
            Self::Provider => "provider",
            Self::LightNode => "fizz",
        }
    }

    /// Prefix of environment variables that override settings.
    #[must_use]
    pub fn prefix(self) -> &'static str {
        match self {
            Self::Provider => "IONO_PROVIDER__",
            Self::LightNode => "IONO_FIZZ__",
        }
    }
}

/// A light node's connection to its gateway.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Gateway {
    /// `host:port` of the gateway's tunnel.
    pub address: String,
    /// The gateway's provider; its keys are in the registry.
    pub provider: ProviderId,
    /// The light node's id, as `iono fizz register` printed it.
    #[serde(rename = "fizz")]
    pub light_node: LightNodeId,
}

/// Settings of a provider's gateway for light nodes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Subnet {
    /// Address on which light nodes connect.
    pub listen: SocketAddr,
    /// How long a light node may be unreachable before its leases are paused. The pause counts from when it was
    /// lost.
    #[serde(default = "default_pause_after")]
    pub pause_after: Seconds,
    /// How many light nodes are asked for one order.
    #[serde(default = "default_ask")]
    pub ask: u8,
    /// About how often a light node has to prove that it has what it offers.
    #[serde(default = "default_check_every")]
    pub check_every: Seconds,
    /// Capacity that is registered for light nodes in addition to the provider's own; leases of both count against
    /// the sum.
    #[serde(default)]
    pub lends: Cap,
}

fn default_pause_after() -> Seconds {
    Seconds::secs(10)
}

fn default_ask() -> u8 {
    4
}

fn default_check_every() -> Seconds {
    Seconds::secs(iono_time::DAY)
}

/// When a light node takes no new leases, so that its owner can use the machine. Running leases continue.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Pause {
    /// Takes no new leases while the machine runs on battery.
    pub on_battery: bool,
    /// Takes no new leases while the owner's sessions together use more than this many cores.
    pub owner_cores: Option<Cores>,
}

impl Config {
    /// Checks the sections that only one of the two programs has.
    pub(super) fn validate_role(&self, role: Role) -> Result<(), ConfigError> {
        let wrong = |key, why: &str| Err(ConfigError::Value { key, why: why.to_owned() });
        match role {
            Role::Provider if self.keys.is_none() => wrong("keys.hot_key", "name the hot key's file"),
            Role::Provider if self.gateway.is_some() => {
                wrong("gateway", "a light node has one; a provider that is one writes [subnet]")
            }
            Role::Provider if self.pricing.announced => {
                wrong("pricing.announced", "only the owner of a light node announces prices")
            }
            Role::Provider => self.public.validate(),
            Role::LightNode if self.keys.is_some() => {
                wrong("keys", "a light node sends nothing to the chain; keep this key elsewhere")
            }
            Role::LightNode if self.subnet.is_some() => wrong("subnet", "a provider has one; leave it out"),
            Role::LightNode if self.acme.is_some() => {
                wrong("acme", "the gateway has the certificates; leave it out")
            }
            Role::LightNode if self.runtime.engine != Engine::Docker => {
                wrong("runtime.engine", "a light node runs its leases on docker")
            }
            Role::LightNode => match &self.gateway {
                None => wrong(
                    "gateway.address",
                    "write the gateway's host:port, its provider and this node's number",
                ),
                Some(gateway) => gateway.validate(),
            },
        }
    }

    /// The hot key's settings.
    ///
    /// # Errors
    /// [`ConfigError::Value`] when they are missing.
    pub fn keys(&self) -> Result<&super::Keys, ConfigError> {
        let why = || "name the hot key's file".to_owned();
        self.keys.as_ref().ok_or_else(|| ConfigError::Value { key: "keys.hot_key", why: why() })
    }
}

impl Gateway {
    fn validate(&self) -> Result<(), ConfigError> {
        let wrong = |key, why: &str| Err(ConfigError::Value { key, why: why.to_owned() });
        let port = self
            .address
            .rsplit_once(':')
            .and_then(|(host, port)| port.parse::<u16>().ok().filter(|port| *port != 0 && !host.is_empty()));
        if port.is_none() || self.address.len() > 260 {
            return wrong("gateway.address", "write host:port");
        }
        if self.provider.0 == 0 || self.light_node.0 == 0 {
            return wrong("gateway.fizz", "write the provider's and this node's number, both above zero");
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::template::TEMPLATE;

    const LIGHT: &str = "
        data_dir = '/d'
        chain = { rpc = ['http://localhost'], address_book = '/b' }
        gateway = { address = 'gateway.test:7443', provider = 1, fizz = 2 }
        prices = { cpu = 0.01, memory = 0.002, storage = {} , gpu = {} }
    ";

    fn why(role: Role, text: &str, set: &[&str]) -> String {
        let set: Vec<String> = set.iter().map(ToString::to_string).collect();
        let parsed = Config::parse(role, "test", text, [], &set);
        parsed.err().map(|error| error.to_string()).unwrap_or_default()
    }

    #[test]
    fn sections_of_the_other_program_are_refused() {
        assert_eq!(why(Role::Provider, TEMPLATE, &["subnet.listen=\"0.0.0.0:7443\""]), "");
        assert_eq!(why(Role::LightNode, LIGHT, &[]), "");
        for (role, text, set, expected) in [
            (Role::Provider, LIGHT, vec![], "keys.hot_key"),
            (Role::LightNode, TEMPLATE, vec![], "keys: a light node sends nothing"),
            (Role::LightNode, LIGHT, vec!["subnet.listen=\"0.0.0.0:7443\""], "subnet"),
            (Role::LightNode, LIGHT, vec!["runtime.engine=kubernetes"], "docker"),
            (Role::LightNode, LIGHT, vec!["gateway.address=gateway"], "host:port"),
            (Role::LightNode, LIGHT, vec!["gateway.fizz=0"], "above zero"),
        ] {
            let why = why(role, text, &set);
            assert!(why.contains(expected), "{expected}: {why}");
        }
        assert!(why(Role::Provider, TEMPLATE, &["pricing.announced=true"]).contains("light node"));
        assert_eq!(why(Role::LightNode, LIGHT, &["pricing.announced=true"]), "");
        let both = ["gateway={address=\"a:1\",provider=1,fizz=1}"];
        assert!(why(Role::Provider, TEMPLATE, &both).contains("[subnet]"));
    }

    #[test]
    fn variables_of_the_other_program_are_ignored() {
        let variable = |name: &str| vec![(name.to_owned(), "7".to_owned())];
        let light_node = |name| {
            Config::parse(Role::LightNode, "test", LIGHT, variable(name), &[])
                .unwrap()
                .gateway
                .unwrap()
                .light_node
        };
        assert_eq!(light_node("IONO_FIZZ__GATEWAY__FIZZ"), LightNodeId(7));
        assert_eq!(light_node("IONO_PROVIDER__GATEWAY__FIZZ"), LightNodeId(2));
    }
}
