//! The limit of what all requests may spend while the server runs.

use iono_client::token::Token;
use iono_client::{Amount, Error, ErrorKind, Result, U256};
use parking_lot::Mutex;
use serde::Serialize;

pub(super) struct Spending {
    token: Token,
    limit: U256,
    left: Mutex<U256>,
}

#[derive(Serialize)]
pub(super) struct SpendingView {
    limit: Amount,
    left: Amount,
    token: String,
}

impl Spending {
    pub(super) fn new(token: Token, limit: &str) -> Result<Self> {
        let limit = token.parse(limit)?;
        Ok(Self { token, limit, left: Mutex::new(limit) })
    }

    /// Takes the most that a request can cost.
    pub(super) fn reserve(&self, amount: U256) -> Result<()> {
        let mut left = self.left.lock();
        if amount > *left {
            let cost = self.token.show(amount);
            let left = self.token.show(*left);
            let why = format!("this can cost {cost}, and {left} of the server's limit are left");
            return Err(Error::new(ErrorKind::Funds, why));
        }
        *left -= amount;
        Ok(())
    }

    /// Gives back what a request has reserved, and has not spent.
    pub(super) fn release(&self, amount: U256) {
        *self.left.lock() += amount;
    }

    pub(super) fn view(&self) -> SpendingView {
        SpendingView {
            limit: self.token.amount(self.limit),
            left: self.token.amount(*self.left.lock()),
            token: self.token.symbol.clone(),
        }
    }
}
