//! The calls that name or withdraw a market's successor, in words.

use alloy::sol_types::SolInterface as _;
use iono_bindings::AddressBook;
use iono_bindings::create3::address_of;
use iono_bindings::successions::ISuccessions::{ISuccessionsCalls as Calls, Successor};
use iono_time::format::format_span;

/// A call to `Successions` in words. `None` for a call that `iono` would not make, such as one that gives SPON to
/// another contract than it seems to.
pub(super) fn describe(book: &AddressBook, data: &[u8]) -> Option<String> {
    match Calls::abi_decode(data).ok()? {
        Calls::name(call) if call.market == book.access_manager && is_usual(book, &call.successor) => {
            Some(format!(
                "name the market of {} as the successor, whose governance gets SPON and this market's emission for good \
                 after {}",
                call.successor.deployer,
                format_span(call.notice.into())
            ))
        }
        Calls::withdraw(call) if call.market == book.access_manager => {
            Some("withdraw the successor".to_owned())
        }
        _ => None,
    }
}

/// Whether the successor's authority is the `AccessManager` of its deployer, and whether it takes over this market's
/// SPON and reward rules. The description names only the deployer, so it would hide any other addresses.
fn is_usual(book: &AddressBook, successor: &Successor) -> bool {
    successor.authority == address_of(successor.deployer, "AccessManager")
        && successor.token == book.spon
        && successor.rewardRules == book.reward_rules.unwrap_or_default()
}
