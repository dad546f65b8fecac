//! Compares a plan with the locks that an interrupted launch has deployed. A *lock* is a contract that releases an
//! allocation of SPON over time. It cannot be changed or replaced, so a plan that was edited since would mint SPON into
//! a lock with the old duration.

use alloy::primitives::{Address, U256};
use alloy::providers::Provider as _;
use iono_bindings::create3::address_of;
use iono_error::{Error, ErrorContext as _, ErrorKind, Result};
use iono_reader::chain::Chain;

use super::Lock;

alloy::sol! {
    #[sol(rpc)]
    interface ILock {
        function duration() external view returns (uint256);
    }
}

/// Refuses to fill a lock that would release its SPON over another time than the plan says.
pub(super) async fn require_same_durations(chain: &Chain, deployer: Address, planned: &[Lock]) -> Result<()> {
    // Once the first balances are minted, a refusal would only keep the market from being finished.
    if planned.is_empty() || has_code(chain, address_of(deployer, "FirstBalances")).await? {
        return Ok(());
    }
    for Lock { name, duration, .. } in planned {
        let address = address_of(deployer, name);
        if !has_code(chain, address).await? {
            continue;
        }
        let earlier = ILock::new(address, &chain.rpc).duration().call().await;
        let earlier = earlier.or_fail(ErrorKind::Rpc, "cannot read a lock")?;
        if earlier != U256::from(*duration) {
            let message =
                format!("an earlier run has made {name} for {earlier} seconds, and the plan says {duration}");
            return Err(Error::new(ErrorKind::Refused, message)
                .hint("nothing is minted yet; restore `supply.investors_over`, or deploy with another key"));
        }
    }
    Ok(())
}

async fn has_code(chain: &Chain, address: Address) -> Result<bool> {
    let code = chain.rpc.get_code_at(address).await.or_fail(ErrorKind::Rpc, "cannot look for the locks")?;
    Ok(!code.is_empty())
}
