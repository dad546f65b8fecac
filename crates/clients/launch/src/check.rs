//! What a market lacks before people can use it, and what its administrator has still to decide.

mod challenges;

use iono_bindings::{IERC20, IGuardian, IMintLimit, TermsWord};
use iono_client::Result;
use iono_client::chain::{CallContext as _, Chain};
use iono_client::governance::ROLES;
use iono_client::spon::Spon;
use iono_client::token::Tokens;
use serde::Serialize;

use self::challenges::{judges, licenses, speeds};
use crate::addresses::{OPTIONAL, address_of, deployed, key_of, names_in_book};
use crate::preflight;
use crate::roles::{self, Holder, Role};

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
    /// Whether it lacks nothing.
    pub ok: bool,
    /// By subject.
    pub findings: Vec<Finding>,
    /// Who holds which role.
    pub roles: Vec<Role>,
}

/// Checks a market; sends nothing.
pub async fn check(chain: &Chain) -> Result<MarketCheck> {
    let (mut findings, mut roles) = (vec![contracts(chain).await?], Vec::new());
    if findings[0].state != State::Lacks {
        roles = roles::read(chain).await?;
        findings.extend([supply(chain).await?, tokens(chain).await?, bid_window(chain).await?]);
        // The first release has none of the rest.
        if chain.book.guardian.is_some() {
            findings.extend([entry(chain).await?, rights(chain, &roles), governance(chain, &roles).await?]);
        }
        if chain.book.challenge_manager.is_some() {
            findings.extend([licenses(chain).await?, judges(chain).await?]);
        }
        findings.extend(speeds(chain).await?);
    }
    Ok(MarketCheck { ok: findings.iter().all(|finding| finding.state != State::Lacks), findings, roles })
}

fn finding(name: &'static str, state: State, detail: impl Into<String>) -> Finding {
    Finding { name, state, detail: detail.into() }
}

async fn contracts(chain: &Chain) -> Result<Finding> {
    let found = |state, detail: String| Ok(finding("contracts", state, detail));
    let Some(deployer) = chain.book.deployer else {
        return found(
            State::Later,
            "the address book names no deployer: `iono admin deploy` writes one that does".into(),
        );
    };
    let present = deployed(chain, deployer, names_in_book()).await?;
    let is_in_book = |name: &&str| chain.book.name_of(address_of(deployer, name)).is_some();
    let those = |is_it: &dyn Fn(&&str) -> bool| {
        names_in_book().filter(is_it).map(key_of).collect::<Vec<_>>().join(", ")
    };
    let gone = those(&|name| is_in_book(name) && !present.contains(name));
    let unlisted = those(&|name| !is_in_book(name) && present.contains(name));
    let missing =
        those(&|name| !OPTIONAL.split_whitespace().any(|one| one == *name) && !present.contains(name));
    if !gone.is_empty() {
        found(
            State::Lacks,
            format!("the chain has no {gone}: is this its address book? `iono admin deploy` continues"),
        )
    } else if !unlisted.is_empty() {
        found(
            State::Lacks,
            format!("the address book lacks {unlisted}: `iono init --address-book {deployer}` has all"),
        )
    } else if let Some(first) = iono_slots::earlier_start_block(&chain.rpc, &chain.logs, &chain.book).await {
        let advice = format!("`iono init --address-book {deployer}` has the right one");
        found(
            State::Lacks,
            format!("the market began in block {first}, before the address book's start block: {advice}"),
        )
    } else if !missing.is_empty() {
        found(
            State::Later,
            format!("there is no {missing}: `iono admin deploy` adds what this market can have"),
        )
    } else {
        found(State::Ok, format!("{} since block {}", present.len(), chain.book.start_block))
    }
}

async fn supply(chain: &Chain) -> Result<Finding> {
    let supply = IERC20::new(chain.book.spon, &chain.rpc).totalSupply().call().await.or_call(UNREAD)?;
    Ok(if supply.is_zero() {
        finding("spon", State::Lacks, "there is none, so nobody can stake: `iono admin mint`")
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

async fn bid_window(chain: &Chain) -> Result<Finding> {
    let blocks = TermsWord::read([chain.tokens().termsWord().call().await.or_call(UNREAD)?]).bid_blocks;
    let Some(time) = preflight::block_time(chain).await? else {
        return Ok(finding(
            "bid window",
            State::Later,
            format!("{blocks} blocks; the chain has too few to show their time"),
        ));
    };
    let (needed, present) = (preflight::bid_blocks(time), format!("{blocks} blocks of {time:?}"));
    // The measured time varies, so only a window that is clearly too short counts.
    Ok(if u64::from(blocks) * 4 < needed * 3 {
        let advice = format!("set bid-blocks={needed} with `iono admin terms set`");
        finding(
            "bid window",
            State::Lacks,
            format!("{present} are too short for providers with a slow RPC: {advice}"),
        )
    } else {
        finding("bid window", State::Ok, present)
    })
}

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

/// Contracts that act by a role, and accounts that have one without being an administrator.
fn rights(chain: &Chain, roles: &[Role]) -> Finding {
    let book = &chain.book;
    let needed = [(1, book.arbiter), (2, book.era_manager), (3, book.era_manager), (4, book.guardian)];
    let lacking = needed.into_iter().filter(|(role, contract)| !roles[*role].is_held_by(*contract));
    let describe = |(role, contract): (usize, Option<_>)| {
        Some(format!("{} is no {}", book.name_of(contract?)?, roles[role].role))
    };
    let mut lacks: Vec<String> = lacking.filter_map(describe).collect();
    lacks.extend(roles[0].holders.is_empty().then(|| "nobody is the administrator".to_owned()));
    let others = roles[1..ROLES.len()].iter().flat_map(|role| {
        let is_known = |holder: &&Holder| {
            roles[0].is_held_by(Some(holder.address)) || book.name_of(holder.address).is_some()
        };
        let others = role.holders.iter().filter(move |holder| !is_known(holder));
        others.map(|holder| format!("{} is a {}", holder.address, role.role))
    });
    let others: Vec<String> = others.collect();
    if !lacks.is_empty() {
        finding("rights", State::Lacks, lacks.join("; "))
    } else if !others.is_empty() {
        let advice = "unless that is meant, call `revokeRole` of the AccessManager";
        finding("rights", State::Later, format!("{}, but no administrator: {advice}", others.join(", ")))
    } else {
        finding("rights", State::Ok, "all contracts have their roles")
    }
}

async fn governance(chain: &Chain, roles: &[Role]) -> Result<Finding> {
    let limit = IMintLimit::new(chain.book.spon, &chain.rpc).mintLimit().call().await;
    let unlimited =
        if limit.is_ok_and(|limit| limit.from.is_zero()) { ", and minting has no limit" } else { "" };
    Ok(if !roles[0].is_held_by(chain.book.timelock) {
        finding("votes", State::Later, format!("they decide nothing yet{unlimited}: `iono admin hand-over`"))
    } else if roles[0].holders.len() > 1 {
        finding(
            "votes",
            State::Later,
            "an administrator governs beside them: `iono admin hand-over --renounce`",
        )
    } else {
        finding("votes", State::Ok, "they govern alone")
    })
}
