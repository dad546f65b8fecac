//! Compares a published address book with the chain, and finds out what a user who joins that market has to trust.

#[cfg(test)]
mod tests;

use std::time::Duration;

use alloy::primitives::{Address, Bytes};
use alloy::providers::Provider as _;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use iono_bindings::AddressBook;
use iono_bindings::account_abstraction::{ACCOUNT_CODE, ENTRY_POINT, Paymaster};
use iono_bindings::create3::address_of;
use iono_error::{Error, ErrorContext as _, ErrorKind, Result};
use iono_reader::chain::{CONCURRENT_READS, Chain};
use iono_reader::token::{Token, Tokens};
use serde::Serialize;
use url::Url;

use crate::addresses::{STAGES, key_of, names_in_book, read_book};
use crate::contracts::Contracts;
use crate::roles::{self, Role};

/// The roles come from the logs of the market's whole life, for which a public RPC may need hours.
const ROLES_TIMEOUT: Duration = Duration::from_secs(20);

/// A market as the chain shows it.
pub struct Inspection {
    /// The contracts that the market has now, with the published paymaster.
    pub book: AddressBook,
    /// The account from which the contracts' addresses derive.
    pub deployer: Address,
    /// All its payment tokens.
    pub tokens: Tokens,
    /// Whether this program knows the code of its contracts.
    pub code: CodeComparison,
    /// Who holds which role; `None` if the RPC has not given the logs in time.
    pub roles: Option<Vec<Role>>,
}

/// The code on the chain, compared with the contracts that are built into this program.
#[derive(Debug, Default, Serialize)]
pub struct CodeComparison {
    /// The number of contracts with the same code. What their constructors did is not compared.
    pub known: usize,
    /// The address book's keys of the others. A market of another release has some.
    pub unknown: Vec<String>,
}

/// Fails if the book has a contract that is not its deployer's, or a paymaster that is not on the chain. Sends nothing.
pub async fn inspect(rpc: &[Url], published: &AddressBook) -> Result<Inspection> {
    let deployer =
        published.deployer.ok_or_else(|| refusal("the network's address book names no deployer"))?;
    // This checks that the RPC serves the book's chain.
    let mut chain = Chain::connect(rpc, published.clone()).await?;
    let on_chain = read_book(rpc, deployer).await?;
    if let Some((name, address)) = foreign_contract(published, &on_chain) {
        let key = key_of(name);
        return Err(refusal(format!(
            "the network names {address} as {key}, which the market of {deployer} does not"
        )));
    }
    chain.book = AddressBook {
        start_block: published.start_block,
        paymaster: published.paymaster.clone().map(with_bounded_charge),
        ..on_chain
    };
    chain.verify_start_block().await;
    if let Some(paymaster) = &chain.book.paymaster {
        require_paymaster(&chain, paymaster).await?;
    }
    let tokens = Tokens::load(&chain).await?;
    let code = compare_code(&chain).await?;
    let roles = tokio::time::timeout(ROLES_TIMEOUT, roles::read(&chain)).await.ok().and_then(Result::ok);
    Ok(Inspection { book: chain.book, deployer, tokens, code, roles })
}

impl Inspection {
    /// The dollar that `iono faucet` gives; `None` where tokens have value.
    #[must_use]
    pub fn test_dollar(&self) -> Option<&Token> {
        let addresses = ["TestDollar", "DevDollar"].map(|name| address_of(self.deployer, name));
        addresses.into_iter().find_map(|asset| self.enabled_token(asset))
    }

    /// The token for a user who names none: the faucet's, else the one that also pays for gas, else the only one.
    #[must_use]
    pub fn usual_token(&self) -> Option<&Token> {
        let for_gas = || self.enabled_token(self.book.paymaster.as_ref()?.token?);
        self.test_dollar().or_else(for_gas).or_else(|| self.tokens.default().ok())
    }

    fn enabled_token(&self, asset: Address) -> Option<&Token> {
        self.tokens.0.iter().find(|token| token.enabled && token.asset == asset)
    }
}

/// Caps `max_charge`, the most tokens that a key advances to the paymaster for one operation. Whoever has published the
/// address book may own the paymaster, so only the user may raise that limit above the default.
fn with_bounded_charge(paymaster: Paymaster) -> Paymaster {
    Paymaster { max_charge: paymaster.max_charge.min(Paymaster::DEFAULT_MAX_CHARGE), ..paymaster }
}

fn refusal(why: impl std::fmt::Display) -> Error {
    Error::new(ErrorKind::Setup, why)
        .hint("nothing was written; the network's operator has to correct its address book")
}

/// The contracts of a book, by their names in the script.
fn contracts_in(book: &AddressBook) -> Vec<(&'static str, Address)> {
    let document = serde_json::to_value(book).unwrap_or_default();
    let entry = |name| Some((name, document[key_of(name)].as_str()?.parse().ok()?));
    let mut contracts: Vec<_> = names_in_book().filter_map(entry).collect();
    contracts.extend(book.spending_keys().map(|address| ("SpendingKeys", address)));
    contracts.extend(book.stages().map(|address| (STAGES, address)));
    contracts
}

/// The first published contract that the market on the chain does not have. The market may have gained others since.
fn foreign_contract(published: &AddressBook, on_chain: &AddressBook) -> Option<(&'static str, Address)> {
    let genuine = contracts_in(on_chain);
    contracts_in(published).into_iter().find(|contract| !genuine.contains(contract))
}

async fn code_at(chain: &Chain, address: Address) -> Result<Bytes> {
    chain.rpc.get_code_at(address).await.or_fail(ErrorKind::Rpc, "cannot read the contracts' code")
}

async fn require_paymaster(chain: &Chain, paymaster: &Paymaster) -> Result<()> {
    let needed = [
        ("the network's paymaster", paymaster.address),
        ("the EntryPoint that a paymaster needs", ENTRY_POINT),
        ("the code for accounts that a paymaster needs", ACCOUNT_CODE),
    ];
    for (what, address) in needed {
        if code_at(chain, address).await?.is_empty() {
            return Err(refusal(format!("the chain lacks {what}: it has no contract at {address}")));
        }
    }
    Ok(())
}

async fn compare_code(chain: &Chain) -> Result<CodeComparison> {
    let contracts = contracts_in(&chain.book);
    let reads: Vec<_> = contracts.iter().map(|(_, address)| code_at(chain, *address)).collect();
    let codes: Vec<Bytes> = stream::iter(reads).buffered(CONCURRENT_READS).try_collect().await?;
    let built_in = Contracts::built_in()?;
    let mut comparison = CodeComparison::default();
    for ((name, _), code) in contracts.into_iter().zip(codes) {
        // A book also has the addresses of some contracts that are still to come.
        if code.is_empty() {
            continue;
        }
        if built_in.artifacts(name)?.iter().any(|artifact| artifact.has_code(code.to_vec())) {
            comparison.known += 1;
        } else {
            comparison.unknown.push(key_of(name));
        }
    }
    Ok(comparison)
}
