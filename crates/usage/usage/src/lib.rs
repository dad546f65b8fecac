//! Billing by use. An owner puts money into a fund, a channel reserves some of it for one payee, and vouchers say what
//! the channel owes. `docs/concepts/usage.md` is the manual.

mod abi;
mod book;
mod closing;
mod summary;
mod voucher;

pub use iono_bindings::{Channel, ChannelKey, Fund, FundSettings, SignedVoucher};

pub use self::abi::{FromAbi, ToAbi};
pub use self::book::{UsageBook, fund_id};
pub use self::closing::Closed;
pub use self::summary::{ChannelSummary, FundSummary, Payee};
pub use self::voucher::{Payment, VoucherDomain, channel_id, net_of};
