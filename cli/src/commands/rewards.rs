//! `iono rewards`: claims, settings of stakers and owners, and closed eras (SP-4, SP-47, SP-49).
//!
//! An era is the period of rewards, a day by default. Keepers, which anybody may run, close eras and carry out
//! automatic claims. A pool is all stake at one provider. `classes` is an optional distributor, in which the providers
//! of each class of work share a pot.

use iono_client::Result;
use iono_client::eras::hundredths;
use iono_client::rewards::{Classes, ClosedEras, Earned, LicenseEarnings, RewardPool, RewardStatement};

use crate::args::rewards::{AutoClaim, Rewards};
use crate::context::Context;
use crate::output::{Report, table};

pub(crate) async fn run(context: &Context, args: Rewards) -> Result<Report> {
    let rewards = context.client().await?.rewards().await?;
    let or_own = async |account| match account {
        Some(account) => Ok(account),
        None => context.address().await,
    };
    Ok(match args {
        Rewards::Show { account, eras } => {
            show(context, &rewards.statement(or_own(account).await?, eras).await?, eras)
        }
        Rewards::Claim { account } => {
            let claimed = rewards.claim(or_own(account).await?).await?;
            let text = if claimed.transactions.is_empty() {
                "there is nothing to claim".to_owned()
            } else {
                format!("{} SPON paid, {} SPON delegated", claimed.paid, claimed.delegated)
            };
            Report::new(&claimed, text)
        }
        Rewards::Classes { provider, enter, exit, claim } => classes(&match (enter, claim) {
            (true, _) => rewards.enter_classes(provider, exit).await?,
            (_, true) => rewards.claim_classes(provider).await?,
            _ => rewards.classes(provider).await?,
        }),
        Rewards::Eras { last } => closed_eras(context, &rewards.closed_eras(last).await?),
        Rewards::Commission { provider, bp } => {
            let set = rewards.set_commission(provider, bp).await?;
            let percent = hundredths(bp);
            let from = set.from_era;
            let era = rewards.era();
            let text = format!("provider {provider} takes {percent}% from era {from} on; this is era {era}");
            Report::new(&set, text)
        }
        Rewards::Auto { provider, mode } => {
            let what = match mode {
                AutoClaim::Off => "wait for your claim",
                AutoClaim::Pay => "are paid to you after each era",
                AutoClaim::Restake => "are delegated to it after each era",
            };
            let text = format!("your rewards from provider {provider} {what}");
            Report::new(&rewards.set_auto_claim(provider, mode.into()).await?, text)
        }
        Rewards::DelegateTo { provider } => {
            let text = format!(
                "80% of your licenses' earnings are delegated to provider {provider}, and 20% paid to you"
            );
            Report::new(&rewards.delegate_to(provider).await?, text)
        }
    })
}

fn classes(shown: &Classes) -> Report {
    let rows = shown.classes.iter().map(|class| {
        let credit = class.credit.map_or("-".to_owned(), |credit| credit.to_string());
        vec![
            class.class.to_owned(),
            class.pot.to_string(),
            class.members.to_string(),
            class.share.to_string(),
            credit,
        ]
    });
    let era = shown.era.map_or("no era".to_owned(), |era| format!("era {era}"));
    let rows = table(&["CLASS", "SPON", "MEMBERS", "SHARE", "CREDIT"], rows);
    Report::new(
        shown,
        format!(
            "provider {} has entered {era}; {} SPON are left for later eras\n{rows}",
            shown.provider, shown.free
        ),
    )
}

fn closed_eras(context: &Context, eras: &ClosedEras) -> Report {
    context.output.note(&format!("this is era {}; {} records wait for a keeper", eras.era, eras.pending));
    let rows = eras.closed.iter().map(|era| {
        let sums =
            [era.minted, era.liveness, era.bonus, era.licenses, era.foundation].map(|spon| spon.to_string());
        [era.era.to_string(), era.records.to_string()].into_iter().chain(sums).collect()
    });
    Report::new(
        eras,
        table(&["ERA", "RECORDS", "MINTED", "LIVENESS", "BONUS", "LICENSES", "FOUNDATION"], rows),
    )
}

fn show(context: &Context, statement: &RewardStatement, count: u32) -> Report {
    let RewardStatement { account, pools, earned, .. } = statement;
    let LicenseEarnings { liquid, to_delegate, .. } = statement.licenses;
    let mut parts = Vec::new();
    if !pools.is_empty() {
        parts.push(table(
            &["PROVIDER", "TIER", "STAKED", "CLAIMABLE", "NEXT ERA", "COMMISSION", "AUTO"],
            pools.iter().map(pool_row),
        ));
    }
    if liquid.0 + to_delegate.0 != 0 {
        parts.push(format!("licenses: {liquid} SPON to pay out, {to_delegate} SPON to delegate"));
    }
    if !parts.is_empty() {
        parts.push(format!("{} SPON can be claimed", statement.claimable));
    }
    if earned.is_empty() {
        context.output.note(&format!("{account} earned nothing in the last {count} eras"));
    } else {
        parts.push(table(&["ERA", "FROM", "SPON"], earned.iter().map(earned_row)));
    }
    Report::new(statement, parts.join("\n\n"))
}

fn pool_row(pool: &RewardPool) -> Vec<String> {
    let changes = pool
        .commission_changes
        .iter()
        .map(|change| format!(", {}% from era {}", hundredths(change.bp), change.from_era));
    vec![
        pool.provider.to_string(),
        pool.tier.to_string(),
        pool.staked.to_string(),
        pool.claimable.to_string(),
        pool.next_era.map_or_else(|| "unknown".to_owned(), |spon| spon.to_string()),
        format!("{}%{}", hundredths(pool.commission_bp), changes.collect::<String>()),
        format!("{:?}", pool.auto).to_lowercase(),
    ]
}

fn earned_row(earned: &Earned) -> Vec<String> {
    let from =
        earned.provider.map_or_else(|| "licenses".to_owned(), |provider| format!("provider {provider}"));
    vec![earned.era.to_string(), from, earned.spon.to_string()]
}
