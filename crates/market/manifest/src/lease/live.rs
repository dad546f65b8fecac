//! The liveness probe of a service, and where a [`Service`] keeps it.
//!
//! Programs build a [`Service`] by naming all its fields, so another field would break them. The probe is therefore
//! an entry of [`Service::env`], under a name that no variable can have. Only this file knows that: in JSON the probe
//! is the key `live`, and [`Service::variables`] leaves the entry out.

use std::collections::BTreeMap;

use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::{HttpProbe, Secret, Service};

/// The name of the probe's entry. A variable's name has no `=`.
const ENTRY: &str = "=live";

type Entries = BTreeMap<String, Secret>;

/// A request that is repeated while a replica runs. The replica is restarted if it fails too often. Version 5.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Live {
    /// The request that the probe sends.
    pub http: HttpProbe,
    /// Seconds between two requests.
    pub every: u32,
    /// Seconds that an answer may take.
    pub timeout: u32,
    /// The number of failures in a row after which the replica is restarted.
    pub failures: u32,
}

impl Live {
    /// A probe with the defaults of `deploy.yaml`.
    #[must_use]
    pub fn new(http: HttpProbe) -> Self {
        Self { http, every: 10, timeout: 5, failures: 3 }
    }
}

impl Service {
    /// The service's liveness probe, if it has one.
    #[must_use]
    pub fn live(&self) -> Option<Live> {
        probe_of(&self.env)
    }

    /// The service with this liveness probe, or without one. A service with a probe also needs [`Service::ready`].
    #[must_use]
    pub fn with_live(mut self, live: Option<&Live>) -> Self {
        set_probe(&mut self.env, live);
        self
    }

    /// The environment variables that its containers get.
    #[must_use]
    pub fn variables(&self) -> BTreeMap<String, Secret> {
        variables_of(&self.env)
    }
}

fn probe_of(entries: &Entries) -> Option<Live> {
    serde_json::from_str(entries.get(ENTRY)?.expose()).ok()
}

fn set_probe(entries: &mut Entries, live: Option<&Live>) {
    entries.remove(ENTRY);
    if let Some(live) = live {
        let text = serde_json::to_string(live).expect("a probe consists of numbers and texts");
        entries.insert(ENTRY.to_owned(), Secret::new(text));
    }
}

fn variables_of(entries: &Entries) -> Entries {
    let mut variables = entries.clone();
    variables.remove(ENTRY);
    variables
}

/// The two keys of a service's JSON that [`Service::env`] stands for.
#[derive(Serialize, Deserialize)]
struct JsonKeys {
    env: Entries,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    live: Option<Live>,
}

pub(crate) fn serialize<S: Serializer>(entries: &Entries, serializer: S) -> Result<S::Ok, S::Error> {
    JsonKeys { env: variables_of(entries), live: probe_of(entries) }.serialize(serializer)
}

pub(crate) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Entries, D::Error> {
    let JsonKeys { mut env, live } = JsonKeys::deserialize(deserializer)?;
    if env.contains_key(ENTRY) {
        return Err(D::Error::custom("the name of an environment variable has no `=`"));
    }
    set_probe(&mut env, live.as_ref());
    Ok(env)
}
