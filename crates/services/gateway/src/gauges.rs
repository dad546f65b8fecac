//! Publishes the gateway's state as metrics. They have no label for each replica, since replicas come and go for ever.

use std::sync::Arc;
use std::time::Duration;

use iono_tasks::Periodic;
use metrics::gauge;

use crate::health::Health;
use crate::load::LoadMeter;
use crate::rotation::Rotation;

const INTERVAL: Duration = Duration::from_secs(1);

/// Keeps the gateway's gauges up to date. Runs until it is dropped.
pub(crate) async fn publish(rotation: Arc<Rotation>, meter: LoadMeter) {
    let mut rounds = Periodic::starting_now(INTERVAL);
    while rounds.next().await {
        let load = meter.peek();
        gauge!("iono_gateway_requests_in_flight").set(load.in_flight as f64);
        gauge!("iono_gateway_requests_waiting").set(load.waiting as f64);
        let replicas = rotation.statuses();
        for name in Health::NAMES {
            let count = replicas.iter().filter(|replica| replica.health.name() == name).count();
            gauge!("iono_gateway_replicas", "health" => name).set(count as f64);
        }
    }
}
