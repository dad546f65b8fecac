//! What is assumed of the machines that will run an image, before any provider is chosen.

use std::ops::Range;

use crate::client::Client;

/// The chain id that Anvil has by default.
const ANVIL_CHAIN_ID: u64 = 31_337;
/// The ids that the chains of `iono devnet`, of the demo and of tests draw.
const LOCAL_CHAIN_IDS: Range<u64> = 900_000_000..2_000_000_000;
/// The platform of most providers, whatever the tenant's laptop has.
const USUAL_PLATFORM: &str = "linux/amd64";

/// Whether the market's providers run on this machine.
pub(super) fn is_devnet(client: &Client) -> bool {
    let chain_id = client.chain().book.chain_id;
    chain_id == ANVIL_CHAIN_ID || LOCAL_CHAIN_IDS.contains(&chain_id)
}

/// The platform that the tenant has named, or else the usual one. On a devnet that is Docker's own, which has no name.
pub(super) fn platform_or_usual<'a>(client: &Client, named: Option<&'a str>) -> Option<&'a str> {
    named.or((!is_devnet(client)).then_some(USUAL_PLATFORM))
}
