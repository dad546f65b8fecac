//! A service as the chain knows it: a name among the groups of a spending key.
//!
//! A spending key lists orders in named groups. A service has one group for its replicas, and one for its hosts, the
//! leases in which a hosted controller runs. A group's claim says which controller may order in it, or that the service
//! is only funded or has ended.

use std::collections::BTreeSet;
use std::time::Duration;

use alloy::primitives::B256;
use iono_client::spending_keys::SpendingKey;
use iono_client::{Client, Error, ErrorKind, Result};
use iono_tasks::Backoff;

use crate::groups;
use crate::orders::{self, Order};

/// The retries for ending an order. An order whose bidding is over can be resolved only some blocks later.
const END_RETRY: Backoff = Backoff::constant(Duration::from_secs(1)).attempts(300);

/// A service and the spending key that pays for it.
#[derive(Clone)]
pub struct ServiceKey {
    /// The service's name.
    pub name: String,
    /// The spending key that pays for the service.
    pub key: SpendingKey,
    /// The key's escrow wallet.
    pub wallet: u64,
    pub(crate) client: Client,
}

/// Which of a key's orders are meant.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Orders {
    OfGroup(B256),
    /// The orders of the service's hosts, apart from the one with this number.
    HostsBut(u64),
    OfKey,
}

impl ServiceKey {
    pub(crate) fn new(client: &Client, name: &str, key: SpendingKey) -> Self {
        Self { name: name.to_owned(), wallet: key.wallet(), key, client: client.clone() }
    }

    /// Finds a service among the account's spending keys, or in the key of one wallet. A live service comes first.
    /// Without one, this finds a service of that name that has ended, or a key of that name whose first `up` was
    /// interrupted.
    pub async fn find(client: &Client, name: &str, wallet: Option<u64>) -> Result<Option<Self>> {
        groups::check_name(name)?;
        let mut live = Vec::new();
        let mut other = None;
        for key in usable_keys(client, wallet).await? {
            let claim = key.group(groups::replicas(name)).await?.controller;
            if groups::is_live(claim) {
                live.push(key);
            } else if key.name() == name || (claim == groups::ENDED && other.is_none()) {
                other = Some(key);
            }
        }
        if live.len() > 1 {
            live = likeliest(live, name).await?;
        }
        if live.len() > 1 {
            let wallets: Vec<String> = live.iter().map(|key| key.wallet().to_string()).collect();
            let why = format!("the escrow accounts {} each have a service {name}", wallets.join(" and "));
            return Err(Error::new(ErrorKind::Usage, why).hint("say which with --wallet"));
        }
        Ok(live.pop().or(other).map(|key| Self::new(client, name, key)))
    }

    /// [`ServiceKey::find`] that fails if there is none.
    pub async fn require(client: &Client, name: &str, wallet: Option<u64>) -> Result<Self> {
        Self::find(client, name, wallet).await?.ok_or_else(|| {
            Error::new(ErrorKind::NotFound, format!("there is no service {name}"))
                .hint("`iono service ls` lists yours")
        })
    }

    /// All services of the account's spending keys, or of the key of one wallet, also those that have ended.
    pub(crate) async fn all(client: &Client, wallet: Option<u64>) -> Result<Vec<Self>> {
        let mut services = Vec::new();
        for key in usable_keys(client, wallet).await? {
            let names = key.groups().await?.into_iter().filter_map(groups::service_of);
            services.extend(names.map(|name| Self::new(client, &name, key.clone())));
        }
        Ok(services)
    }

    /// The latest claim of the replicas' group.
    pub(crate) async fn claim(&self) -> Result<B256> {
        Ok(self.key.group(groups::replicas(&self.name)).await?.controller)
    }

    /// The orders of a group that still hold money, oldest first.
    pub(crate) async fn open_orders(&self, group: B256) -> Result<Vec<Order>> {
        let ids = self.key.orders_of(group, 0).await?;
        let mut orders = orders::read(self.client.chain(), self.wallet, &ids).await?;
        orders.retain(Order::is_open);
        Ok(orders)
    }

    /// The newest open lease in which the service's controller runs.
    pub async fn host_lease(&self) -> Result<Option<u64>> {
        Ok(self.open_orders(groups::host(&self.name)).await?.pop().map(|order| order.id.0))
    }

    /// Whether the service is funded or runs, and has not ended.
    pub async fn is_live(&self) -> Result<bool> {
        Ok(groups::is_live(self.claim().await?))
    }

    /// Ends a group's claim, so that no further order can join it, and then all its orders and leases. Returns their
    /// numbers.
    pub async fn end_group(&self, group: B256) -> Result<Vec<u64>> {
        if groups::is_live(self.key.group(group).await?.controller) {
            self.key.claim_group(group, groups::ENDED).await?;
        }
        self.end_orders(Orders::OfGroup(group)).await
    }

    /// Ends all orders and leases of the service's hosts but one. Returns their numbers.
    pub async fn end_hosts_but(&self, kept: u64) -> Result<Vec<u64>> {
        self.end_orders(Orders::HostsBut(kept)).await
    }

    /// Ends the chosen orders and their leases, and tries again until none is open. Returns their numbers.
    pub(crate) async fn end_orders(&self, which: Orders) -> Result<Vec<u64>> {
        let mut ended = BTreeSet::new();
        let mut retries = END_RETRY.start();
        loop {
            let open = match which {
                Orders::OfGroup(group) => self.open_orders(group).await?,
                Orders::HostsBut(kept) => {
                    let hosts = self.open_orders(groups::host(&self.name)).await?;
                    hosts.into_iter().filter(|order| order.id.0 != kept).collect()
                }
                Orders::OfKey => {
                    orders::read(self.client.chain(), self.wallet, &self.key.open_orders().await?).await?
                }
            };
            let Some(first) = open.first() else { return Ok(ended.into_iter().collect()) };
            let mut failure = Error::new(ErrorKind::Timeout, format!("order {} is still open", first.id));
            for order in &open {
                ended.insert(order.id.0);
                match self.client.order(order.id.0).end().await {
                    Ok(_) => {}
                    Err(error) if error.key_refusal().is_some() => return Err(error),
                    // The controller was faster.
                    Err(error) if error.kind == ErrorKind::Refused => failure = error,
                    Err(error) => return Err(error),
                }
            }
            if !retries.wait().await {
                return Err(failure);
            }
        }
    }
}

/// Chooses among the keys that claim a service's name. Any signer can claim any name in its key. So that a thief cannot
/// hide another service by that, the key of the service's own name comes first, and a revoked one last.
async fn likeliest(keys: Vec<SpendingKey>, name: &str) -> Result<Vec<SpendingKey>> {
    let mut ranked = Vec::new();
    for key in keys {
        let has_signer = key.info().await?.signer.is_some();
        ranked.push(((key.name() == name, has_signer), key));
    }
    let best = ranked.iter().map(|(rank, _)| *rank).max();
    Ok(ranked.into_iter().filter(|(rank, _)| Some(*rank) == best).map(|(_, key)| key).collect())
}

async fn usable_keys(client: &Client, wallet: Option<u64>) -> Result<Vec<SpendingKey>> {
    match wallet {
        Some(wallet) => Ok(vec![key_of(client, wallet).await?]),
        None => client.usable_spending_keys().await,
    }
}

pub(crate) async fn key_of(client: &Client, wallet: u64) -> Result<SpendingKey> {
    client.spending_key_of(wallet).await?.ok_or_else(|| {
        Error::new(ErrorKind::NotFound, format!("escrow account {wallet} belongs to no spending key"))
            .hint("`iono spending-key ls` lists yours")
    })
}
