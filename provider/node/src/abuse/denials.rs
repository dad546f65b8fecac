//! The owners that get no lease here, and whether an order is one of theirs.
//!
//! An "owner" here is a tenant: the address that owns escrow accounts. An order names only its escrow account, its
//! "wallet", so the owner has to be read from the chain before a bid.

use std::collections::{BTreeSet, HashMap};
use std::path::Path;
use std::sync::Arc;

use alloy::primitives::Address;
use anyhow::{Result, ensure};
use futures::future::join_all;
use iono_host::node::HostNode;
use iono_primitives::WalletId;
use iono_time::Timestamp;
use parking_lot::Mutex;

use super::denial_list::{DenialList, DenialPlaces};

/// Largest number of denied owners.
const MAX_DENIED: usize = 10_000;
/// Largest number of escrow accounts whose owners are remembered. Anybody can open accounts.
const MAX_KNOWN_WALLETS: usize = 10_000;
/// Largest number of owners that are read before one pass over the orders.
const MAX_READS: usize = 32;

/// Whether the orders of an escrow account may get a bid.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Admission {
    /// The account's orders may get a bid.
    Admitted,
    /// The account or its owner is denied.
    Denied,
    /// The account's owner has to be read first.
    Unknown,
}

/// The tenants that are kept out.
pub struct Denials {
    node: Arc<HostNode>,
    denied: Mutex<DenialList>,
    /// Where the list is stored. The lock keeps one change from overwriting another.
    places: tokio::sync::Mutex<DenialPlaces>,
    /// The cached owners of the escrow accounts that have ordered. A later transfer of an account is missed. That is
    /// harmless, since a denied owner could as well order with a new key.
    owners: Mutex<HashMap<WalletId, Address>>,
}

impl Denials {
    pub(super) async fn load(node: Arc<HostNode>, config_file: &Path) -> Result<Self> {
        let places = DenialPlaces::new(node.store.clone(), config_file);
        let denied = Mutex::new(places.load().await?);
        let denials = Self { node, denied, places: places.into(), owners: Mutex::default() };
        denials.report();
        Ok(denials)
    }

    pub(super) fn owners(&self) -> BTreeSet<Address> {
        self.denied.lock().owners.clone()
    }

    pub(super) async fn deny(&self, owner: Address) -> Result<()> {
        self.change(|owners| owners.insert(owner)).await
    }

    pub(super) async fn allow(&self, owner: Address) -> Result<()> {
        self.change(|owners| owners.remove(&owner)).await
    }

    /// Changes the list of denied owners and stores it. `change` returns whether it has changed anything.
    async fn change(&self, change: impl FnOnce(&mut BTreeSet<Address>) -> bool) -> Result<()> {
        let places = self.places.lock().await;
        let mut owners = self.owners();
        if !change(&mut owners) {
            return Ok(());
        }
        let has_room = owners.len() <= MAX_DENIED;
        ensure!(has_room, "{MAX_DENIED} owners are denied already; `provider deny --undo` makes room");
        let list = self.denied.lock().replaced_by(owners, Timestamp::now());
        places.save(&list).await?;
        *self.denied.lock() = list;
        self.report();
        Ok(())
    }

    fn report(&self) {
        metrics::gauge!("iono_provider_denied_owners").set(self.denied.lock().owners.len() as f64);
    }

    /// Decides on an escrow account by its owner, as far as that is known.
    pub(super) fn admission_of(&self, wallet: WalletId, owner: Option<Address>) -> Admission {
        if self.node.config().bidding.deny_wallets.contains(&wallet) {
            return Admission::Denied;
        }
        let denied = &self.denied.lock().owners;
        match owner {
            Some(owner) if denied.contains(&owner) => Admission::Denied,
            None if !denied.is_empty() => Admission::Unknown,
            _ => Admission::Admitted,
        }
    }

    /// Decides on the escrow account of an order.
    #[must_use]
    pub fn admission(&self, wallet: WalletId) -> Admission {
        let owner = self.owners.lock().get(&wallet).copied();
        self.admission_of(wallet, owner)
    }

    /// Reads the owners behind the orders that take bids. It makes no request while nobody is denied.
    pub async fn read_owners_of_orders(&self) {
        let unknown = self.unknown_wallets();
        let reads: Vec<_> = unknown.iter().map(|wallet| self.node.reader.tenant_of(*wallet)).collect();
        let answers = join_all(reads).await;
        let mut owners = self.owners.lock();
        if owners.len() >= MAX_KNOWN_WALLETS {
            owners.clear();
        }
        for (wallet, answer) in unknown.into_iter().zip(answers) {
            match answer {
                Ok(owner) => _ = owners.insert(wallet, owner),
                Err(error) => tracing::warn!(%wallet, %error, "an order waits until its owner can be read"),
            }
        }
    }

    fn unknown_wallets(&self) -> Vec<WalletId> {
        let head = self.node.view().head.number;
        let market = self.node.market();
        let open = market.orders().values().filter(|tracked| head < tracked.order.words.close_block);
        let wallets: BTreeSet<WalletId> = open.map(|tracked| WalletId(tracked.order.words.wallet)).collect();
        let unknown = wallets.into_iter().filter(|wallet| self.admission(*wallet) == Admission::Unknown);
        unknown.take(MAX_READS).collect()
    }
}
