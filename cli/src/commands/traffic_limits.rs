//! The table of `iono market` with each provider's limits on the traffic of a lease.

use iono_client::market::Listing;
use iono_traffic_limits::TrafficLimits;

use crate::output::table;

/// A table of the providers' traffic limits; `None` when no provider states a limit.
pub(super) fn table_of(listings: &[Listing]) -> Option<String> {
    let rows: Vec<_> = listings.iter().filter_map(row).collect();
    let head = ["PROVIDER", "CLOSED PORTS", "CONNECTIONS/S", "BANDWIDTH", "MONTHLY TRAFFIC"];
    (!rows.is_empty()).then(|| table(&head, rows))
}

fn row(listing: &Listing) -> Option<Vec<String>> {
    let limits = TrafficLimits::from_features(&listing.offer.as_ref()?.features);
    let cells = [
        Some(listing.registered.provider.to_string()),
        limits.closed_ports_text(),
        limits.connections_per_second.map(|count| count.to_string()),
        limits.bandwidth_text(),
        limits.monthly_traffic_text(),
    ];
    let cells = cells.into_iter().map(|cell| cell.unwrap_or_else(|| "–".to_owned()));
    (limits != TrafficLimits::default()).then(|| cells.collect())
}
