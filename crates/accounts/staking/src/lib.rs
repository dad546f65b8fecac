//! What an account does with SPON and with its earnings: stakes, licenses, light nodes, rewards and votes.
//!
//! Each module's handle is made from a [`Transactor`](iono_transactor::Transactor), as in
//! [`staking::Staking::with_providers`].

pub mod earnings;
pub mod eras;
pub mod governance;
pub mod licenses;
pub mod light_nodes;
pub mod rewards;
pub mod seizures;
pub mod staking;
pub mod subnets;
