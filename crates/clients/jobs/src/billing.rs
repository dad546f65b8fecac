//! Reads what a lease costs, and whether it still runs.

use iono_client::chain::CallContext as _;
use iono_client::{Client, Result, U256, leases};
use iono_primitives::{LeaseState, OrderState, ProviderId};

use crate::journal::NO_PROVIDER;

/// What an order costs its tenant.
pub(crate) struct Bill {
    /// [`NO_PROVIDER`] without a match.
    pub(crate) provider: ProviderId,
    /// The cost with all fees, if the lease runs to its end.
    pub(crate) cost: U256,
    /// Whether the order or its lease has ended, so that the cost cannot change.
    pub(crate) is_final: bool,
    /// Whether the chain did not tell what was paid, so that `cost` is only the most that it can be.
    pub(crate) is_estimated: bool,
}

impl Bill {
    /// The bill of an order that was never sent.
    pub(crate) const NOTHING: Self =
        Self { provider: NO_PROVIDER, cost: U256::ZERO, is_final: true, is_estimated: false };
}

/// Whether a lease runs, and has paid time left.
pub(crate) async fn is_running(client: &Client, lease: u64) -> Result<bool> {
    let chain = client.chain();
    let (words, (_, now)) = tokio::try_join!(leases::existing_lease(chain, lease), chain.head())?;
    Ok(leases::seconds_left(&words, now).is_some_and(|seconds| seconds > 0))
}

/// Reads the bill of an order, whose lease has the same number.
pub(crate) async fn bill(client: &Client, lease: u64) -> Result<Bill> {
    let read = || Box::pin(read_bill(client, lease));
    let bill = read().await?;
    // A node that is adding the block with the close can answer one request from before that block, and another from
    // after it. A second reading may then give the exact cost.
    if bill.is_final && bill.is_estimated { read().await } else { Ok(bill) }
}

async fn read_bill(client: &Client, lease: u64) -> Result<Bill> {
    let chain = &client.chain().snapshot().await?;

    // `order` and `words` are the contracts' packed storage of the order and of its lease.
    let (order, words, head) =
        tokio::try_join!(leases::order_words(chain, lease), leases::lease_words(chain, lease), chain.head())?;
    let provider = ProviderId(words.provider);
    if provider == NO_PROVIDER {
        let is_final = matches!(order.order_state(), Some(OrderState::Void | OrderState::Cancelled));
        // `occupancy` has a bit for each bid. A bid holds its provider's machine, so an order that had one pays a
        // forfeit even without a lease.
        let has_forfeit = is_final && order.occupancy != 0;
        let cost = if has_forfeit { client.order(lease).forfeit().await?.units } else { U256::ZERO };
        return Ok(Bill { provider: NO_PROVIDER, cost, is_final, is_estimated: false });
    }
    let locked = chain.lease_book().lockedOf(U256::from(lease)).call().await;
    let locked = locked.or_call("cannot read the lease's lock")?;
    let known = leases::cost(chain, lease, &order, &words, locked, head).await?;
    let is_final = words.lease_state() == Some(LeaseState::Closed);
    let is_estimated = known.as_ref().is_none_or(|cost| is_final && cost.mixes_two_blocks());
    let rent = match known {
        Some(cost) => cost.whole,
        // Neither the logs nor the state tell, so the whole duration counts.
        None => words.rate().extension_cost(0, words.duration.into(), words.decimals, words.payer_fee),
    };
    Ok(Bill { provider, cost: rent + order.paid_match_fee(), is_final, is_estimated })
}
