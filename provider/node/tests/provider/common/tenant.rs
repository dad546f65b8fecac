//! The provider's tenant: places orders, starts leases, and asks why there is no bid.

use iono_bindings::words::order_flags;
use iono_lease_api::Client;
use iono_manifest::LeaseManifest;
use iono_primitives::{LeaseId, OrderId};
use iono_provider_testkit::{PlacedOrder, hello};
use iono_testkit::{docker, eventually};

use super::{Market, TEST_TIMEOUT};

impl Market {
    /// Orders an hour of the hello image with a nonce.
    pub(crate) async fn order(&self, nonce: &str, count: u16) -> PlacedOrder {
        self.order_manifest(nonce, hello(nonce, count, docker::HELLO)).await
    }

    /// Orders an hour of a manifest.
    pub(crate) async fn order_manifest(&self, nonce: &str, manifest: LeaseManifest) -> PlacedOrder {
        self.place_order(nonce, manifest, self.terms(order_flags::PROVIDER)).await
    }

    /// A confirmed lease of the hello image whose manifest was not sent yet.
    pub(crate) async fn active_lease(&self, nonce: &str) -> PlacedOrder {
        let ordered = self.order(nonce, 1).await;
        self.activate(&ordered).await;
        ordered
    }

    /// A lease whose service answers.
    pub(crate) async fn served_lease(&self, nonce: &str) -> PlacedOrder {
        let ordered = self.active_lease(nonce).await;
        self.serve(&ordered).await;
        ordered
    }

    /// The tenant's client.
    pub(crate) async fn client(&self) -> Client {
        let pins = self.pins_of(self.me).await;
        Client::new(&self.endpoint, pins, Some(&self.identity().await)).unwrap()
    }

    /// Sends the manifest and waits for the answer with its nonce.
    pub(crate) async fn serve(&self, ordered: &PlacedOrder) {
        self.send_manifest(&self.client().await, ordered).await;
    }

    /// Places an order and asserts that it is declined, for a reason in which the owner finds these words.
    pub(crate) async fn assert_declined(&self, words: &str) {
        let ordered = self.order("refused", 1).await;
        let client = self.client().await;
        let answer = eventually("a decision", TEST_TIMEOUT, || async {
            let answer = client.why_no_bid(OrderId::from(ordered.lease)).await.ok()?;
            (!answer.reasons.is_empty()).then_some(answer)
        })
        .await
        .unwrap();
        let message = &answer.reasons[0].message;
        assert!(
            !message.contains(self.dir.to_str().unwrap()) && !message.contains("`provider "),
            "{message}"
        );
        self.until_owner_is_told(ordered.lease, words).await;
    }

    /// Waits until `provider bids` has these words in its reason for the order of a lease.
    pub(crate) async fn until_owner_is_told(&self, lease: LeaseId, words: &str) {
        let order = lease.to_string();
        let reason = async || self.command(&["bids", "--order", &order]).await.1[0]["reason"].to_string();
        self.until_says(words, reason).await;
    }

    /// Closes a lease and waits until its workload is removed.
    pub(crate) async fn close_and_wait(&self, lease: LeaseId) {
        self.close(lease).await;
        self.until_removed(lease).await;
    }
}
