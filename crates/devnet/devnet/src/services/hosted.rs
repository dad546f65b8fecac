//! Hosted services, whose controller runs in a lease. From its container the controller has to reach the chain, the
//! providers and its vault. All of these listen on the loopback address, so their ports are also offered at the
//! [`outside`](crate::outside) address, which containers can reach.

use std::net::SocketAddr;

use iono_error::Result;

use crate::network::Network;
use crate::programs::Missing;
use crate::state::State;
use crate::{IMAGE, docker, programs, providers};

pub(super) fn missing_on_machine() -> Vec<Missing> {
    let mut missing = Vec::new();
    if !docker::is_root() {
        missing.push(Missing {
            what: "the rights of root, to give hosted services a way to the chain".to_owned(),
            remedy: "run the devnet as root, or start services without --hosted".to_owned(),
        });
    }
    if programs::find("ip").is_none() {
        missing.push(Missing {
            what: "the program `ip`, which hosted services need".to_owned(),
            remedy: "install the package iproute2".to_owned(),
        });
    }
    missing
}

pub(super) fn prepare(network: &mut Network, provider_count: u32) -> Result<()> {
    network.forward_from_outside(network.chain_port())?;
    for number in 1..=provider_count {
        let port = providers::lease_api_port(network, number)?;
        let endpoint = publish(network, port)?;
        network.change_provider(number, &format!("public.endpoint = '{endpoint}'"));
    }
    Ok(())
}

/// Lets containers reach a port of the loopback address. Returns the address for that, which this machine reaches too.
pub(super) fn publish(network: &mut Network, port: u16) -> Result<SocketAddr> {
    network.forward_from_outside(port)?;
    Ok(SocketAddr::from((network.slot().outside_link().address, port)))
}

pub(super) fn next_steps(state: &State) -> Vec<String> {
    let rpc = format!("http://{}:{}", state.slot.outside_link().address, state.chain_port);
    vec![format!("service up hello --image {IMAGE} --port 8080 --daily-limit 20 --hosted --host-rpc {rpc}")]
}
