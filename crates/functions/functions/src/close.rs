//! Ends a function, and takes budgets back.

use alloy::primitives::U256;
use iono_bindings::IFunctionBook;
use iono_client::tx::StepReceipt;
use iono_client::{Amount, Result};
use serde::Serialize;

use crate::function::Function;

/// What a close has done.
#[derive(Debug, Clone, Serialize)]
pub struct Closed {
    /// What the budgets have paid out.
    pub withdrawn: Amount,
    /// What they still hold.
    pub remaining: Amount,
    /// When to close again for the rest, in unix seconds.
    pub repeat_at: Option<u64>,
    /// Leases that open calls still need.
    pub leases: Vec<u64>,
    /// Those of the function's contract.
    pub transactions: Vec<StepReceipt>,
}

impl Function {
    /// Gives the account's budgets their notice, and withdraws those whose notice has ended. For the owner it also
    /// stops the function and its leases, and claims its fees.
    pub async fn close(&self, progress: &(dyn Fn(&str) + Sync)) -> Result<Closed> {
        let (me, (_, now)) = (self.client().address().await?, self.client().chain().head().await?);
        let (functions, is_owner, mut steps) = (&self.functions, me == self.info.owner, Vec::new());
        if is_owner && !(self.info.current.is_zero() && self.info.next.is_zero()) {
            steps.push(functions.step(
                "close_function",
                "close the function",
                &IFunctionBook::closeCall { id: self.id },
            ));
        }
        let mut withdrawn = 0;
        for (key, budget) in self.own_budgets().await? {
            if budget.closesAt == 0 {
                steps.push(functions.step(
                    "give_notice",
                    "give notice",
                    &IFunctionBook::giveNoticeCall { key },
                ));
            } else if budget.closesAt <= now {
                withdrawn += budget.balance + budget.reserved;
                steps.push(functions.step(
                    "withdraw",
                    "withdraw",
                    &IFunctionBook::withdrawCall { key, to: me },
                ));
            }
        }
        let sender = self.client().sender().await?;
        let mut transactions = sender.send_each(steps).await?;
        sender.finish()?;
        let mut leases = Vec::new();
        if is_owner {
            leases = self.again().await?.close_unused(progress).await?;
            transactions.extend(self.again().await?.claim_fees().await?);
        }
        let left = self.own_budgets().await?;
        let amount = |units: u128| self.token.amount(U256::from(units));
        Ok(Closed {
            withdrawn: amount(withdrawn),
            remaining: amount(left.iter().map(|(_, budget)| budget.balance + budget.reserved).sum()),
            repeat_at: left.iter().map(|(_, budget)| budget.closesAt).max(),
            leases,
            transactions,
        })
    }

    /// Moves the owner's fees to its ledger in escrow.
    pub async fn claim_fees(&self) -> Result<Option<StepReceipt>> {
        if self.info.earned == 0 {
            return Ok(None);
        }
        let call = IFunctionBook::claimFeesCall { id: self.id };
        self.client().send(self.functions.step("claim_fees", "claim the fees", &call)).await.map(Some)
    }
}
