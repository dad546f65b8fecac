//! What Docker does for a service of a Compose file, and a provider does only if it is asked.
//!
//! The tenant asks for this behaviour in the service's environment variable `IONO_COMPOSE`, and not in fields of a new
//! manifest version. So a provider that does not know the variable still runs the service, and a lease there can still
//! be updated.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::Secret;

const VARIABLE: &str = "IONO_COMPOSE";
const MAX_ALIASES: usize = 16;
const MAX_NAME_BYTES: usize = 253;

/// The ways in which a service from a Compose file differs from one of a `deploy.yaml`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct ComposeBehaviour {
    /// Further host names under which the other services reach it, such as `my_db`.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub aliases: BTreeSet<String>,
    /// The names of the volumes that begin with the image's files at their path.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub filled_volumes: BTreeSet<String>,
    /// The header `Host` of the service's readiness probe.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ready_host: Option<String>,
}

impl ComposeBehaviour {
    /// Reads the behaviour from a service's variables. Any tenant can write these, so what is malformed is left out.
    #[must_use]
    pub fn of(variables: &BTreeMap<String, Secret>) -> Self {
        let written = variables.get(VARIABLE).and_then(|text| serde_json::from_str(text.expose()).ok());
        let Self { aliases, filled_volumes, ready_host } = written.unwrap_or_default();
        Self {
            aliases: aliases.into_iter().filter(|alias| is_host_name(alias)).take(MAX_ALIASES).collect(),
            filled_volumes,
            ready_host: ready_host.filter(|host| host.splitn(2, ':').all(is_host_name)),
        }
    }

    /// Adds the behaviour to a service's variables, unless it asks for nothing.
    pub(crate) fn write_to(&self, variables: &mut BTreeMap<String, Secret>) {
        if *self != Self::default() {
            let text = serde_json::to_string(self).expect("it consists of texts");
            variables.insert(VARIABLE.to_owned(), Secret::new(text));
        }
    }
}

/// Whether Docker's resolver answers for this name. Unlike a host name of the DNS, it may have `_`.
pub(crate) fn is_host_name(name: &str) -> bool {
    let is_plain = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte));
    is_plain && (1..=MAX_NAME_BYTES).contains(&name.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> ComposeBehaviour {
        ComposeBehaviour::of(&BTreeMap::from([(VARIABLE.to_owned(), Secret::new(text))]))
    }

    #[test]
    fn only_plain_names_reach_an_engine() {
        let read_behaviour = read(r#"{"aliases":["my_db","a b",""],"ready_host":"localhost:80","later":1}"#);
        assert_eq!(Vec::from_iter(read_behaviour.aliases), ["my_db"]);
        assert_eq!(read_behaviour.ready_host.as_deref(), Some("localhost:80"));
        for malformed in [r#"{"ready_host":"a\r\nCookie: b"}"#, r#"{"aliases":1}"#, "text"] {
            assert_eq!(read(malformed), ComposeBehaviour::default(), "{malformed}");
        }
    }
}
