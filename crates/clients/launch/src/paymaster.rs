//! Gives a market a paymaster, through which keys without ether send: a sponsor of its own on a testnet, or one that takes a
//! token. No contract of the market knows it. Only the address book names it, together with the bundlers.
//!
//! These are parts of ERC-4337. A key signs a *user operation*, a *bundler* sends it in a transaction, and the
//! *paymaster* pays its gas. A *sponsor* is a paymaster that charges the key nothing.

mod preflight;
mod sponsor;
mod steps;

use std::path::Path;

use alloy::primitives::{Address, address};
use iono_bindings::account_abstraction::{ITokenPaymaster, Paymaster};
use iono_error::{Error, ErrorContext as _, ErrorKind, Result};
use iono_reader::chain::{CallContext as _, Chain};
use iono_reader::token::Tokens;
use serde_json::{Map, Value, json};
use url::Url;

use self::preflight::{checked_bundlers, has_code, max_charge_for};
pub use self::sponsor::{ClosedSponsor, OpenSponsor, close_sponsor, open_sponsor};
pub use self::steps::SponsorTerms;
use crate::book_file::write_json;

/// Circle's paymaster for EntryPoint 0.8 on Base and on Base Sepolia, by chain id. It takes USDC.
const CIRCLE: [(u64, Address); 2] = [
    (8_453, address!("0x0578cFB241215b77442a541325d6A4E6dFE700Ec")),
    (84_532, address!("0x3BA9A96eE3eFf3A69E2B18886AcF52027EFF8966")),
];
const KEY_IN_BOOK: &str = "paymaster";

/// Checks a paymaster with Circle's interface, and returns its entry for the address book. Without an address it is Circle's
/// own. It sends nothing.
pub async fn token_paymaster(chain: &Chain, address: Option<Address>, urls: &[Url]) -> Result<Paymaster> {
    let address = address.map_or_else(|| circle_on(chain.book.chain_id), Ok)?;
    let bundlers = checked_bundlers(chain, urls).await?;
    if !has_code(chain, address).await? {
        return Err(Error::new(ErrorKind::NotFound, format!("this chain has no contract at {address}"))
            .hint("a paymaster's operator lists its address for each chain, and for each version of the EntryPoint"));
    }
    let contract = ITokenPaymaster::new(address, &chain.rpc);
    let token = contract.token().call().await.or_hint(
        ErrorKind::Refused,
        format_args!("cannot ask {address} for its token"),
        "it needs the interface of Circle's paymaster",
    )?;
    contract.fetchPrice().call().await.or_call("the paymaster has no price of ether")?;
    if Tokens::load(chain).await?.find(&token.to_string()).is_err() {
        let why = format!("the paymaster takes {token}, which is no payment token of this market");
        return Err(Error::new(ErrorKind::Refused, why).hint("`iono admin token enable` adds a token"));
    }
    Ok(Paymaster { address, token: Some(token), max_charge: max_charge_for(chain, address), bundlers })
}

/// Replaces or removes the paymaster in an address book, and keeps keys of later releases.
pub fn write_to_book(path: &Path, paymaster: Option<&Paymaster>) -> Result<()> {
    let doing = format!("cannot read {}", path.display());
    let text = iono_private_files::read_bytes(path, ErrorKind::Setup)?;
    let mut book: Map<String, Value> = serde_json::from_slice(&text).or_fail(ErrorKind::Setup, &doing)?;
    match paymaster {
        Some(paymaster) => book.insert(KEY_IN_BOOK.to_owned(), json!(paymaster)),
        None => book.remove(KEY_IN_BOOK),
    };
    // A link has to stay a link, so the file that it leads to is replaced.
    let file = path.canonicalize().or_fail(ErrorKind::Setup, doing)?;
    write_json(&file, &book)
}

/// Whether a paymaster is the one that Circle runs on this chain.
#[must_use]
pub fn is_circles(chain_id: u64, paymaster: &Paymaster) -> bool {
    CIRCLE.contains(&(chain_id, paymaster.address))
}

fn circle_on(chain_id: u64) -> Result<Address> {
    let known = CIRCLE.iter().find(|(id, _)| *id == chain_id);
    known.map(|(_, address)| *address).ok_or_else(|| {
        Error::new(ErrorKind::Usage, format!("iono does not know Circle's paymaster on chain {chain_id}"))
            .hint("name the one for EntryPoint 0.8 with --address")
    })
}
