//! Time until visitors are served again after a fault. Each pair of tunnels has its own simulated network, in
//! which both have the same faults at the same time. The pairs run in parallel.

use std::path::Path;
use std::time::Duration;

use anyhow::Result;
use futures::future::try_join_all;
use iono_testkit::lab::{Lab, Link};

use super::rows::{Better, Row};
use super::{RUNS, Side, TUNNELS};

/// Duration of the gateway's restart, and of the cable's outage.
const GATEWAY_DOWNTIME: Duration = Duration::from_millis(1_500);
const CABLE_OUTAGE: Duration = Duration::from_secs(12);
/// Delay between the starts of two pairs, so that their reconnections do not overlap.
const START_INTERVAL: Duration = Duration::from_secs(2);

/// Measures a restarted gateway, a router with a new public address, and a pulled cable.
pub(crate) async fn measure(dir: &Path) -> Result<Vec<Row>> {
    let row = |name: &str, what: &str| Row::new(name, what, "s", Better::Lower);
    let mut rows = [
        row("reconnect_restart", "until served after the gateway's restart"),
        row("reconnect_rebind", "until served after the NAT gave another address"),
        row("reconnect_cable", "until served after 12 s without the cable"),
    ];
    let pairs = try_join_all((0..RUNS).map(|run| {
        let dir = dir.join(format!("outage-{run}"));
        let start = START_INTERVAL * u32::try_from(run).unwrap_or_default();
        async move {
            tokio::time::sleep(start).await;
            measure_pair(&dir).await
        }
    }));
    for pair in pairs.await? {
        for (row, values) in rows.iter_mut().zip(pair) {
            row.push(0, values[0]);
            row.push(1, values[1]);
        }
    }
    Ok(rows.map(Row::print_progress).into())
}

/// Seconds of both tunnels for each fault.
async fn measure_pair(dir: &Path) -> Result<[[f64; 2]; 3]> {
    let lab = Lab::new(Link { round_trip: Duration::from_millis(60), loss: 0.0, seed: 1 })?;
    let mut sides = [Side::start(TUNNELS[0], &lab, dir).await?, Side::start(TUNNELS[1], &lab, dir).await?];
    for side in &mut sides {
        side.gateway = None;
    }
    tokio::time::sleep(GATEWAY_DOWNTIME).await;
    for side in &mut sides {
        side.gateway = Some(side.kind.gateway(&side.setup, Some(lab.gateway()))?);
    }
    let restart = until_served(&sides).await?;
    lab.rebind()?;
    let rebind = until_served(&sides).await?;
    // Waits for both tunnels before the next fault.
    until_served(&sides).await?;
    lab.disconnect();
    tokio::time::sleep(CABLE_OUTAGE).await;
    lab.reconnect();
    Ok([restart, rebind, until_served(&sides).await?])
}

async fn until_served(sides: &[Side; 2]) -> Result<[f64; 2]> {
    let (ours, theirs) = tokio::join!(sides[0].visitors.until_served(), sides[1].visitors.until_served());
    Ok([ours?, theirs?])
}
