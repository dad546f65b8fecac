//! Sends a tenant's call to whoever owns its wallet.
//!
//! The market's contracts take a call about an escrow wallet, or about its orders and leases, only from that wallet's
//! owner. The wallet of a spending key is owned by the key's contract, and not by a person. So such a call goes to that
//! contract, which checks the caller's rights and passes it on.

use alloy::primitives::Address;
use alloy::sol_types::SolInterface as _;
use iono_bindings::ISpendingKey::{ISpendingKeyCalls, executeCall};
use iono_error::Result;
use iono_transactor::tx::Step;

use super::SpendingKey;
use crate::client::Client;

impl Client {
    /// [`route`] for a wallet whose key is not known yet. It fails if the account may not use that key.
    pub(crate) async fn route_for(&self, wallet: u64, step: Step) -> Result<Step> {
        let key = self.spending_key_of(wallet).await?;
        if let Some(key) = &key {
            key.require_owner_or_signer().await?;
        }
        Ok(route(key.as_ref(), step))
    }
}

/// Readdresses a call that only a wallet's owner may make, if that owner is a spending key.
pub(crate) fn route(key: Option<&SpendingKey>, step: Step) -> Step {
    match key {
        Some(key) => to_contract(key.contract(), step),
        None => step,
    }
}

/// A key has the functions for orders and leases under the signatures that the books have. Any other call is for its
/// owner alone.
fn to_contract(contract: Address, step: Step) -> Step {
    let selector = step.input.first_chunk::<4>().copied();
    if selector.is_some_and(ISpendingKeyCalls::valid_selector) {
        return Step { to: contract, ..step };
    }
    through_execute(contract, step)
}

pub(super) fn through_execute(contract: Address, step: Step) -> Step {
    let call = executeCall { target: step.to, data: step.input };
    Step::new(step.name, step.doing, contract, &call)
}

#[cfg(test)]
mod tests {
    use alloy::primitives::U256;
    use alloy::sol_types::SolCall;
    use iono_bindings::{IEscrow, ILeaseAccess, ILeaseBook, IOrderBook, IRatings};

    use super::*;

    #[test]
    fn a_key_has_every_call_that_a_signer_needs() {
        for selector in [
            IOrderBook::createOrderCall::SELECTOR,
            IOrderBook::cancelCall::SELECTOR,
            ILeaseBook::extendCall::SELECTOR,
            ILeaseBook::updateCall::SELECTOR,
            ILeaseBook::setManifestHashCall::SELECTOR,
            ILeaseBook::allowCompletionCall::SELECTOR,
            ILeaseBook::closeCall::SELECTOR,
            IRatings::rateCall::SELECTOR,
            IRatings::markFalseEndCall::SELECTOR,
            IEscrow::withdrawCall::SELECTOR,
        ] {
            assert!(ISpendingKeyCalls::valid_selector(selector), "{selector:02x?}");
        }
    }

    #[test]
    fn other_calls_go_through_execute() {
        let key = Address::with_last_byte(1);
        let book = Address::with_last_byte(2);

        let close = Step::new("close", "close", book, &ILeaseBook::closeCall { lease: U256::ONE });
        let routed = to_contract(key, close.clone());
        assert_eq!(routed.to, key);
        assert_eq!(routed.input, close.input);

        let call = ILeaseAccess::revokeAuthorisationsCall { wallet: U256::ONE };
        let revoke = Step::new("revoke", "revoke", book, &call);
        let routed = to_contract(key, revoke.clone());
        assert_eq!(routed.to, key);
        assert_eq!(
            executeCall::abi_decode(&routed.input).unwrap(),
            executeCall { target: book, data: revoke.input }
        );
    }
}
