//! The limit of what all requests may spend together. Amounts are in the token's smallest unit.
//!
//! An operation takes the most that it can cost from the limit before it pays. What has turned out cheaper comes back.

use std::collections::BTreeMap;

use iono_client::token::Token;
use iono_client::{Amount, Error, ErrorKind, Result, U256};
use parking_lot::Mutex;
use schemars::JsonSchema;
use serde::Serialize;

/// What money is taken for.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Subject {
    Lease(u64),
    Job(String),
    Service(String),
    /// The vault of the service with this name.
    Vault(String),
}

pub(crate) struct Limit {
    token: Token,
    total: U256,
    ledger: Mutex<Ledger>,
}

struct Ledger {
    left: U256,
    taken: BTreeMap<Subject, U256>,
}

/// The spending limit, in whole tokens.
#[derive(Debug, Serialize, JsonSchema)]
pub struct Spending {
    /// The most that all requests may spend together, not counting gas.
    pub limit: Amount,
    /// What is neither spent nor reserved.
    pub left: Amount,
    /// Symbol of the payment token.
    pub token: String,
}

/// Money that is taken for something that does not exist yet. It comes back when this is dropped.
#[must_use]
pub(crate) struct Reservation<'a> {
    limit: &'a Limit,
    amount: U256,
}

impl Limit {
    pub(crate) fn new(token: Token, total: U256) -> Self {
        Self { token, total, ledger: Mutex::new(Ledger { left: total, taken: BTreeMap::new() }) }
    }

    pub(crate) fn reserve(&self, amount: U256) -> Result<Reservation<'_>> {
        let mut ledger = self.ledger.lock();
        if amount > ledger.left {
            let cost = self.token.show(amount);
            let left = self.token.show(ledger.left);
            return Err(refusal(format!("this can cost {cost}, and {left} of the server's limit are left")));
        }
        ledger.left -= amount;
        Ok(Reservation { limit: self, amount })
    }

    /// Reserves all that is left.
    pub(crate) fn reserve_rest(&self) -> Result<Reservation<'_>> {
        let amount = std::mem::take(&mut self.ledger.lock().left);
        if amount.is_zero() {
            return Err(refusal("nothing of the server's limit is left".to_owned()));
        }
        Ok(Reservation { limit: self, amount })
    }

    /// Takes an amount for something that exists, and is paid in `token`.
    pub(crate) fn take(&self, subject: Subject, token: &Token, amount: U256) -> Result<()> {
        self.require_token(&token.symbol, token.id == self.token.id)?;
        self.reserve(amount)?.assign(subject);
        Ok(())
    }

    /// Refuses a payment in another token than the limit's, since the limit could not count it.
    pub(crate) fn require_token(&self, symbol: &str, is_own: bool) -> Result<()> {
        if is_own {
            return Ok(());
        }
        let why = format!("this is paid in {symbol}, and the server's limit is in {}", self.token.symbol);
        Err(Error::new(ErrorKind::Usage, why).hint(format!("start a server with --token {symbol}")))
    }

    pub(crate) fn left(&self) -> U256 {
        self.ledger.lock().left
    }

    pub(crate) fn total(&self) -> U256 {
        self.total
    }

    /// What is taken for a subject; `None` if no request has paid for it.
    pub(crate) fn taken(&self, subject: &Subject) -> Option<U256> {
        self.ledger.lock().taken.get(subject).copied()
    }

    /// Gives back what was taken for a subject beyond its cost.
    pub(crate) fn settle(&self, subject: &Subject, cost: U256) {
        self.reduce(subject, |taken| taken.saturating_sub(cost));
    }

    /// Gives back an amount, but never more than was taken for the subject.
    pub(crate) fn give_back(&self, subject: &Subject, amount: U256) {
        self.reduce(subject, |taken| taken.min(amount));
    }

    /// Counts all that is taken for a subject as spent for good. A later job, lease or service with the same name or
    /// number then cannot get that money back.
    pub(crate) fn forget(&self, subject: &Subject) {
        self.ledger.lock().taken.remove(subject);
    }

    fn reduce(&self, subject: &Subject, unspent_part: impl FnOnce(U256) -> U256) {
        let mut ledger = self.ledger.lock();
        let Some(taken) = ledger.taken.get_mut(subject) else { return };
        let unspent = unspent_part(*taken);
        *taken -= unspent;
        ledger.left += unspent;
    }

    pub(crate) fn spending(&self) -> Spending {
        Spending {
            limit: self.token.amount(self.total),
            left: self.token.amount(self.ledger.lock().left),
            token: self.token.symbol.clone(),
        }
    }
}

fn refusal(why: String) -> Error {
    Error::new(ErrorKind::Funds, why).hint(
        "nothing is paid; lower the budget, price, duration or a service's deposit, or end what runs: a job without a \
         budget reserves all that is left",
    )
}

impl Reservation<'_> {
    pub(crate) fn amount(&self) -> U256 {
        self.amount
    }

    /// Keeps the money taken, until the subject is settled.
    pub(crate) fn assign(mut self, subject: Subject) {
        *self.limit.ledger.lock().taken.entry(subject).or_default() += std::mem::take(&mut self.amount);
    }

    /// Counts the money as spent for good. This is for a payment whose outcome is unknown, as after a timeout.
    pub(crate) fn keep(mut self) {
        self.amount = U256::ZERO;
    }
}

impl Drop for Reservation<'_> {
    fn drop(&mut self) {
        self.limit.ledger.lock().left += self.amount;
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use iono_client::Address;

    use super::*;

    const LEASE: Subject = Subject::Lease(1);

    fn token(id: u16) -> Token {
        let symbol = format!("T{id}");
        Token { id, symbol, asset: Address::ZERO, decimals: 0, enabled: true, spon: false, price: 1 }
    }

    pub(crate) fn limit_of_ten() -> Limit {
        Limit::new(token(1), U256::from(10))
    }

    fn left(limit: &Limit) -> String {
        limit.spending().left.plain()
    }

    #[test]
    fn a_reservation_comes_back_unless_it_is_assigned_or_kept() {
        let limit = limit_of_ten();
        drop(limit.reserve(U256::from(10)).unwrap());
        limit.reserve(U256::from(3)).unwrap().assign(LEASE);
        limit.reserve(U256::from(2)).unwrap().keep();
        assert_eq!(left(&limit), "5");
        assert_eq!(limit.reserve(U256::from(6)).err().unwrap().kind, ErrorKind::Funds);

        let rest = limit.reserve_rest().unwrap();
        assert_eq!(rest.amount(), U256::from(5));
        assert_eq!(limit.reserve_rest().err().unwrap().kind, ErrorKind::Funds);
    }

    #[test]
    fn no_more_comes_back_than_was_taken() {
        let limit = limit_of_ten();
        limit.take(LEASE, &token(1), U256::from(6)).unwrap();
        limit.settle(&LEASE, U256::from(7));
        limit.give_back(&Subject::Lease(2), U256::from(100));
        assert_eq!(left(&limit), "4");

        limit.settle(&LEASE, U256::from(2));
        limit.settle(&LEASE, U256::from(2));
        assert_eq!(left(&limit), "8");

        limit.give_back(&LEASE, U256::from(100));
        assert_eq!(left(&limit), "10");
    }

    #[test]
    fn what_a_forgotten_subject_has_spent_stays_spent() {
        let limit = limit_of_ten();
        limit.take(LEASE, &token(1), U256::from(6)).unwrap();
        limit.forget(&LEASE);
        limit.take(LEASE, &token(1), U256::from(1)).unwrap();
        limit.give_back(&LEASE, U256::from(100));
        assert_eq!(left(&limit), "4");
    }

    #[test]
    fn another_token_is_refused() {
        let limit = limit_of_ten();
        let refused = limit.take(LEASE, &token(2), U256::from(1)).unwrap_err();
        assert_eq!(refused.message, "this is paid in T2, and the server's limit is in T1");
        assert_eq!(left(&limit), "10");
    }
}
