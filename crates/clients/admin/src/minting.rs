//! Mints SPON, and limits what all minters together can mint in 30 days.

#[cfg(test)]
mod tests;

use alloy::primitives::{Address, U256};
use iono_bindings::successions::IAccessManaged;
use iono_bindings::{EmissionStep, IERC20, IEraClock, IMintLimit, IMintable, Stage};
use iono_client::chain::{CallContext as _, Chain};
use iono_client::eras::Eras;
use iono_client::spon::Spon;
use iono_client::tx::{Step, StepReceipt};
use iono_client::{Client, Error, ErrorKind, Result};
use iono_time::DAY;
use serde::Serialize;

use crate::{Limit, SPON_ID};

/// The first mint limit has room for the emission of this many days. That covers the limit's window of 30 days, the
/// rounding of that window, and budgets that earlier eras have carried over.
const EMISSION_DAYS: u64 = 45;
/// The first mint limit also has a fiftieth of the supply.
const SUPPLY_DIVISOR: u64 = 50;

/// New SPON.
#[derive(Debug, Clone, Serialize)]
pub struct Minted {
    /// The account that has received the new SPON.
    pub to: Address,
    /// The SPON that were minted.
    pub amount: Spon,
    /// The transactions that were sent.
    pub transactions: Vec<StepReceipt>,
}

/// A new mint limit.
#[derive(Debug, Clone)]
pub struct MintLimitSet {
    /// The new mint limit.
    pub next: Spon,
    /// Whether it is above the present one, and so counts only after 30 days.
    pub is_raise: bool,
    /// The transaction that was sent.
    pub receipt: StepReceipt,
}

/// Mints whole SPON for an account.
pub async fn mint(client: &Client, spon: &str, to: Address) -> Result<Minted> {
    let wei = parse_spon(client, spon).await?;
    if wei.is_zero() {
        return Err(Error::new(ErrorKind::Usage, "the amount is above zero"));
    }
    let amount = Spon::from(wei);
    let call = IMintable::mintCall { to, amount: wei };
    let step = Step::new("mint", format!("mint {amount} SPON"), client.chain().book.spon, &call);
    Ok(Minted { to, amount, transactions: vec![client.send(step).await?] })
}

/// Reads the mint limit.
pub async fn limit(chain: &Chain) -> Result<Limit<Spon>> {
    let limit = limit_in_wei(chain).await?;
    Ok(Limit { present: limit.present.into(), next: limit.next.into(), from: limit.from })
}

/// Sets the mint limit, in whole SPON.
pub async fn set_limit(client: &Client, spon: &str) -> Result<MintLimitSet> {
    let before = limit_in_wei(client.chain()).await?;
    let wei = parse_spon(client, spon).await?;
    let receipt = client.send(limit_step(client.chain(), wei)).await?;
    Ok(MintLimitSet { next: wei.into(), is_raise: wei > before.present, receipt })
}

/// Whether this market's governance has the authority over SPON, which can also be its predecessor's or its successor's.
pub(crate) async fn governs_spon(chain: &Chain) -> Result<bool> {
    let authority = IAccessManaged::new(chain.book.spon, &chain.rpc).authority().call().await;
    Ok(authority.or_call("cannot read who governs SPON")? == chain.book.access_manager)
}

/// The step that sets the first mint limit; `None` if there is one, or the market cannot have one.
pub(crate) async fn first_limit_step(chain: &Chain) -> Result<Option<Step>> {
    if !governs_spon(chain).await? {
        return Ok(None);
    }
    let limit = match IMintLimit::new(chain.book.spon, &chain.rpc).mintLimit().call().await {
        Err(error) if iono_bindings::revert_from_call(&error).is_some() => return Ok(None),
        limit => limit.or_call("cannot read the mint limit")?,
    };
    let was_set = !limit.from.is_zero();
    if was_set {
        return Ok(None);
    }
    let unread = "cannot read supply and emission";
    let supply = IERC20::new(chain.book.spon, &chain.rpc).totalSupply().call().await.or_call(unread)?;
    let per_era = if chain.book.lacks(Stage::Slark) {
        U256::ZERO
    } else {
        let eras = Eras::of(chain.clone()).await?;
        let schedule = eras.rules.emission().call().await.or_call(unread)?;
        highest_coming_emission(&schedule, eras.era)
    };
    let era_seconds =
        IEraClock::new(chain.book.era_clock, &chain.rpc).LENGTH().call().await.or_call(unread)?;
    Ok(Some(limit_step(chain, first_limit(per_era, era_seconds, supply))))
}

/// The most that the present era or any later one mints.
fn highest_coming_emission(schedule: &[EmissionStep], era: u32) -> U256 {
    let present = schedule.iter().rposition(|step| step.fromEra <= era).unwrap_or(0);
    schedule[present..].iter().map(|step| U256::from(step.perEra)).max().unwrap_or_default()
}

/// A limit in wei that leaves room for the rewards, and a little for governance.
fn first_limit(per_era: U256, era_seconds: U256, supply: U256) -> U256 {
    let eras = U256::from(EMISSION_DAYS * DAY).div_ceil(era_seconds.max(U256::ONE));
    per_era * eras + supply / U256::from(SUPPLY_DIVISOR)
}

async fn limit_in_wei(chain: &Chain) -> Result<Limit<U256>> {
    let spon = IMintLimit::new(chain.book.spon, &chain.rpc);
    let limit = spon.mintLimit().call().await.or_lacking("limit on minting")?;
    Ok(Limit { present: limit.tokens, next: limit.nextTokens, from: limit.from.saturating_to() })
}

fn limit_step(chain: &Chain, wei: U256) -> Step {
    let doing = format!("limit minting to {} SPON in 30 days", Spon::from(wei));
    Step::new("set_mint_limit", doing, chain.book.spon, &IMintLimit::setMintLimitCall { tokens: wei })
}

async fn parse_spon(client: &Client, text: &str) -> Result<U256> {
    client.tokens().await?.by_id(SPON_ID)?.parse(text)
}
