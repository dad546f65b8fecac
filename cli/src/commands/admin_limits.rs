//! `iono admin judge limit`, `mint-limit` and `min-version`: limits whose tightening or raising has a delay. Also `mint`.

use alloy::primitives::{Address, U256};
use iono_bindings::{IArbiter, IERC20, IMintLimit, IMintable, IRewardRules};
use iono_client::chain::{CallContext, Chain};
use iono_client::eras::{Eras, deployed, hundredths};
use iono_client::spon::Spon;
use iono_client::time::format_span;
use iono_client::token::Tokens;
use iono_client::tx::Step;
use iono_client::{Error, ErrorKind, Result};
use serde::Serialize;

use super::sent::send_only;
use crate::context::Context;
use crate::output::Report;

/// Days of emission in the first mint limit: the window, its rounding, and budgets that are carried over.
const EMISSION_DAYS: u64 = 45;
/// The first mint limit also has a fiftieth of the supply.
const SUPPLY_DIVISOR: u64 = 50;

/// A limit, and the one that was set last.
#[derive(Serialize)]
struct Limit<T> {
    present: T,
    next: T,
    /// Unix seconds, or for versions the era.
    from: u64,
}

#[derive(Serialize)]
struct LimitSet<T> {
    next: T,
}

impl<T: PartialEq> Limit<T> {
    async fn describe(&self, chain: &Chain, show: impl Fn(&T) -> String) -> Result<String> {
        if self.present == self.next {
            return Ok(show(&self.present));
        }
        let left = format_span(self.from.saturating_sub(chain.head().await?.1));
        Ok(format!("{}; in {left}: {}", show(&self.present), show(&self.next)))
    }
}

pub(super) async fn slash_limit(context: &Context, next: Option<u16>) -> Result<Report> {
    let chain = context.chain().await?;
    let arbiter = chain.arbiter()?;
    let read = arbiter.slashLimit().call().await.or_lacking("limit on slashes")?;
    let limit: Limit<u16> = Limit {
        present: read.bp.saturating_to(),
        next: read.nextBp.saturating_to(),
        from: read.from.saturating_to(),
    };
    let show = |bp: &u16| format!("judges take at most {}% of a stake in an unbonding time", hundredths(*bp));
    let Some(next) = next else { return Ok(Report::new(&limit, limit.describe(&chain, show).await?)) };
    let call = IArbiter::setSlashLimitCall { bp: U256::from(next) };
    let step = Step::new("set_slash_limit", "set the slash limit", *arbiter.address(), &call);
    let when = if next > limit.present { "after an unbonding time" } else { "from now on" };
    send_only(context, step, LimitSet { next }, format!("{when}, {}", show(&next))).await
}

pub(super) async fn mint_limit(context: &Context, next: Option<&str>) -> Result<Report> {
    let chain = context.chain().await?;
    let read = IMintLimit::new(chain.book.spon, &chain.rpc).mintLimit().call().await;
    let read = read.or_lacking("limit on minting")?;
    let limit = Limit {
        present: Spon::from(read.tokens),
        next: read.nextTokens.into(),
        from: read.from.saturating_to(),
    };
    let show = |spon: &Spon| format!("at most {spon} SPON are minted in 30 days");
    let Some(next) = next else { return Ok(Report::new(&limit, limit.describe(&chain, show).await?)) };
    let tokens = Tokens::load(&chain).await?.by_id(0)?.parse(next)?;
    let when = if tokens > read.tokens { "after 30 days" } else { "from now on" };
    let text = format!("{when}, {}", show(&tokens.into()));
    send_only(context, set_mint_limit(&chain, tokens), LimitSet { next: Spon::from(tokens) }, text).await
}

#[derive(Serialize)]
struct Minted {
    to: Address,
    amount: Spon,
}

pub(super) async fn mint(context: &Context, amount: &str, to: Address) -> Result<Report> {
    let chain = context.chain().await?;
    let amount = Tokens::load(&chain).await?.by_id(0)?.parse(amount)?;
    if amount.is_zero() {
        return Err(Error::new(ErrorKind::Usage, "the amount is above zero"));
    }
    let spon = Spon::from(amount);
    let step =
        Step::new("mint", format!("mint {spon} SPON"), chain.book.spon, &IMintable::mintCall { to, amount });
    send_only(context, step, Minted { to, amount: spon }, format!("{to} got {spon} new SPON")).await
}

/// The step that sets the first mint limit; `None` if there is one, or the market cannot have one.
pub(super) async fn first_mint_limit(chain: &Chain) -> Result<Option<Step>> {
    let limit = match IMintLimit::new(chain.book.spon, &chain.rpc).mintLimit().call().await {
        Err(error) if iono_bindings::revert_from_call(&error).is_some() => return Ok(None),
        limit => limit.or_call("cannot read the mint limit")?,
    };
    if !limit.from.is_zero() {
        return Ok(None);
    }
    let unread = "cannot read supply and emission";
    let supply = IERC20::new(chain.book.spon, &chain.rpc).totalSupply().call().await.or_call(unread)?;
    let eras = Eras::of(chain.clone()).await?;
    let steps = eras.rules.emission().call().await.or_call(unread)?;
    let present = steps.iter().rposition(|step| step.fromEra <= eras.era).unwrap_or(0);
    let per_era = steps[present..].iter().map(|step| U256::from(step.perEra)).max().unwrap_or_default();
    let length = iono_bindings::IEraClock::new(chain.book.era_clock, &chain.rpc).LENGTH().call().await;
    let count = U256::from(EMISSION_DAYS * 86_400).div_ceil(length.or_call(unread)?.max(U256::ONE));
    Ok(Some(set_mint_limit(chain, per_era * count + supply / U256::from(SUPPLY_DIVISOR))))
}

fn set_mint_limit(chain: &Chain, tokens: U256) -> Step {
    let doing = format!("limit minting to {} SPON in 30 days", Spon::from(tokens));
    Step::new("set_mint_limit", doing, chain.book.spon, &IMintLimit::setMintLimitCall { tokens })
}

pub(super) async fn min_version(context: &Context, next: Option<u32>) -> Result<Report> {
    let chain = context.chain().await?;
    let at = deployed(chain.book.reward_rules)?;
    let read = IRewardRules::new(at, &chain.rpc).minVersion().call().await.or_lacking("minimum version")?;
    let limit: Limit<u32> = Limit {
        present: read.present.saturating_to(),
        next: read.next.saturating_to(),
        from: read.fromEra.saturating_to(),
    };
    let Some(version) = next else {
        let later =
            (limit.next != limit.present).then(|| format!("; from era {} on {}", limit.from, limit.next));
        let text = format!("providers need version {}{}", limit.present, later.unwrap_or_default());
        return Ok(Report::new(&limit, text));
    };
    let step = Step::new(
        "set_min_version",
        "set the minimum version",
        at,
        &IRewardRules::setMinVersionCall { version },
    );
    let text = format!("after 14 eras, providers need version {version}");
    send_only(context, step, LimitSet { next: version }, text).await
}
