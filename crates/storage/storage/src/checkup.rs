//! Answers what an owner asks of a backup: is it whole, is it fresh, does it work, and what does it owe?
//!
//! Holders are paid from the vault's *fund*. A *channel* reserves a part of it for one holder, and a *voucher* promises
//! all that the channel owes so far. The *nominal price* is a reference price that governance publishes.

mod obstacles;

use std::time::Duration;

use alloy_primitives::U256;
use iono_client::{Amount, Result};
use iono_storage_api::FundView;
use iono_storage_rules::journal::majority;
use iono_storage_rules::money::top_up::{HolderAccount, TopUp};
use iono_vault::{MONTH, Price};
use serde::Serialize;

use self::obstacles::Facts;
pub use self::obstacles::Obstacle;
use crate::damage::{self, Damage, Watch};
use crate::holders::HolderResponse;
use crate::pay;
use crate::runs::{self, Overdue, Run};
use crate::status::{self, Status};
use crate::undo::{self, UndoStatus};
use crate::vault::Vault;
use crate::verification::{Copies, Effort};

/// All that is known of a vault's health.
#[derive(Debug, Clone, Serialize)]
#[non_exhaustive]
pub struct Checkup {
    /// The vault's holders and costs.
    #[serde(flatten)]
    pub status: Status,
    /// How far back the vault can be read.
    pub undo: UndoStatus,
    /// The copies of the slice that is closest to being lost, by the holders' own lists.
    pub confirmed_copies: Option<Copies>,
    /// Why some objects cannot be read now.
    pub read_obstacle: Option<Obstacle>,
    /// Why nothing can be stored now.
    pub write_obstacle: Option<Obstacle>,
    /// What the holders that call the vault unpaid ask for together. `None` if there are none.
    pub debt: Option<Amount>,
    /// The money that the fund lacks for all debts, the collateral and a month's rent. The collateral is what each
    /// holder's channel has to reserve: 30 days of rent at the nominal price. `None` unless the vault is in want of
    /// money.
    pub top_up: Option<Amount>,
    /// The Unix time at which an object last changed or a backup last ran.
    pub written_at: Option<u64>,
    /// The large removals and overwrites that can still be undone, oldest first.
    pub damages: Vec<Damage>,
    /// The latest run of each folder that has a schedule.
    pub scheduled: Vec<Run>,
    /// The backups that have not run in time.
    pub overdue: Vec<Overdue>,
}

/// Gathers the checkup from the chain, the indexer, the holders and the journal.
pub(crate) async fn check(vault: &Vault, effort: Effort) -> Result<Checkup> {
    let examined = status::examine(vault, effort).await?;
    let undo_time = undo::time(vault).await;
    let mut status = examined.status;
    let watch = match damage::follow(vault, undo_time).await {
        Ok(watch) => watch,
        // The rest of the status is all the more useful when holders fail.
        Err(failure) => {
            status.add_problem(&format!("cannot look for large removals: {failure}"));
            Watch::default()
        }
    };
    let holders = &vault.journal.holders;
    let answers = match effort {
        Effort::Quick => holders.ask_present(vault.index()).await.answers,
        Effort::Thorough => pay::ask_all_holders(&vault.journal).await?,
    };
    let terms = vault.terms.get();
    let fund = &terms.fund;
    let descriptor = &terms.signed.descriptor;

    let nominal_price = holders.market.nominal_prices().await?.storage;
    let accounts: Vec<_> = answers.iter().map(|answer| account_of(answer, nominal_price, fund)).collect();
    let top_up = TopUp::of(&accounts, fund.fund.free, fund.cents(1));
    let unpaid: Vec<&HolderResponse> = answers.iter().filter(|answer| answer.state.is_unpaid).collect();
    let debts = unpaid.iter().map(|answer| pay::asked_amount(answer, fund));
    let debt = debts.reduce(U256::saturating_add);
    // A write needs the signatures of a majority, and enough holders for all its pieces.
    let needed_signers = majority(holders.present_providers().len(), descriptor.write_quorum());
    let facts = Facts {
        is_locked: undo_time.is_locked,
        is_closed: fund.fund.settings.manager.is_zero(),
        is_indexer_answering: examined.is_indexer_answering,
        // `top_up` is only this machine's estimate, and the indexer goes by its own account. So a lack of collateral
        // counts only if the indexer reports a problem too.
        lacks_collateral: top_up.lacks_collateral && examined.has_indexer_problem,
        answering_holders: answers.len(),
        unpaid_holders: unpaid.len(),
        needed_holders: needed_signers.max(descriptor.needed_holders()),
        weakest: examined.weakest,
    };
    let wants_money = facts.lacks_collateral || vault.alarm().is_some() || debt.is_some();
    let suggests_top_up = wants_money && !top_up.amount.is_zero();
    Ok(Checkup {
        status,
        undo: undo::status(vault).await?,
        confirmed_copies: examined.weakest,
        read_obstacle: facts.read_obstacle(),
        write_obstacle: facts.write_obstacle(),
        debt: debt.map(|debt| fund.token.amount(debt)),
        top_up: suggests_top_up.then(|| fund.token.amount(top_up.amount)),
        written_at: watch.written_at,
        damages: watch.damages(),
        scheduled: runs::scheduled(vault).await?,
        overdue: runs::overdue(vault).await?,
    })
}

/// What the fund needs for one holder, and how much money in the holder's channel no voucher has promised yet.
fn account_of(answer: &HolderResponse, nominal_price: Price, fund: &FundView) -> HolderAccount {
    let state = &answer.state;
    let channel = fund.channels_of(answer.provider).rfind(|channel| channel.is_lasting());
    let unpromised = channel.map_or(U256::ZERO, |channel| {
        let voucher = state.voucher.as_ref().filter(|voucher| voucher.key == channel.key);
        let promised = voucher.map_or(channel.paid, |voucher| U256::from(voucher.total));
        channel.limit.saturating_sub(promised)
    });
    HolderAccount {
        debt: pay::asked_amount(answer, fund),
        collateral: fund.units(fund.cost(nominal_price, state.bytes)),
        monthly_rent: fund.units(fund.rent(state.prices.storage, state.bytes, Duration::from_secs(MONTH))),
        unpromised,
    }
}
