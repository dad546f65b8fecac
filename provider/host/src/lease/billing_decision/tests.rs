//! Who pays in each state.

use super::BillingDecision::{Billed, Doubtful, ProviderFault, Starting};
use super::*;
use crate::lease::next::tests::{failing, running};
use crate::test_times::at;

#[test]
fn a_failure_is_free_only_if_the_tenant_gains_nothing_by_it() {
    for (cause, alone, beside_a_process) in [
        (FailureCause::Machine, ProviderFault, ProviderFault),
        (FailureCause::Card, ProviderFault, Doubtful),
        (FailureCause::Engine, ProviderFault, Billed),
        (FailureCause::Registry, Doubtful, Billed),
        (FailureCause::Unexplained, Doubtful, Billed),
        (FailureCause::Image, Billed, Billed),
        (FailureCause::Refused, Billed, Billed),
        (FailureCause::Crashing, Billed, Billed),
        (FailureCause::NotServing, Billed, Billed),
    ] {
        assert_eq!(verdict(&failing(cause)), alone, "{cause:?}");
        let partly = LeaseSnapshot { has_processes: true, ..failing(cause) };
        assert_eq!(verdict(&partly), beside_a_process, "{cause:?}");
        let withheld = LeaseSnapshot { manifest: ManifestState::Outdated, ..failing(cause) };
        assert_ne!(verdict(&withheld), ProviderFault, "{cause:?}");
    }
}

#[test]
fn a_host_that_is_down_or_has_lost_the_manifest_is_not_paid() {
    let lost = LeaseSnapshot { manifest: ManifestState::Missing, is_routed: false, ..running() };
    for (now, expected) in [
        (running(), Billed),
        (LeaseSnapshot { has_processes: false, ..running() }, Starting),
        (LeaseSnapshot { host_is_down: true, ..running() }, ProviderFault),
        (LeaseSnapshot { workload: None, ..running() }, ProviderFault),
        (lost.clone(), ProviderFault),
        (LeaseSnapshot { manifest: ManifestState::Unknown, ..lost }, ProviderFault),
        (LeaseSnapshot { is_routed: true, ..lost }, Billed),
        (LeaseSnapshot { has_run: false, ..lost }, Billed),
        (LeaseSnapshot { has_run: false, records_since: at(1_950), ..lost }, ProviderFault),
    ] {
        assert_eq!(verdict(&now), expected, "{now:?}");
    }
}
