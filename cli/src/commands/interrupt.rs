//! The signals that end a command early.

use std::io;

use tokio::signal::unix::{Signal, SignalKind, signal};

use crate::context::Context;

/// Exit status of an interrupted process, as in shells.
pub(crate) const INTERRUPTED_STATUS: u8 = 130;

/// Waits for SIGINT or SIGTERM. A signal counts from this call on, even if the future is first polled much later.
pub(crate) fn wait_for_signal() -> impl Future<Output = ()> {
    let sigint = signal(SignalKind::interrupt());
    let sigterm = signal(SignalKind::terminate());
    async {
        tokio::select! {
            () = receive(sigint) => {}
            () = receive(sigterm) => {}
        }
    }
}

/// Ends any order that an interrupted command had replaced, if a re-org has given it a lease. Another signal skips that.
pub(super) async fn clean_up(context: &Context) {
    let Some(client) = context.connected_client() else { return };
    tokio::select! {
        // Listening for signals keeps Ctrl-C from ending the process from then on. So the listener starts only if the
        // first branch has to wait.
        biased;
        () = client.end_revived_orders() => {}
        () = async { wait_for_signal().await } => {}
    }
}

/// Never returns if the process cannot listen for the signal.
async fn receive(listener: io::Result<Signal>) {
    match listener {
        Ok(mut listener) => _ = listener.recv().await,
        Err(_) => std::future::pending().await,
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use nix::sys::signal::{SIGINT, raise};

    use super::*;

    #[tokio::test]
    async fn a_signal_before_the_first_poll_is_not_lost() {
        let polled_late = wait_for_signal();
        let polled_early = wait_for_signal();
        raise(SIGINT).unwrap();
        polled_early.await;
        tokio::time::timeout(Duration::from_secs(60), polled_late).await.unwrap();
    }
}
