//! Reads and verifies the successor that a market's governance has named. No program follows it by itself.
//!
//! The successor is a market with newer contracts. After a notice, it takes over the authority over the token SPON,
//! which means that its governance controls the token. Users then move to it by a command of their own.

use std::fmt;
use std::time::Duration;

use alloy::contract::Error as CallError;
use alloy::primitives::{Address, U256};
use alloy::providers::DynProvider;
use iono_bindings::create3::address_of;
use iono_bindings::successions::ISuccessions::Successor;
use iono_bindings::successions::{self, IAccessManaged, ISuccessions};
use iono_bindings::{AddressBook, IPaymentTokens};
use iono_tasks::Periodic;
use iono_time::HOUR;
use serde::Serialize;

/// The time between two reads of a program that keeps running. A notice lasts at least 14 days.
pub const READ_INTERVAL: Duration = Duration::from_secs(6 * HOUR);

/// A market's successor.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct Succession {
    /// The account that has deployed the next market. It identifies that market, since the contracts' addresses derive
    /// from it.
    pub deployer: Address,
    /// The end of the notice, in unix seconds.
    pub from: u64,
    /// Whether users can move.
    pub status: SuccessionStatus,
}

/// How far a succession has come, or why nobody should follow it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum SuccessionStatus {
    /// The former market still has the authority over SPON, so its stake has to stay and vote.
    Announced,
    /// The authority has passed, and users can move.
    Open,
    /// The deployer has no market on this chain.
    NoMarket,
    /// The authority goes to a contract that is not the next market's.
    OtherAuthority,
    /// The next market has another SPON, or the authority over another token passes.
    OtherToken,
    /// The rules of the former market's emission do not pass, so whoever takes over that market could mint.
    RulesStayBehind,
}

/// What the successor has to take over from a market.
#[derive(Debug, Clone, Copy)]
struct FormerMarket {
    spon: Address,
    /// The former market's rules of rewards; `None` if it has none, or the successor governs them already.
    reward_rules: Option<Address>,
}

impl Succession {
    /// The successor of this market. Without one, that takes a single request.
    ///
    /// # Errors
    /// When the RPC fails.
    pub async fn read(rpc: &DynProvider, book: &AddressBook) -> Result<Option<Self>, CallError> {
        let contract = ISuccessions::new(successions::ADDRESS, rpc);
        let record = unless_missing(contract.successionOf(book.access_manager).call().await)?;
        let Some(record) = record.filter(|record| record.from != 0) else { return Ok(None) };
        let next_spon = spon_of_market(rpc, record.successor.deployer).await?;
        let reward_rules = rules_not_under(rpc, book, record.successor.authority).await?;
        let former = FormerMarket { spon: book.spon, reward_rules };
        let status = verify(&record.successor, record.isHandedOver, former, next_spon);
        Ok(Some(Self { deployer: record.successor.deployer, from: record.from, status }))
    }
}

impl fmt::Display for Succession {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "governance has named the market of {} as this one's successor", self.deployer)?;
        f.write_str(match self.status {
            SuccessionStatus::Announced => "; `iono admin successor show` says when you can move",
            SuccessionStatus::Open => {
                "; nothing moves until you run `iono move`, `iono service move` or `provider move`"
            }
            SuccessionStatus::NoMarket => ", but this chain has no such market: do not move",
            SuccessionStatus::OtherAuthority => {
                ", but gives the authority over SPON to another contract: do not move"
            }
            SuccessionStatus::OtherToken => ", but the two do not share their SPON: do not move",
            SuccessionStatus::RulesStayBehind => {
                ", but keeps the rules by which this market mints SPON: do not move"
            }
        })
    }
}

/// The SPON of the market that an account has deployed, which may be that of an earlier market.
///
/// # Errors
/// When the RPC fails.
pub async fn spon_of_market(rpc: &DynProvider, deployer: Address) -> Result<Option<Address>, CallError> {
    let tokens = IPaymentTokens::new(address_of(deployer, "PaymentTokens"), rpc);
    unless_missing(tokens.assetOf(U256::ZERO).call().await)
}

/// Logs a warning at once and then from time to time, while the market has a successor. It never returns.
pub async fn warn_of_successor(rpc: DynProvider, book: AddressBook) {
    let mut rounds = Periodic::starting_now(READ_INTERVAL);
    while rounds.next().await {
        match Succession::read(&rpc, &book).await {
            Ok(Some(succession)) => tracing::warn!("{succession}"),
            Ok(None) => {}
            Err(error) => tracing::debug!(%error, "cannot read whether the market has a successor"),
        }
    }
}

/// The address of the market's `RewardRules`, which decide what it mints and so have to pass to the successor. `None`
/// if the market has none, or if `authority` governs them already, since governance can pass them before the handover.
async fn rules_not_under(
    rpc: &DynProvider,
    book: &AddressBook,
    authority: Address,
) -> Result<Option<Address>, CallError> {
    let Some(rules) = book.reward_rules else { return Ok(None) };
    let present = IAccessManaged::new(rules, rpc).authority().call().await?;
    Ok((present != authority).then_some(rules))
}

/// Turns the result of a call to an address without code, which returns no data, into `None`.
fn unless_missing<T>(answer: Result<T, CallError>) -> Result<Option<T>, CallError> {
    match answer {
        Err(CallError::ZeroData(..)) => Ok(None),
        answer => answer.map(Some),
    }
}

/// Decides the status of a succession. The contract takes governance's word for these addresses, so they are compared
/// with the two markets here.
fn verify(
    successor: &Successor,
    is_handed_over: bool,
    former: FormerMarket,
    next_spon: Option<Address>,
) -> SuccessionStatus {
    let Some(next_spon) = next_spon else { return SuccessionStatus::NoMarket };
    if successor.authority != address_of(successor.deployer, "AccessManager") {
        SuccessionStatus::OtherAuthority
    } else if next_spon != former.spon || successor.token != former.spon {
        SuccessionStatus::OtherToken
    } else if former.reward_rules.is_some_and(|rules| rules != successor.rewardRules) {
        SuccessionStatus::RulesStayBehind
    } else if is_handed_over {
        SuccessionStatus::Open
    } else {
        SuccessionStatus::Announced
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_market_with_the_same_spon_and_its_authority_is_open() {
        use SuccessionStatus::{Announced, NoMarket, Open, OtherAuthority, OtherToken};
        let [deployer, spon, other] = [1, 2, 3].map(Address::repeat_byte);
        let manager = address_of(deployer, "AccessManager");
        for (authority, token, next_spon, is_handed_over, expected) in [
            (manager, spon, Some(spon), false, Announced),
            (manager, spon, Some(spon), true, Open),
            (manager, spon, None, true, NoMarket),
            (other, spon, Some(spon), true, OtherAuthority),
            (manager, other, Some(spon), true, OtherToken),
            (manager, spon, Some(other), true, OtherToken),
        ] {
            let successor = Successor { deployer, authority, token, rewardRules: Address::ZERO };
            let former = FormerMarket { spon, reward_rules: None };
            assert_eq!(verify(&successor, is_handed_over, former, next_spon), expected);
        }
    }

    #[test]
    fn the_rules_of_the_emission_have_to_pass_too() {
        let [deployer, spon, rules] = [1, 2, 3].map(Address::repeat_byte);
        let authority = address_of(deployer, "AccessManager");
        let former = FormerMarket { spon, reward_rules: Some(rules) };
        let status_with = |passed| {
            let successor = Successor { deployer, authority, token: spon, rewardRules: passed };
            verify(&successor, true, former, Some(spon))
        };
        assert_eq!(status_with(rules), SuccessionStatus::Open);
        assert_eq!(status_with(Address::ZERO), SuccessionStatus::RulesStayBehind);
    }
}
