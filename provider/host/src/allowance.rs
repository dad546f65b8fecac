//! What a lease was sold, how much of it is used, and what follows from that. No I/O.

use std::collections::BTreeMap;
use std::time::Duration;

use iono_runtime::traffic::{Counters, TrafficRules};
use iono_time::{Timestamp, days};
use iono_traffic_limits::TrafficLimits;
use serde::{Deserialize, Serialize};

const MONTH: Duration = days(30);
/// The bandwidth of a lease whose monthly traffic is used up. Without any, its probes would fail, and it would end as
/// one that keeps crashing.
const THROTTLED_KBIT: u32 = 128;

/// A lease's limits on traffic, and its use of them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Allowance {
    /// The lease's limits when it started. Later settings do not change them.
    limits: TrafficLimits,
    /// When the lease's present month began.
    month_start: Timestamp,
    /// Bytes that the lease has sent and received since `month_start`. They are counted only if there is a monthly
    /// limit.
    used_bytes: u64,
    /// The reading of each machine's counter that `used_bytes` includes.
    readings: BTreeMap<String, u64>,
}

impl Allowance {
    /// The allowance of a lease that begins now.
    #[must_use]
    pub fn new(limits: TrafficLimits, now: Timestamp) -> Self {
        Self { limits, month_start: now, ..Self::default() }
    }

    /// The allowance of a lease that an earlier release has stored. Such a lease was sold without limits.
    #[must_use]
    pub fn of_earlier_release() -> Option<Self> {
        Some(Self::default())
    }

    /// What the firewall lets pass now.
    #[must_use]
    pub fn rules(&self) -> TrafficRules {
        let sold_kbit = self.limits.bandwidth_mbit.map(|mbit| mbit.saturating_mul(1_000));
        TrafficRules {
            closed_ports: self.limits.closed_ports.clone(),
            connections_per_second: self.limits.connections_per_second,
            bandwidth_kbit: if self.is_used_up() { Some(THROTTLED_KBIT) } else { sold_kbit },
        }
    }

    /// The allowance after these readings of each machine's counters.
    pub(crate) fn after(&self, counters: &BTreeMap<String, Counters>, now: Timestamp) -> Self {
        let mut next = self.clone();
        if self.limits.monthly_traffic_mib.is_none() {
            return next;
        }
        for (machine, counted) in counters {
            let reading = counted.passed_bytes;
            let last = next.readings.insert(machine.clone(), reading).unwrap_or(0);
            // A lower reading is that of a counter which has begun anew.
            let added = reading.checked_sub(last).unwrap_or(reading);
            next.used_bytes = next.used_bytes.saturating_add(added);
        }
        let whole_months = now.saturating_duration_since(self.month_start).as_secs() / MONTH.as_secs();
        if whole_months > 0 {
            next.month_start += Duration::from_secs(whole_months * MONTH.as_secs());
            next.used_bytes = 0;
        }
        next
    }

    /// What the tenant is told of the limits that the lease has reached. Each text stays the same while its cause does.
    pub(crate) fn events(&self, counters: &BTreeMap<String, Counters>) -> Vec<String> {
        let has_dropped = |drops: fn(&Counters) -> u64| counters.values().any(|counted| drops(counted) > 0);
        let mut events = Vec::new();
        if let Some(ports) = self.limits.closed_ports_text()
            && has_dropped(|counted| counted.closed_port_drops)
        {
            events.push(format!("a connection was dropped, since this provider closes the ports {ports}"));
        }
        if let Some(rate) = self.limits.connections_per_second
            && has_dropped(|counted| counted.connection_drops)
        {
            events.push(format!("connections were dropped, since this lease may open {rate} a second"));
        }
        if let Some(size) = self.limits.monthly_traffic_text()
            && self.is_used_up()
        {
            let until = crate::utc::format(self.month_start + MONTH);
            events.push(format!(
                "the monthly traffic of {size} is used up; {THROTTLED_KBIT} kbit/s are left until {until}"
            ));
        } else if let Some(bandwidth) = self.limits.bandwidth_text()
            && has_dropped(|counted| counted.bandwidth_drops)
        {
            events.push(format!("traffic was slowed, since this lease has {bandwidth}"));
        }
        events
    }

    fn is_used_up(&self) -> bool {
        self.limits.monthly_traffic_mib.is_some_and(|mib| self.used_bytes >= u64::from(mib) << 20)
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;
    use crate::test_times::{at, secs};

    const START: Timestamp = at(1_800_000_000);
    const MONTH_SECONDS: u64 = MONTH.as_secs();

    fn limited() -> Allowance {
        let limits = TrafficLimits {
            closed_ports: [25].into(),
            connections_per_second: Some(100),
            bandwidth_mbit: Some(20),
            monthly_traffic_mib: Some(10),
        };
        Allowance::new(limits, START)
    }

    fn on(machine: &str, counters: Counters) -> BTreeMap<String, Counters> {
        BTreeMap::from([(machine.to_owned(), counters)])
    }

    #[test]
    fn a_lease_is_throttled_from_its_monthly_limit_until_its_next_month() {
        // Seconds since the start, machine, its reading in MiB; then the MiB that are used, and the bandwidth.
        let steps = [
            (10, "a", 4, 4, 20_000),
            (20, "a", 4, 4, 20_000),
            (30, "b", 3, 7, 20_000),
            (40, "a", 2, 9, 20_000),
            (50, "b", 4, 10, THROTTLED_KBIT),
            (MONTH_SECONDS - 1, "b", 4, 10, THROTTLED_KBIT),
            (MONTH_SECONDS, "b", 4, 0, 20_000),
            (2 * MONTH_SECONDS - 1, "b", 5, 1, 20_000),
        ];
        let mut allowance = limited();
        for (seconds, machine, reading_mib, used_mib, kbit) in steps {
            let counters = on(machine, Counters { passed_bytes: reading_mib << 20, ..Counters::default() });
            allowance = allowance.after(&counters, START + secs(seconds));
            assert_eq!(allowance.used_bytes >> 20, used_mib, "after {seconds} s");
            assert_eq!(allowance.rules().bandwidth_kbit, Some(kbit), "after {seconds} s");
        }
    }

    #[test]
    fn each_limit_that_is_reached_has_its_event() {
        let none = Counters::default();
        let cases = [
            (Counters { closed_port_drops: 1, ..none }, "closes the ports 25"),
            (Counters { connection_drops: 1, ..none }, "may open 100 a second"),
            (Counters { bandwidth_drops: 1, ..none }, "has 20 Mbit/s"),
            (Counters { bandwidth_drops: 1, passed_bytes: 10 << 20, ..none }, "until 2027-02-14T08:00:00Z"),
        ];
        for (counters, expected) in cases {
            let counters = on("a", counters);
            let events = limited().after(&counters, START).events(&counters);
            assert_matches!(&events[..], [event] if event.ends_with(expected), "{events:?}");
        }
        assert!(limited().events(&on("a", none)).is_empty());
    }
}
