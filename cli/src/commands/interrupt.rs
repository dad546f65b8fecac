//! The signals that end a command early.

use tokio::signal::unix::{SignalKind, signal};

/// Exit status of an interrupted process, as in shells.
pub(crate) const INTERRUPTED_STATUS: u8 = 130;

/// Returns when the process receives SIGINT or SIGTERM.
pub(crate) async fn wait_for_signal() {
    let wait = async |kind| match signal(kind) {
        Ok(mut signal) => _ = signal.recv().await,
        Err(_) => std::future::pending().await,
    };
    tokio::select! {
        () = wait(SignalKind::interrupt()) => {}
        () = wait(SignalKind::terminate()) => {}
    }
}
