//! Tests that every runtime has to pass. They check from outside: through sockets, logs and the engine's own
//! listings.
//!
//! A backend implements [`Harness`] and calls [`crate::conformance_tests!`] in an integration test.

mod faults;
mod files;
pub mod image;
mod limits;
mod logs;
mod network;
mod process;
mod shell;
mod state;
pub mod support;
mod transfers;
mod update;
pub mod uploads;

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use async_trait::async_trait;
use futures::FutureExt;
use iono_primitives::LeaseId;

use crate::Runtime;

pub use faults::{log_flood_is_bounded, missing_image_is_reported, unreachable_engine_is_an_error};
pub use files::{
    copies_in_and_out, memory_and_read_only_volumes, secrets_are_files,
    volume_is_bounded_and_survives_updates,
};
pub use limits::{disk_filler_is_stopped, memory_limit_is_the_exit_reason, process_limit_holds};
pub use logs::{follows_logs_over_restarts_and_updates, joins_parts_of_a_long_line};
pub use network::{
    answers_udp, isolates_leases_and_host, serves_a_nonce_through_the_router, services_find_each_other,
    services_reach_what_is_exposed_to_them,
};
pub use process::{a_hung_replica_is_restarted, readiness_waits_for_the_path, the_process_fits_its_lease};
pub use shell::{dropping_a_shell_ends_it, runs_commands, shell_has_a_terminal};
pub use state::{
    adopts_containers_without_state, applies_twice_without_change, keeps_logs_of_replaced_containers,
    keeps_manifests, leaves_nothing_behind, restarts_and_reports_exits, streams_events,
};
pub use transfers::{a_snapshot_is_restored_before_the_first_start, files_outlive_cuts_and_the_end};
pub use update::{
    failed_update_keeps_old_replicas, scales_and_drops_services, updates_without_a_failed_request,
};

/// A short hash of a text, in hex; it only tells versions apart.
fn hash(text: &str) -> String {
    let hash = text.bytes().fold(5_381_u64, |hash, byte| hash.wrapping_mul(33) ^ u64::from(byte));
    format!("{hash:x}")
}

/// A backend under test.
#[async_trait]
pub trait Harness: Send + Sync {
    /// The backend. It measures disk quotas at least every second and keeps at most 1 MiB of log per container.
    fn runtime(&self) -> Arc<dyn Runtime>;
    /// The same owner on the same engine, as after a restart with an empty disk.
    fn without_state(&self) -> Arc<dyn Runtime>;
    /// The same owner with an engine that cannot be reached.
    fn unreachable(&self) -> Arc<dyn Runtime>;
    /// The process limit of a container that requests `requested`; an engine may have one limit for all.
    fn process_limit(&self, requested: usize) -> usize {
        requested
    }
    /// An image on the node with all of busybox and `udp-echo PORT` in `/bin`.
    fn image(&self) -> String;
    /// Everything that the engine and the host still have of a lease, found without the runtime.
    async fn leftovers(&self, lease: LeaseId) -> Vec<String>;
}

/// Runs one test with a lease of its own, which is removed afterwards even if the test fails.
pub async fn with_lease<T>(harness: &dyn Harness, test: impl AsyncFnOnce(LeaseId) -> T) -> T {
    static NEXT: AtomicU64 = AtomicU64::new(1);
    // Other processes may run tests on the same engine at the same time.
    let lease = LeaseId(u64::from(std::process::id()) * 1_000 + NEXT.fetch_add(1, Ordering::SeqCst));
    let result = std::panic::AssertUnwindSafe(test(lease)).catch_unwind().await;
    let removed = harness.runtime().remove(lease).await;
    match result {
        Ok(value) => {
            removed.expect("the lease is removed");
            value
        }
        Err(panic) => std::panic::resume_unwind(panic),
    }
}

/// Defines a `#[tokio::test]` for every test of the suite; the argument is an expression for a [`Harness`].
#[macro_export]
macro_rules! conformance_tests {
    ($harness:expr) => {
        mod smoke {
            use super::*;

            $crate::conformance_tests!(@each $harness;
                serves_a_nonce_through_the_router, isolates_leases_and_host,
                volume_is_bounded_and_survives_updates, leaves_nothing_behind
            );
        }

        $crate::conformance_tests!(@each $harness;
            services_find_each_other, services_reach_what_is_exposed_to_them, answers_udp,
            updates_without_a_failed_request, failed_update_keeps_old_replicas, scales_and_drops_services,
            memory_and_read_only_volumes, secrets_are_files, copies_in_and_out,
            runs_commands, shell_has_a_terminal, dropping_a_shell_ends_it,
            memory_limit_is_the_exit_reason, process_limit_holds, disk_filler_is_stopped, log_flood_is_bounded,
            unreachable_engine_is_an_error, missing_image_is_reported,
            applies_twice_without_change, adopts_containers_without_state, keeps_manifests,
            keeps_logs_of_replaced_containers, restarts_and_reports_exits, streams_events,
            follows_logs_over_restarts_and_updates, joins_parts_of_a_long_line,
            a_hung_replica_is_restarted, readiness_waits_for_the_path, the_process_fits_its_lease, files_outlive_cuts_and_the_end,
            a_snapshot_is_restored_before_the_first_start
        );
    };
    (@each $harness:expr; $($test:ident),*) => {
        $(
            #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
            async fn $test() {
                let harness = $harness;
                $crate::conformance::$test(&harness).await;
            }
        )*
    };
}
