//! The demo's stage `services`.

use iono_e2e::Network;
use iono_e2e::services::ServiceNetwork;
use iono_e2e::services::scenario::{self, PROVIDERS};
use iono_e2e::timeline::Timeline;

mod smoke {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn no_request_fails_through_a_dead_provider_a_hang_a_restart_and_an_update() {
        let mut net = ServiceNetwork::start(Network::start().await.unwrap(), PROVIDERS).await.unwrap();
        let mut timeline = Timeline::start();
        let mut report = |who: &str, what: &str, note: &str| timeline.step(who, what, None, note);

        let figures = scenario::run(&mut net, &mut report).await.unwrap();

        assert!(figures.service_requests >= 100, "{figures:?}");
        assert_eq!(figures.service_failed_requests, 0, "{figures:?}");
        assert_eq!(figures.service_leases_left, 0, "{figures:?}");
        assert!(figures.service_most_committed > 0.0, "{figures:?}");
        assert!(figures.service_over_limit <= 0.0, "{figures:?}");
    }
}
