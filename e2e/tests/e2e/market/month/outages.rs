//! Finds out which products a fault has stopped, and what `iono watch` says meanwhile.

use anyhow::Result;
use iono_e2e::Network;

use super::alerts::PATIENCE_SECONDS;
use super::record::{Outage, Product};
use super::schedule::Fault;
use super::tenants::Tenants;
use super::{clock, verdict};

/// The watcher needs one look to notice a trouble, and one after its patience to report it. It gets one more, since a
/// daemon may notice the trouble only after the first look.
const MAX_JUMPS: usize = 2;

/// Lets a fault last for the watcher's patience, and again while an outage is not reported. A product that works again by
/// itself before it is reported has had no outage.
pub(super) async fn observe(
    network: &Network,
    tenants: &mut Tenants,
    day: u64,
    fault: Fault,
) -> Result<Vec<Outage>> {
    tenants.try_out(&Product::ALL).await;
    tenants.look().await?;
    let mut outages = Vec::new();
    for _ in 0..MAX_JUMPS {
        clock::jump_by(network, PATIENCE_SECONDS).await?;
        // The jump has aged the controller's status, so the watcher would report any fault as a missing controller.
        if fault != Fault::KillController {
            tenants.database.until_status_is_fresh().await?;
        }
        let failures = tenants.try_out(&Product::ALL).await;
        tenants.look().await?;
        outages.clear();
        for (product, error) in failures {
            println!("    {product:?} is down: {}", format!("{error:#}").replace('\n', " "));
            let findings = tenants.alerts[&product].open.clone();
            outages.push(Outage { product, cause: format!("day {day}, {fault:?}"), findings });
        }
        if outages.iter().all(verdict::is_reported) {
            break;
        }
    }
    Ok(outages)
}
