//! Lets a machine reach the chain from inside a tunnel whose pass is at its limit, so that it can top the pass up.
//!
//! The exit only lets packets pass to the user's own RPCs. If it answered for the chain itself, it could lie about
//! what the user is about to pay.

use std::net::IpAddr;
use std::path::Path;

use futures::future::join_all;
use iono_client::Result;
use iono_metered::peer::{PEER_TIMEOUT, Peer};
use iono_records::SigningKey;
use iono_vpn_protocol::wire::{MAX_RPC_ADDRESSES, State, Usage};
use reqwest::{Method, Url};

use crate::exits;
use crate::folder::{Folder, Record};

/// Asks the exit of each pass in `root` that is at its limit to let its devices reach these RPCs, and returns whether
/// one has agreed. This needs no chain. Those exits learn the RPCs' addresses, and nothing else of their URLs.
pub async fn request_free_rpc(root: &Path, rpcs: &[Url]) -> Result<bool> {
    let passes = Folder::all(root)?;
    let addresses = public_addresses(rpcs).await;
    if addresses.is_empty() {
        return Ok(false);
    }
    let answers = join_all(passes.iter().map(|(_, record)| ask_exit(record, &addresses))).await;
    // From inside a stopped tunnel, the exits of other passes do not answer.
    Ok(answers.iter().any(|answer| matches!(answer, Ok(true))))
}

async fn public_addresses(rpcs: &[Url]) -> Vec<IpAddr> {
    let hosts = rpcs.iter().filter_map(Url::host_str);
    let lookups = hosts.map(|host| iono_net::resolve_public(host.trim_matches(['[', ']'])));
    let found = join_all(lookups).await.into_iter().flat_map(std::io::Result::unwrap_or_default);
    found.map(|address| address.ip()).take(MAX_RPC_ADDRESSES).collect()
}

async fn ask_exit(record: &Record, addresses: &[IpAddr]) -> Result<bool> {
    let exit = exits::connect(&record.endpoint, &SigningKey::of_pass(&record.signer()?))?;
    let path = format!("passes/{}", record.fund);
    let usage: Usage = Peer::json(exit.request(Method::GET, &path), PEER_TIMEOUT).await?;
    if usage.state != State::LimitReached {
        return Ok(false);
    }
    let request = exit.request(Method::PUT, &format!("{path}/rpc")).json(addresses);
    Peer::json::<()>(request, PEER_TIMEOUT).await?;
    Ok(true)
}
