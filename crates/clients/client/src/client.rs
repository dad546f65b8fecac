//! The tenant's client: an account on a market, and what it remembers between its orders.

mod staking;
mod transactions;

use std::fmt;
use std::ops::Deref;
use std::path::Path;
use std::sync::Arc;

use iono_error::{ErrorKind, Result};
use iono_transactor::{AccountEvent, Transactor};
use tokio::sync::{Mutex, RwLock};

use crate::docker::RecentExports;
use crate::event::Event;
use crate::inspected_images::InspectedImages;
use crate::key_facts::{GroupClaim, KnownKeys};
use crate::renewal_plan::RenewalPlan;
use crate::restorer::Restorer;
use crate::ruled_out::RuledOutOrders;
use crate::store::{DeploymentRecord, Store};

pub(crate) type EventHandler = Arc<dyn Fn(Event) + Send + Sync>;

/// A connection to one market, for one account. Clones are cheap and share everything.
///
/// It dereferences to the [`Transactor`] that sends its transactions, so a `&Client` serves where no more is needed.
#[derive(Clone)]
pub struct Client {
    pub(crate) transactor: Transactor,
    settings: Arc<Settings>,
    on_event: EventHandler,
    /// What registries have lately said about images.
    images: Arc<InspectedImages>,
    /// The tenant's own images that were last unpacked for uploads.
    exports: Arc<Mutex<RecentExports>>,
    /// Held for reading while an order is sent, and for writing by [`Client::pause_orders`].
    pub(crate) placing: Arc<RwLock<()>>,
    pub(crate) ruled_out: Arc<RuledOutOrders>,
    /// The void orders of dropped rentals, until [`Client::end_revived_orders`] looks at them again.
    pub(crate) unchecked_void_orders: Arc<parking_lot::Mutex<Vec<DeploymentRecord>>>,
    /// The spending keys that were read, by their escrow account.
    pub(crate) known_keys: Arc<KnownKeys>,
    /// See [`Client::with_image_folder`].
    pub(crate) image_folder: Option<Arc<Path>>,
    attested_only: bool,
    /// Whether only providers that renew leases may win this client's orders.
    pub(crate) renewable_only: bool,
    /// The renewal that the tenant asks for the leases of this client's orders.
    pub(crate) renewal_plan: Option<RenewalPlan>,
    /// Set if this client orders through a spending key, in one of the key's groups of orders.
    pub(crate) group_claim: Option<GroupClaim>,
    /// Fills the volumes of new leases whose manifests ask for a restore.
    pub(crate) restorer: Option<Arc<dyn Restorer>>,
}

/// What a `ClientBuilder` has set for renting. Its methods explain each field.
pub(crate) struct Settings {
    pub(crate) store: Box<dyn Store>,
    pub(crate) wallet: Option<u64>,
}

/// A handler for a transactor, which gives its events to a client's handler.
pub(crate) fn passing_on_to(handler: &EventHandler) -> impl Fn(AccountEvent) + Send + Sync + use<> {
    let handler = Arc::clone(handler);
    move |event| handler(event.into())
}

impl Client {
    pub(crate) fn new(transactor: Transactor, settings: Settings, on_event: EventHandler) -> Self {
        Self {
            transactor,
            settings: Arc::new(settings),
            on_event,
            images: Arc::default(),
            exports: Arc::default(),
            placing: Arc::default(),
            ruled_out: Arc::default(),
            unchecked_void_orders: Arc::default(),
            known_keys: Arc::default(),
            image_folder: None,
            attested_only: false,
            renewable_only: false,
            renewal_plan: None,
            group_claim: None,
            restorer: None,
        }
    }

    /// A client that reads a [snapshot](crate::chain::Chain::snapshot) of the chain. It is not for sending.
    pub async fn snapshot(&self) -> Result<Self> {
        let transactor = self.transactor.snapshot().await?;
        Ok(Self { transactor, ..self.clone() })
    }

    /// Runs a long read on a [snapshot](Client::snapshot). The search of a large market can take longer than a node keeps
    /// the state of one block, and then the read runs again on the growing chain.
    pub async fn read_preferring_snapshot<T, Reading>(&self, read: impl Fn(Self) -> Reading) -> Result<T>
    where
        Reading: Future<Output = Result<T>>,
    {
        let snapshot = self.snapshot().await?;
        match read(snapshot).await {
            Err(error) if error.kind == ErrorKind::Rpc => read(self.clone()).await,
            outcome => outcome,
        }
    }

    /// The store of manifests and certificates.
    pub fn store(&self) -> &dyn Store {
        &*self.settings.store
    }

    /// A clone whose orders, jobs and quotes behave as if their manifests had `attested: true`.
    #[must_use]
    pub fn attested_only(&self) -> Self {
        Self { attested_only: true, ..self.clone() }
    }

    /// A clone for a command that a person may repeat. An order that was sent as a user operation can still be placed
    /// after its command was interrupted. If that has happened, the next order fails once and says so, so that the
    /// person does not rent twice.
    #[must_use]
    pub fn refusing_repeated_orders(&self) -> Self {
        Self { transactor: self.transactor.refusing_repeated_orders(), ..self.clone() }
    }

    /// A clone that reports the progress of its operations to another handler, which must not block.
    #[must_use]
    pub fn reporting_to(&self, handler: impl Fn(Event) + Send + Sync + 'static) -> Self {
        let on_event: EventHandler = Arc::new(handler);
        let transactor = self.transactor.reporting_to(passing_on_to(&on_event));
        Self { transactor, on_event, ..self.clone() }
    }

    /// A clone that reads own images from the archives in this folder, and asks Docker only for the others. See
    /// [`Client::save_image`].
    #[must_use]
    pub fn with_image_folder(&self, folder: &Path) -> Self {
        Self { image_folder: Some(folder.into()), ..self.clone() }
    }

    /// Whether this client was made by [`Client::attested_only`].
    pub fn is_attested_only(&self) -> bool {
        self.attested_only
    }

    /// The requested escrow wallet, else that of the spending key in whose group the client orders, else the configured
    /// one.
    pub(crate) fn wallet(&self, asked: Option<u64>) -> Option<u64> {
        asked.or(self.group_claim.map(|claim| claim.wallet)).or(self.settings.wallet)
    }

    pub(crate) fn inspected_images(&self) -> &InspectedImages {
        &self.images
    }

    pub(crate) async fn recent_exports(&self) -> tokio::sync::MutexGuard<'_, RecentExports> {
        self.exports.lock().await
    }

    /// Passes an event to the handler.
    pub fn emit(&self, event: Event) {
        (self.on_event)(event);
    }

    /// The stored deployments of this market, oldest first.
    pub(crate) async fn records(&self) -> Result<Vec<DeploymentRecord>> {
        let book = &self.chain().book;
        let mut records = self.store().deployments().await?;
        records.retain(|record| record.chain_id == book.chain_id && record.order_book == book.order_book);
        records.sort_by_key(|record| record.created);
        Ok(records)
    }
}

impl Deref for Client {
    type Target = Transactor;

    fn deref(&self) -> &Transactor {
        &self.transactor
    }
}

impl fmt::Debug for Client {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Client").field("chain_id", &self.chain().book.chain_id).finish_non_exhaustive()
    }
}
