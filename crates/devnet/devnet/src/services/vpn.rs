//! The VPN: an exit that programs on this machine use through `iono vpn socks` or a Shadowsocks client.
//!
//! It serves neither WireGuard nor OpenVPN. Their servers need root and change the machine's firewall, and their
//! clients would route the exit's own traffic back into the tunnel.

use iono_error::Result;
use iono_presets::Program;

use super::notes::Note;
use super::own_daemon;
use crate::daemon::Daemon;
use crate::folder::Folder;
use crate::network::Network;
use crate::programs::Missing;
use crate::{keys, programs};

pub(super) const PROGRAMS: &[&str] = &["vpn-node"];
/// The provider that names the exit.
pub(super) const PROVIDER_NUMBER: u32 = 1;

const EXIT: &str = "exit";
const PROVIDER_ID: Note = Note { daemon: EXIT, file: "provider" };

/// What the VPN exit needs and this machine lacks. The exit asks `ip` for the machine's networks, in order to keep
/// devices out of them.
pub(super) fn missing_on_machine() -> Vec<Missing> {
    if programs::find("ip").is_some() {
        return Vec::new();
    }
    let missing = Missing {
        what: "the program `ip`, which the VPN's exit needs".to_owned(),
        remedy: "install the package iproute2".to_owned(),
    };
    vec![missing]
}

pub(super) async fn prepare(network: &mut Network) -> Result<()> {
    let exit = configure_exit(network).await?;
    let endpoint = own_daemon::initialise(network, EXIT, &exit).await?;
    network.change_provider(PROVIDER_NUMBER, &format!("services.vpn = '{endpoint}'"));
    let provider = network.provider_id(PROVIDER_NUMBER)?;
    PROVIDER_ID.write(network.folder(), &provider.to_string())
}

pub(super) async fn start(network: &mut Network) -> Result<()> {
    network.progress(
        "starting an exit for SOCKS5 and Shadowsocks; WireGuard and OpenVPN would need root and a second machine",
    );
    let exit = configure_exit(network).await?;
    network.run(&[exit]).await
}

pub(super) fn next_steps(folder: &Folder) -> Result<Vec<String>> {
    let provider = PROVIDER_ID.read(folder)?;
    Ok(vec![format!("vpn buy {provider} --limit 2 --verified"), "vpn socks".to_owned()])
}

/// Writes the VPN exit's configuration. The exit listens only on loopback, so no stranger's traffic can leave through
/// this machine.
async fn configure_exit(network: &mut Network) -> Result<Daemon> {
    let provider = network.provider_id(PROVIDER_NUMBER)?;
    let address = own_daemon::listen_address(network, EXIT)?;
    let payout = keys::ensure(&network.folder().daemon(EXIT), "payout-key").await?;
    let (first_port, last_port) = network.slot().shadowsocks_ports().into_inner();
    let settings = format!(
        "[exit]
         enabled = true
         abuse_contact = 'root@localhost'
         payout = '{payout}'
         provider = {provider}
         listen = '{address}'
         endpoint = '{address}'
         shadowsocks_ports = [{first_port}, {last_port}]"
    );
    network.configure(Program::Exit, EXIT, &settings)
}
