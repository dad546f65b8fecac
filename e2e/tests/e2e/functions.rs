//! Functions on whose results several nodes agree.

mod databases;
mod fast_chain;
mod faults;
mod formats;
mod gas;
mod life;
mod money;
mod orders;
mod portal;
mod scenario;
mod starters;
mod triggers;
mod tutorial_contract;
mod whole_price;
