//! Named lists of a spending key's orders, in each of which only one program may order.
//!
//! A service's controller finds its leases in such a *group*. It first *claims* the group, by storing a value of its
//! own in the key's contract. Each order in the group has to name the latest such value, so a controller that another
//! one has replaced can order no more.

use alloy::primitives::{B256, U256};
use iono_bindings::ISpendingKey::{self, claimGroupCall, groupsCall, ordersOfCall};
use iono_error::{Error, ErrorKind, Result};
use iono_reader::chain::CallContext as _;
use iono_transactor::tx::{Step, StepReceipt};

use super::SpendingKey;
use crate::client::Client;
use crate::key_facts::GroupClaim;

/// A service lists its replicas in the group that has its name after this prefix.
pub const REPLICAS_GROUP_PREFIX: &str = "service:";
/// A service lists the hosts of its controller in the group that has its name after this prefix.
pub const HOST_GROUP_PREFIX: &str = "host:";

/// The state of a group.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct Group {
    /// The value of the latest claim; zero if nobody has claimed the group.
    pub controller: B256,
    /// The number of all orders that were ever placed in it.
    pub order_count: u64,
}

/// A name as the contracts store it: text of up to 32 bytes, padded with zeros.
pub fn group_id(name: &str) -> Result<B256> {
    if name.len() > B256::len_bytes() {
        let why = format!("the name `{name}` is longer than {} bytes", B256::len_bytes());
        return Err(Error::new(ErrorKind::Usage, why).hint("choose a shorter one"));
    }
    Ok(B256::right_padding_from(name.as_bytes()))
}

/// The name in such a value; `None` unless it is printable ASCII.
pub fn group_name(id: B256) -> Option<String> {
    let name = std::str::from_utf8(id.as_slice()).ok()?.trim_end_matches('\0');
    let is_printable = !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_graphic());
    is_printable.then(|| name.to_owned())
}

impl Client {
    /// A clone that pays from a spending key's wallet, and lists its orders in a group. They are refused unless
    /// `controller` is the group's latest claim.
    #[must_use]
    pub fn ordering_in(&self, wallet: u64, group: B256, controller: B256) -> Self {
        let mut client = self.clone();
        client.group_claim = Some(GroupClaim { wallet, group, controller });
        client
    }
}

impl SpendingKey {
    /// Names the one program that may order in a group from now on.
    pub async fn claim_group(&self, group: B256, controller: B256) -> Result<StepReceipt> {
        let doing = format!("claim {}", group_name(group).unwrap_or_else(|| group.to_string()));
        let call = claimGroupCall { group, controller };
        self.client.send(Step::new("claim_group", doing, self.contract(), &call)).await
    }

    /// A group's latest claim, and the number of its orders.
    pub async fn group(&self, group: B256) -> Result<Group> {
        let contract = ISpendingKey::new(self.contract(), &self.client.chain().rpc);
        let read = contract.groupOf(group).call().await.or_call("cannot read a spending key's group")?;
        Ok(Group { controller: read.controller, order_count: read.orderCount.saturating_to() })
    }

    /// All orders of a group from a position on, oldest first. The first position is 0.
    pub async fn orders_of(&self, group: B256, from: u64) -> Result<Vec<u64>> {
        let page = |read: usize| ordersOfCall { group, from: U256::from(from) + U256::from(read) };
        let orders = self.client.chain().list(self.contract(), page).await?.ok_or_else(unlisted)?;
        Ok(orders.iter().map(U256::saturating_to).collect())
    }

    /// All groups that were ever claimed, oldest first.
    pub async fn groups(&self) -> Result<Vec<B256>> {
        let page = |read: usize| groupsCall { from: U256::from(read) };
        self.client.chain().list(self.contract(), page).await?.ok_or_else(unlisted)
    }
}

/// The error for an RPC that does not give a list. Returning an empty list would tell a controller that it has no
/// replicas.
fn unlisted() -> Error {
    Error::new(ErrorKind::Rpc, "the RPC does not give a spending key's groups")
        .hint("try again, or name another --rpc")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_comes_back_from_its_id() {
        assert_eq!(group_name(group_id("service:chat").unwrap()).as_deref(), Some("service:chat"));
        assert_eq!(group_name(B256::ZERO), None);
        assert_eq!(group_name(B256::repeat_byte(0xff)), None);
        assert_eq!(group_id(&"x".repeat(33)).unwrap_err().kind, ErrorKind::Usage);
    }
}
