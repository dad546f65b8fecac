//! What stays the same from one start of a devnet to the next.

use std::collections::BTreeMap;

use iono_error::Result;
use iono_primitives::ProviderId;
use iono_time::DEVNET_CHAIN_IDS;
use serde::{Deserialize, Serialize};

use crate::folder::Folder;
use crate::json_file;
use crate::ports::USUAL_CHAIN_PORT;
use crate::request::Services;
use crate::slot::Slot;

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct State {
    /// Each devnet draws a chain id of its own. Providers label their containers with it, so the devnets of two homes
    /// never take each other's.
    pub(crate) chain_id: u64,
    #[serde(default = "usual_chain_port")]
    pub(crate) chain_port: u16,
    /// Where the devnet's addresses and all ports but the chain's lie.
    #[serde(default)]
    pub(crate) slot: Slot,
    /// The Unix time of block 0. With the same time Anvil makes the same block at each start.
    pub(crate) genesis_time: u64,
    /// The stages with which its market is launched; none for a whole market.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) stages: Vec<String>,
    /// The services that have run. They are started again without being asked for.
    pub(crate) services: Services,
    /// The daemons' ports by their purpose. The chain's records name some of them, so they cannot change.
    pub(crate) ports: BTreeMap<String, u16>,
    /// The ids in the registry, by the number in a provider's name.
    pub(crate) providers: BTreeMap<u32, ProviderId>,
}

fn usual_chain_port() -> u16 {
    USUAL_CHAIN_PORT
}

impl State {
    pub(crate) fn for_new_devnet(chain_port: u16, slot: Slot) -> Self {
        Self {
            chain_id: rand::random_range(DEVNET_CHAIN_IDS),
            chain_port,
            slot,
            genesis_time: iono_time::machine_unix_now(),
            stages: Vec::new(),
            services: Services::new(),
            ports: BTreeMap::new(),
            providers: BTreeMap::new(),
        }
    }

    pub(crate) fn read(folder: &Folder) -> Result<Option<Self>> {
        json_file::read(&folder.state())
    }

    pub(crate) fn write(&self, folder: &Folder) -> Result<()> {
        json_file::write(&folder.state(), self)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_state_that_names_no_chain_port_has_the_usual_ports() {
        let stored =
            r#"{"chain_id": 900000001, "genesis_time": 1, "services": [], "ports": {}, "providers": {}}"#;
        let state: State = serde_json::from_str(stored).unwrap();
        assert_eq!((state.chain_port, state.slot), (8545, Slot::Usual));
    }
}
