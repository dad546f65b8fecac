//! Allocations of SPON that are released over time (SB-5).

use alloy::primitives::Address;
use iono_bindings::IERC20;
use iono_client::Result;
use iono_client::chain::CallContext as _;
use iono_client::spon::Spon;
use iono_client::tx::Step;
use schemars::JsonSchema;
use serde::Serialize;

use crate::{Economy, Sent};

const UNREAD: &str = "cannot read the supply";

alloy::sol! {
    #[sol(rpc)]
    interface IVestingLock {
        function release(address token) external;
        function owner() external view returns (address);
        function start() external view returns (uint256);
        function end() external view returns (uint256);
        function releasable(address token) external view returns (uint256);
    }
}

/// All SPON, and those that are locked.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Supply {
    /// All SPON that exist.
    pub total: Spon,
    /// The locks of the allocations; none in a market without allocations.
    pub locks: Vec<Lock>,
}

/// One allocation.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Lock {
    /// The allocation's name, such as `team`.
    pub name: &'static str,
    /// The lock's contract.
    #[schemars(with = "String")]
    pub address: Address,
    /// Who gets what is released.
    #[schemars(with = "String")]
    pub owner: Address,
    /// What the lock holds.
    pub held: Spon,
    /// The part of the locked SPON that can be released now.
    pub releasable: Spon,
    /// Unix seconds at which the release begins.
    pub start: u64,
    /// Unix seconds at which the release ends.
    pub end: u64,
}

impl Economy {
    /// Reads how many SPON there are, and which are locked.
    pub async fn supply(&self) -> Result<Supply> {
        let book = &self.chain().book;
        let rpc = &self.chain().rpc;
        let all = [
            ("deposits", book.deposits_lock),
            ("ecosystem", book.ecosystem_lock),
            ("team", book.team_lock),
            ("investors", book.investors_lock),
        ];
        let spon = IERC20::new(book.spon, rpc);
        let mut locks = Vec::new();
        for (name, address) in all {
            let Some(address) = address else { continue };
            let lock = IVestingLock::new(address, rpc);
            locks.push(Lock {
                name,
                address,
                owner: lock.owner().call().await.or_call(UNREAD)?,
                held: spon.balanceOf(address).call().await.or_call(UNREAD)?.into(),
                releasable: lock.releasable(book.spon).call().await.or_call(UNREAD)?.into(),
                start: lock.start().call().await.or_call(UNREAD)?.saturating_to(),
                end: lock.end().call().await.or_call(UNREAD)?.saturating_to(),
            });
        }
        Ok(Supply { total: spon.totalSupply().call().await.or_call(UNREAD)?.into(), locks })
    }

    /// Pays the owners of all locks what is released.
    pub async fn release(&self) -> Result<Sent<Supply>> {
        let call = IVestingLock::releaseCall { token: self.chain().book.spon };
        let sender = self.client.sender().await?;
        let due = self.supply().await?.locks.into_iter().filter(|lock| lock.releasable.0 != 0);
        let steps = due.map(|lock| {
            Step::new("release", format!("release the SPON of {}", lock.name), lock.address, &call)
        });
        let transactions = sender.send_each(steps.collect()).await?;
        sender.finish()?;
        Sent::of(self.supply().await, transactions)
    }
}
