//! What an era mints; the same results as `EraBudgets.sol` below SPON's cap.

use iono_bindings::EraRules;

use crate::math::{BP, mul_div};

const MAX_CARRIED_BUDGETS: u128 = 7;

/// Classes of rewards, in the order of the contracts' arrays.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Class {
    /// For proven capacity.
    Liveness,
    /// For fees.
    Bonus,
    /// For Slark licenses.
    Licenses,
}

/// What an era pays, by class.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Funds {
    /// Sums over its records.
    pub totals: [u128; 3],
    /// What they get.
    pub funds: [u128; 3],
}

impl Funds {
    /// What a part of a class's total gets.
    #[must_use]
    pub fn scale(&self, class: Class, part: u128) -> u128 {
        match self.totals[class as usize] {
            0 => part,
            total => mul_div(part, self.funds[class as usize], total),
        }
    }
}

/// What one era leaves to the next.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Budget {
    carried: [u128; 3],
    /// Shares of penalties that the licenses get.
    pub reporter_shares: u128,
}

impl Budget {
    /// Closes an era. Returns its funds and what is minted, the foundation's part included.
    pub fn close(&mut self, rules: &EraRules, emission: u128, totals: [u128; 3]) -> (Funds, u128) {
        let [budgets @ .., mut minted] = rules.split.map(|part| mul_div(emission, part.into(), BP));
        let funds = std::array::from_fn(|class| {
            let available = budgets[class] + std::mem::take(&mut self.carried[class]);
            if totals[class] == 0 {
                self.carried[class] = available.min(MAX_CARRIED_BUDGETS * budgets[class]);
                return 0;
            }
            if class == Class::Licenses as usize {
                minted += available;
                return available + std::mem::take(&mut self.reporter_shares);
            }
            minted += available.min(totals[class]);
            available.min(totals[class])
        });
        (Funds { totals, funds }, minted)
    }
}
