//! The bid engine: decides on each order, reserves capacity, bids, and stores the reasons (SP-27).

mod decider;
mod direct;
pub mod engine;
mod late;
pub mod lost_bid;
pub mod not_bidding;
mod outcome;
mod script_pricer;
mod selection;
mod throttle;
