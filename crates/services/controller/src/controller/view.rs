//! One read of all that the chain says of a service. It takes the same few requests for a service of any age and size.
//!
//! The service's spending key lists the orders of its replicas in a group. The signer is the account with which the
//! controller uses that key.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use alloy::primitives::{Address, B256, U256};
use iono_bindings::IProviderRegistry::profileCall;
use iono_bindings::{ProfileWord, profile_flags};
use iono_client::chain::{Chain, GasCosts, GasUse};
use iono_client::spending_keys::{GasBalance, KeyState};
use iono_client::token::Token;
use iono_client::{DollarRates, Error, ErrorKind, Result};
use iono_primitives::{LeaseId, ProviderId};
use iono_service_rules as rules;
use iono_time::Timestamp;

use super::connection::Connection;
use crate::daily_cost::{DailyCost, daily_rent, extension_gas};
use crate::orders;
use crate::orders::{Order, Stage};

const READ_TIMEOUT: Duration = Duration::from_secs(30);
/// A reorganisation of the chain may have replaced the last orders of a group, so this many are listed again.
const RELISTED_ORDERS: u64 = 8;
/// The gas of an extension or a close through a spending key, with the sender's margin.
const TRANSACTION_GAS: GasUse = GasUse { transactions: 1, gas: 180_000, new_slots: 1 };

/// What a read has to look for.
pub(super) struct Search {
    /// The orders that are known to matter.
    pub(super) ids: Vec<LeaseId>,
    /// The number of the group's orders that were looked at before.
    pub(super) orders_read: u64,
    pub(super) signer: Address,
}

/// A service on the chain at one moment.
pub(super) struct View {
    /// The time of the newest block.
    block_time: Timestamp,
    read_at: Instant,
    /// The group's claim, which says which controller may order the replicas.
    pub(super) claim: B256,
    pub(super) key: KeyState,
    pub(super) token: Token,
    /// What the signer has for gas.
    pub(super) gas: GasBalance,
    gas_costs: GasCosts,
    dollar_rates: Option<DollarRates>,
    /// The number of all orders of the group.
    pub(super) order_count: u64,
    /// The orders that were searched for.
    pub(super) searched: Vec<LeaseId>,
    /// The searched orders that exist, and the group's new ones.
    pub(super) orders: Vec<Order>,
    /// The providers of these orders that have announced maintenance.
    pub(super) draining_providers: BTreeSet<ProviderId>,
}

impl View {
    /// The chain's time. Leases end by it, whatever this machine's clock says.
    pub(super) fn now(&self) -> Timestamp {
        self.block_time + self.read_at.elapsed()
    }

    pub(super) fn key_state(&self, signer: Address) -> rules::KeyState {
        if self.key.signer != Some(signer) {
            return rules::KeyState::Revoked;
        }
        if self.key.has_expired(self.now().as_secs()) {
            return rules::KeyState::Expired;
        }
        let expires_at = self.key.limits.expires_at.map(Timestamp::from_secs);
        let time_left = expires_at.map_or(Duration::MAX, |at| at.saturating_duration_since(self.now()));
        rules::KeyState::Valid { time_left }
    }

    /// Whether the signer has both the right and the gas for a transaction.
    pub(super) fn can_send(&self, signer: Address) -> bool {
        matches!(self.key_state(signer), rules::KeyState::Valid { .. }) && self.transactions_left() > 0
    }

    /// The number of transactions whose gas the signer can pay at the present price.
    pub(super) fn transactions_left(&self) -> u64 {
        self.gas.pays_for(self.gas_costs, TRANSACTION_GAS)
    }

    /// What the running replicas cost, if each extension adds `extension`.
    pub(super) fn daily_cost(&self, extension: Duration) -> Option<DailyCost> {
        let rates = self.dollar_rates.as_ref()?;
        let rent_of = |order: &Order| match &order.stage {
            Stage::Running(lease) if order.is_live(self.now()) => Some(daily_rent(lease)),
            _ => None,
        };
        let rents: Vec<U256> = self.orders.iter().filter_map(rent_of).collect();
        let gas = self.gas.cost_of(self.gas_costs, extension_gas(rents.len() as u64, extension, 1));
        let rent = rates.of(&self.token, rents.iter().sum());
        Some(DailyCost::new(rent, rates.of_gas(gas)))
    }
}

/// Reads the chain, but not for longer than a limit.
pub(super) async fn read(connection: Arc<Connection>, search: Search) -> Result<Box<View>> {
    let silence = Error::new(
        ErrorKind::Rpc,
        format!("the RPC has not answered for {} seconds", READ_TIMEOUT.as_secs()),
    );
    tokio::time::timeout(READ_TIMEOUT, read_all(&connection, search))
        .await
        .map_err(|_| silence)?
        .map(Box::new)
}

async fn read_all(connection: &Connection, search: Search) -> Result<View> {
    let Connection { client, key, group, newest_block, .. } = connection;
    let chain = client.chain();
    let (block, block_time) = chain.head().await?;
    let read_at = Instant::now();
    newest_block.lock().require_progress(block, read_at)?;
    let (listed, state, gas, gas_costs) = tokio::try_join!(
        key.group(*group),
        key.info(),
        GasBalance::read(chain, search.signer),
        chain.gas_costs()
    )?;

    let mut ids = BTreeSet::from_iter(search.ids.iter().map(|id| id.0));
    if listed.order_count != search.orders_read {
        let first = listed.order_count.min(search.orders_read).saturating_sub(RELISTED_ORDERS);
        ids.extend(key.orders_of(*group, first).await?);
    }
    let orders = orders::read(chain, key.wallet(), &Vec::from_iter(ids)).await?;
    Ok(View {
        block_time: Timestamp::from_secs(block_time),
        read_at,
        claim: listed.controller,
        key: state,
        token: key.token().clone(),
        gas,
        gas_costs,
        dollar_rates: connection.dollar_rates().await,
        order_count: listed.order_count,
        searched: search.ids,
        draining_providers: draining_providers(chain, &orders).await?,
        orders,
    })
}

async fn draining_providers(chain: &Chain, orders: &[Order]) -> Result<BTreeSet<ProviderId>> {
    let providers: BTreeSet<ProviderId> =
        orders.iter().filter(|order| order.is_open()).filter_map(Order::provider).collect();
    let profiles = profiles(chain, &Vec::from_iter(providers)).await?;
    let draining = profiles.iter().filter(|profile| profile.flags & profile_flags::DRAINING != 0);
    Ok(draining.map(|profile| ProviderId(profile.id)).collect())
}

pub(super) async fn profiles(chain: &Chain, providers: &[ProviderId]) -> Result<Vec<ProfileWord>> {
    let calls = providers.iter().map(|id| profileCall { id: U256::from(id.0) }).collect();
    let words = chain.view_all(chain.book.provider_registry, calls).await?;
    Ok(words.into_iter().map(|word| ProfileWord::read([word])).collect())
}
