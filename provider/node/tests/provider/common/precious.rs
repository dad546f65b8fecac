//! A lease with a file on its persistent volume, for tests of what must not lose it.

use iono_primitives::LeaseState;
use iono_provider_testkit::{PlacedOrder, hello_with_volume};
use iono_testkit::docker;
use serde_json::Value;

use super::Market;

impl Market {
    pub(crate) async fn lease_with_file(&self) -> PlacedOrder {
        let ordered = self.order_manifest("precious", hello_with_volume("precious")).await;
        self.activate(&ordered).await;
        self.serve(&ordered).await;
        self.write_file(&ordered, "precious").await;
        ordered
    }

    pub(crate) async fn write_file(&self, ordered: &PlacedOrder, text: &str) {
        let container = &self.containers(ordered.lease).await[0];
        docker::run(&["exec", container, "/bin/sh", "-c", &format!("echo {text} > /data/file")])
            .await
            .unwrap();
    }

    /// Waits until the lease is served and billed, and reads its file.
    pub(crate) async fn read_file(&self, ordered: &PlacedOrder) -> String {
        self.until_served(ordered).await;
        self.until_state(ordered.lease, LeaseState::Active).await;
        docker::run(&["exec", &self.containers(ordered.lease).await[0], "cat", "/data/file"]).await.unwrap()
    }

    /// The time of the backup to which the provider says that the lease's volumes went back.
    pub(crate) async fn restored_to(&self, ordered: &PlacedOrder) -> Option<u64> {
        self.client().await.status(ordered.lease).await.unwrap().services[0].volumes_restored_to
    }

    /// The result of a command that has to succeed. It gets the daemon's settings.
    pub(crate) async fn succeeds(&self, args: &[&str]) -> Value {
        let mut all: Vec<&str> = self.set.iter().flat_map(|set| ["--set", set]).collect();
        all.extend(args);
        let (done, answer, error) = self.command(&all).await;
        assert!(done, "{args:?}: {answer} {error}");
        answer
    }

    /// Asserts that a command fails with these words, in its result or in its messages.
    pub(crate) async fn fails_with(&self, args: &[&str], words: &str) {
        let (done, answer, error) = self.command(args).await;
        let said = format!("{answer} {error}");
        assert!(!done && said.contains(words), "{args:?} does not fail with `{words}`: {said}");
    }
}
