//! What a market lacks before people can use it, and what its administrator has still to decide.

mod challenges;
mod rights;
mod stages;

use std::time::Duration;

use iono_bindings::create3::address_of;
use iono_bindings::successions::IAccessManaged;
use iono_bindings::{IERC20, IGuardian, ILeaseBook, IMintLimit, TermsWord};
use iono_error::{ErrorKind, Result};
use iono_reader::chain::{CallContext as _, Chain};
use iono_reader::spon::Spon;
use iono_reader::token::Tokens;
use serde::Serialize;

use self::challenges::{judges, licenses, speeds};
use self::rights::rights;
use self::stages::stages;
use crate::addresses::{deployed, is_optional, key_of, names_in_book};
use crate::preflight;
use crate::roles::{self, ADMINISTRATOR, Role};

const UNREAD: &str = "cannot check the market";

/// How things are with one subject.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum State {
    /// Nothing is to do.
    Ok,
    /// The market works, and something is still to come.
    Later,
    /// Something cannot work.
    Lacks,
}

/// One subject of the check.
#[derive(Debug, Serialize)]
pub struct Finding {
    /// The subject.
    pub name: &'static str,
    /// The result.
    pub state: State,
    /// What was found, and what to do.
    pub detail: String,
}

/// The result of [`check`].
#[derive(Debug, Serialize)]
pub struct MarketCheck {
    /// Whether the market lacks nothing.
    pub ok: bool,
    /// The findings, one for each subject.
    pub findings: Vec<Finding>,
    /// Who holds which role.
    pub roles: Vec<Role>,
}

/// Checks a market; sends nothing.
pub async fn check(chain: &Chain) -> Result<MarketCheck> {
    let contracts = contracts(chain).await?;
    let has_contracts = contracts.state != State::Lacks;
    let mut findings = vec![contracts];
    let mut roles = Vec::new();
    // All other checks call the contracts.
    if has_contracts {
        findings.extend(stages(chain).await?);
        roles = roles::read(chain).await?;
        let block_time = preflight::block_time(chain).await?;
        findings.extend([supply(chain).await?, tokens(chain).await?, bid_window(chain, block_time).await?]);
        // A market of the first release has no guardian, and lacks what these three checks read.
        if chain.book.guardian.is_some() {
            findings.extend([
                entry(chain).await?,
                rights(&chain.book, &roles),
                governance(chain, &roles).await?,
            ]);
        }
        if chain.book.challenge_manager.is_some() {
            findings.extend([licenses(chain).await?, judges(chain).await?]);
        }
        findings.extend(speeds(chain).await?);
        findings.extend(feeds(chain).await?);
        findings.extend(wrong_block_time(chain, block_time).await?);
    }
    let ok = findings.iter().all(|finding| finding.state != State::Lacks);
    Ok(MarketCheck { ok, findings, roles })
}

fn finding(name: &'static str, state: State, detail: impl Into<String>) -> Finding {
    Finding { name, state, detail: detail.into() }
}

/// Compares the contracts on the chain with those in the address book.
async fn contracts(chain: &Chain) -> Result<Finding> {
    let found = |state, detail: String| Ok(finding("contracts", state, detail));
    let Some(deployer) = chain.book.deployer else {
        let detail = "the address book names no deployer: `iono admin deploy` writes one that does";
        return found(State::Later, detail.to_owned());
    };
    let present = deployed(chain, deployer, names_in_book()).await?;
    let is_on_chain = |name: &str| present.contains(&name);
    let is_in_book = |name: &str| chain.book.name_of(address_of(deployer, name)).is_some();

    // The contracts of missing stages have a finding of their own.
    let is_expected = |name: &&str| chain.book.require_stage_of(address_of(deployer, name)).is_ok();
    let expected: Vec<&str> = names_in_book().filter(is_expected).collect();

    let gone = list_contracts(&expected, |name| is_in_book(name) && !is_on_chain(name));
    if !gone.is_empty() {
        let detail =
            format!("the chain has no {gone}: is this its address book? `iono admin deploy` continues");
        return found(State::Lacks, detail);
    }
    let unlisted = list_contracts(&expected, |name| !is_in_book(name) && is_on_chain(name));
    if !unlisted.is_empty() {
        let detail =
            format!("the address book lacks {unlisted}: `iono init --address-book {deployer}` has all");
        return found(State::Lacks, detail);
    }
    if let Some(first) = iono_slots::earlier_start_block(&chain.rpc, &chain.logs, &chain.book).await {
        let advice = format!("`iono init --address-book {deployer}` has the right one");
        let detail =
            format!("the market began in block {first}, before the address book's start block: {advice}");
        return found(State::Lacks, detail);
    }
    let missing = list_contracts(&expected, |name| !is_optional(name) && !is_on_chain(name));
    if !missing.is_empty() {
        let detail = format!("there is no {missing}: `iono admin deploy` adds what this market can have");
        return found(State::Later, detail);
    }
    if chain.book.stages().is_none()
        && deployed(chain, deployer, std::iter::once("SpendingKeys")).await?.is_empty()
    {
        return found(State::Later, "there are no spending keys: `iono admin deploy` adds them".to_owned());
    }
    found(State::Ok, format!("{} since block {}", present.len(), chain.book.start_block))
}

/// The address book's keys for the contracts that meet a condition, with commas between them.
fn list_contracts(names: &[&str], condition: impl Fn(&str) -> bool) -> String {
    let keys: Vec<String> = names.iter().copied().filter(|name| condition(name)).map(key_of).collect();
    keys.join(", ")
}

async fn supply(chain: &Chain) -> Result<Finding> {
    let supply = IERC20::new(chain.book.spon, &chain.rpc).totalSupply().call().await.or_call(UNREAD)?;
    let authority =
        IAccessManaged::new(chain.book.spon, &chain.rpc).authority().call().await.or_call(UNREAD)?;
    Ok(if supply.is_zero() {
        finding("spon", State::Lacks, "there is none, so nobody can stake: `iono admin mint`")
    } else if authority != chain.book.access_manager {
        let detail =
            format!("its authority is {authority}, the AccessManager of a predecessor or a successor");
        finding("spon", State::Later, detail)
    } else {
        finding("spon", State::Ok, format!("{} exist", Spon::from(supply)))
    })
}

async fn tokens(chain: &Chain) -> Result<Finding> {
    let tokens = Tokens::load(chain).await?.0;
    let enabled: Vec<&str> =
        tokens.iter().filter(|token| token.enabled).map(|token| token.symbol.as_str()).collect();
    Ok(if enabled.is_empty() {
        finding("tokens", State::Lacks, "none pays for leases: `iono admin token enable`")
    } else {
        finding("tokens", State::Ok, enabled.join(", "))
    })
}

/// `None` for a market without price feeds, which needs none.
async fn feeds(chain: &Chain) -> Result<Option<Finding>> {
    let tokens = Tokens::load(chain).await?;
    let readings = tokens.feeds(chain).await?;
    let feeds = &readings.by_token;
    if feeds.is_empty() {
        return Ok(None);
    }
    let silent = feeds.values().filter(|feed| feed.answer.is_zero()).count();
    if silent == 0 {
        let doubts = tokens.doubts_about(&readings);
        if !doubts.is_empty() {
            return Ok(Some(finding("feeds", State::Later, doubts.join("; "))));
        }
        return Ok(Some(finding("feeds", State::Ok, "all answer")));
    }
    let detail = format!("{silent} of {} have no recent answer: `iono admin feed list`", feeds.len());
    Ok(Some(finding("feeds", State::Lacks, detail)))
}

async fn bid_window(chain: &Chain, block_time: Option<Duration>) -> Result<Finding> {
    let terms = chain.tokens().termsWord().call().await.or_call(UNREAD)?;
    let blocks = TermsWord::read([terms]).bid_blocks;
    let Some(time) = block_time else {
        let detail = format!("{blocks} blocks; the chain has too few to show their time");
        return Ok(finding("bid window", State::Later, detail));
    };
    let needed = preflight::bid_blocks(time);
    let present = format!("{blocks} blocks of {time:?}");
    // The measured time varies, so only a window below three quarters of the needed one counts as too short.
    if u64::from(blocks) * 4 < needed * 3 {
        let advice = format!("set bid-blocks={needed} with `iono admin terms set`");
        let detail = format!("{present} are too short for providers with a slow RPC: {advice}");
        return Ok(finding("bid window", State::Lacks, detail));
    }
    Ok(finding("bid window", State::Ok, present))
}

/// The market recognises an outage of the chain by counting missing blocks, for which it assumes a block time. This
/// gives a finding only if that time is far from the measured one.
async fn wrong_block_time(chain: &Chain, measured: Option<Duration>) -> Result<Option<Finding>> {
    let Some(measured) = measured else { return Ok(None) };
    let leases = ILeaseBook::new(chain.book.lease_book, &chain.rpc);
    let assumed = match leases.blockMilliseconds().call().await.or_call(UNREAD) {
        Ok(milliseconds) => Duration::from_millis(milliseconds.saturating_to()),
        // Markets up to 0.4.0 do not tell theirs.
        Err(error) if error.kind == ErrorKind::Refused => return Ok(None),
        Err(error) => return Err(error),
    };
    let Some(harm) = preflight::harm_of_block_time(assumed, measured) else { return Ok(None) };
    let difference = format!("the market expects a block every {assumed:?}, but one takes {measured:?}");
    let detail = format!("{difference}: {harm} until matches have corrected that, a step each hour");
    Ok(Some(finding("block time", State::Later, detail)))
}

/// Whether the guardian has paused entry to the market, and whether new providers need approval.
async fn entry(chain: &Chain) -> Result<Finding> {
    let guardian = IGuardian::new(chain.book.guardian.unwrap_or_default(), &chain.rpc);
    Ok(if guardian.paused().call().await.or_call(UNREAD)? {
        finding("entry", State::Lacks, "it is paused: `iono admin guardian resume`")
    } else if chain.registry().autoApproval().call().await.or_call(UNREAD)? {
        finding("entry", State::Ok, "open")
    } else {
        finding("entry", State::Ok, "open; new providers wait for `iono provider approve`")
    })
}

/// Whether the votes of the network govern. They act through the timelock, so that has to hold the administrator's
/// role, and in the end alone.
async fn governance(chain: &Chain, roles: &[Role]) -> Result<Finding> {
    let limit = IMintLimit::new(chain.book.spon, &chain.rpc).mintLimit().call().await;
    let unlimited =
        if limit.is_ok_and(|limit| limit.from.is_zero()) { ", and minting has no limit" } else { "" };
    let administrators = &roles[ADMINISTRATOR];
    Ok(if !administrators.is_held_by(chain.book.timelock) {
        finding("votes", State::Later, format!("they decide nothing yet{unlimited}: `iono admin hand-over`"))
    } else if administrators.holders.len() > 1 {
        finding(
            "votes",
            State::Later,
            "an administrator governs beside them: `iono admin hand-over --renounce`",
        )
    } else {
        finding("votes", State::Ok, "they govern alone")
    })
}
