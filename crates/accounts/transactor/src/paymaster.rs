//! Gas for keys without ether.
//!
//! Such a key signs its call as a user operation of ERC-4337. A bundler sends that in a transaction of its own, and the
//! market's paymaster repays the bundler. The paymaster takes a token from the key for it, or nothing on a testnet. EIP-7702
//! gives the key's address the code that an operation needs, so the address stays the same.
//!
//! A [`Sender`](crate::tx::Sender) chooses this way by itself. `docs/guides/without-ether.md` is the manual.

mod bundlers;
mod delegation;
mod draft;
mod journal;
mod payment;
mod sending;
mod user_operation;

pub use self::delegation::Delegation;
pub(crate) use self::journal::Journal;
pub use self::payment::FIRST_PAYMENT_TRANSACTIONS;
pub(crate) use self::payment::paymaster_for;
pub use self::payment::{GasPayment, TokenTariff};
pub(crate) use self::sending::OperationSender;
pub use self::sending::next_operation_nonce;
