//! A vault's money. All times are the chain's.
//!
//! | question | module |
//! |---|---|
//! | What rent is due? | [`rent`] |
//! | What has the indexer counted and signed for a payee? | [`earnings`] |
//! | What does a holder bill, and when does it stop working? | [`ledger`] |
//! | Which debts does an indexer believe when it is new to a vault? | [`handover`] |
//! | How much does a channel reserve, and when does it end? | [`channels`] |
//! | Who gets scarce money? | [`shortage`] |
//! | How much may the indexer reserve in a day? | [`limit`] |
//! | When is the owner warned? | [`outlook`] |
//!
//! [`top_up`] computes what an owner has to add to a fund that is short of money.

pub mod channels;
pub mod earnings;
pub mod handover;
pub mod ledger;
pub mod limit;
pub mod outlook;
pub mod rent;
pub mod shortage;
pub mod top_up;

#[cfg(test)]
pub(crate) mod fixtures;
