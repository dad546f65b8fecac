//! Bonds of functions, and ratings by their nodes (SS-10, SS-11).
//!
//! A *bond* is SPON with which a function's owner vouches for it. The owner gets it back after a period of notice. If a
//! committee has *flagged* the function for a banned activity, the bond can go to the insurance fund instead.

use alloy::primitives::{B256, U256};
use iono_bindings::IFunctionFlags;
use iono_client::Result;
use iono_client::tx::{Step, StepReceipt};

use crate::Economy;
use crate::committees::Power;

/// What happens to a function's bond.
#[derive(Debug, Clone, Copy)]
pub enum BondChange<'a> {
    /// The function's owner adds whole SPON to the bond.
    Add(&'a str),
    /// The function's owner gives notice.
    Notice,
    /// The function's owner takes the bond back after the notice.
    Withdraw,
    /// Anybody gives the bond of a flagged function to insurance.
    Forfeit,
}

impl Economy {
    /// Changes the bond of a function.
    pub async fn change_bond(&self, id: B256, change: BondChange<'_>) -> Result<Vec<StepReceipt>> {
        let at = Power::Flags.contract(&self.chain().book)?;
        let step = match change {
            BondChange::Add(amount) => {
                let tokens = Self::spon(amount)?;
                let step = Step::new("bond", "add to the bond", at, &IFunctionFlags::bondCall { id, tokens });
                return self.pay(self.chain().book.spon, U256::from(tokens), step).await;
            }
            BondChange::Notice => {
                Step::new("unbond", "give the bond its notice", at, &IFunctionFlags::unbondCall { id })
            }
            BondChange::Withdraw => {
                Step::new("withdraw_bond", "withdraw the bond", at, &IFunctionFlags::withdrawBondCall { id })
            }
            BondChange::Forfeit => {
                Step::new("forfeit", "give the bond to insurance", at, &IFunctionFlags::forfeitCall { id })
            }
        };
        Ok(vec![self.client.send(step).await?])
    }

    /// Rates a function as the provider of one of a version's nodes.
    pub async fn rate(&self, version: B256, node: usize, stars: u8) -> Result<Vec<StepReceipt>> {
        let at = Power::Flags.contract(&self.chain().book)?;
        let call = IFunctionFlags::rateCall { version, node: U256::from(node), stars };
        Ok(vec![self.client.send(Step::new("rate_function", "rate the function", at, &call)).await?])
    }
}
