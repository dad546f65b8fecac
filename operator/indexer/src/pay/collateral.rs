//! Keeps a vault's [`collateral`] reserved, and stops uploads while the fund is too small for it (SB-7).
//!
//! The *collateral* is a month's rent that stays reserved in the holders' channels without being owed.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::SeqCst;

use iono_storage_api::{Code, FundView, ServiceError};
use iono_storage_rules::payouts::collateral::{self, Gap};

use crate::channels::Channels;
use crate::vault::Vault;

pub(crate) struct Collateral {
    vault: Arc<Vault>,
    /// The fund was short of its collateral when it was last read.
    was_short: AtomicBool,
}

impl Collateral {
    pub(super) fn new(vault: Arc<Vault>) -> Self {
        Self { vault, was_short: AtomicBool::new(false) }
    }

    /// Raises the channels whose collateral is too small.
    pub(super) async fn top_up(&self, view: &mut FundView) -> Result<(), ServiceError> {
        let gaps = self.affordable_gaps(view).await?;
        let raises = collateral::raises(&gaps, view);
        for (gap, amount) in gaps.iter().zip(raises) {
            Channels::of(&self.vault).raise(view, &gap.channel.key, amount).await?;
        }
        Ok(())
    }

    /// Fails while the fund lacks money for the collateral. It then reads the chain each time, so a top-up counts at once.
    pub(crate) async fn require_funded(&self) -> Result<(), ServiceError> {
        if self.was_short.load(SeqCst) {
            let view = self.vault.read_fund().await?;
            self.affordable_gaps(&view).await?;
        }
        Ok(())
    }

    /// Finds what each channel lacks. It fails, and remembers that, if the fund's free money is less than the sum.
    async fn affordable_gaps(&self, view: &FundView) -> Result<Vec<Gap>, ServiceError> {
        let nominal_price = self.vault.parts.market.nominal_prices().await?.storage;
        let gaps = collateral::gaps(&self.vault.members.all(), nominal_price, view);
        let shortfall = collateral::shortfall(&gaps, view);
        self.was_short.store(!shortfall.is_zero(), SeqCst);
        if shortfall.is_zero() {
            return Ok(gaps);
        }
        let shortfall = view.token.show(shortfall);
        Err(Code::Unpaid.because(format_args!(
            "the fund lacks {shortfall} to set a month's rent aside as collateral, so uploads stop"
        )))
    }
}
