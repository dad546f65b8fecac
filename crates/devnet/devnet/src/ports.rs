//! Chooses and checks the ports of a devnet's chain and daemons. All listen on the loopback address.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, TcpListener};
use std::ops::{Range, RangeInclusive};

use iono_error::{Error, ErrorKind, Result};

use crate::slot::FIRST_NUMBERED_PORT;

#[cfg(test)]
mod tests;

/// Anvil's usual port, which wallets and the shipped configuration files expect.
pub(crate) const USUAL_CHAIN_PORT: u16 = 8545;
/// The ports that a devnet's chain may have. Lower ports need root, and higher ones are for the daemons of devnets.
const CHAIN_PORTS: Range<u16> = 1024..FIRST_NUMBERED_PORT;

pub(crate) fn is_free(port: u16) -> bool {
    TcpListener::bind((Ipv4Addr::LOCALHOST, port)).is_ok()
}

/// The lowest of these ports that is free and has no purpose yet.
pub(crate) fn choose(
    ports: RangeInclusive<u16>,
    assigned: &BTreeMap<String, u16>,
    is_free: impl Fn(u16) -> bool,
) -> Result<u16> {
    let is_assigned = |port: u16| assigned.values().any(|other| *other == port);
    ports.clone().find(|port| !is_assigned(*port) && is_free(*port)).ok_or_else(|| {
        let message = format!("no port from {} to {} is free", ports.start(), ports.end());
        Error::new(ErrorKind::Setup, message).hint("`ss -ltnp` shows which programs use them")
    })
}

/// The chain's port for a new devnet. Unless the user names one, a devnet that replaces another takes over that one's
/// port, since the usual port may belong to the devnet of another home.
pub(crate) fn for_new_chain(requested: Option<u16>, of_replaced_devnet: Option<u16>) -> Result<u16> {
    let port = requested.or(of_replaced_devnet).unwrap_or(USUAL_CHAIN_PORT);
    if CHAIN_PORTS.contains(&port) {
        return Ok(port);
    }
    Err(Error::new(ErrorKind::Usage, format!("a devnet's chain cannot have port {port}")).hint(format!(
        "give --port a number from {} to {}",
        CHAIN_PORTS.start,
        CHAIN_PORTS.end - 1
    )))
}

/// Refuses a port that is not that of the existing devnet. A user who names another port than that of the home's devnet
/// means another devnet, so this one must not be changed.
pub(crate) fn require_same(requested: Option<u16>, present: Option<u16>) -> Result<()> {
    match requested.zip(present) {
        Some((requested, present)) if requested != present => {
            let message = format!("the devnet of this home has port {present}, not {requested}");
            Err(Error::new(ErrorKind::Usage, message).hint(format!(
                "each devnet needs a home of its own: `iono --home FOLDER devnet --port {requested}` starts another. \
                 To move this one, delete it first with `iono devnet stop --delete`"
            )))
        }
        _ => Ok(()),
    }
}

/// Refuses a new devnet whose chain's port is in use.
pub(crate) fn require_free_for_new_chain(port: u16, is_free: impl Fn(u16) -> bool) -> Result<()> {
    if is_free(port) {
        return Ok(());
    }
    Err(Error::new(ErrorKind::Setup, format!("port {port} is in use, and the devnet's chain needs it")).hint(
        format!("name a free port with --port, or stop the program that `ss -ltnp sport = :{port}` shows"),
    ))
}

/// Refuses to start a devnet again while one of its ports is in use.
pub(crate) fn require_free(
    chain_port: u16,
    assigned: &BTreeMap<String, u16>,
    is_free: impl Fn(u16) -> bool,
) -> Result<()> {
    let of_daemons = assigned.iter().map(|(purpose, port)| (purpose.as_str(), *port));
    let busy: Vec<String> = std::iter::once(("chain", chain_port))
        .chain(of_daemons)
        .filter(|(_, port)| !is_free(*port))
        .map(|(purpose, port)| format!("{port} ({purpose})"))
        .collect();
    if busy.is_empty() {
        return Ok(());
    }
    let message = format!("other programs use ports of this devnet: {}", busy.join(", "));
    Err(Error::new(ErrorKind::Setup, message).hint(
        "stop them (`ss -ltnp` shows them), or delete this devnet with `iono devnet stop --delete` and start \
         another with `iono devnet --port PORT`",
    ))
}
