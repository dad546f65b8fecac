//! Watches a market that lacks stages, the groups of contracts that governance can add after a launch. The stage
//! `slark` brings the checks of providers, and a provider that did not notice it would fail them and lose stake.

use alloy::providers::DynProvider;
use anyhow::Result;
use iono_bindings::{AddressBook, pending_announcements};
use iono_slots::{now, sleep_until};
use iono_time::HOUR;
use iono_time::format::format_span;

/// Seconds between two looks at the chain. Checks begin only when licenses are sold and an era has ended.
const LOOK_INTERVAL_SECONDS: u64 = HOUR;

/// Returns when governance has installed a stage that the book lacks. Until then it warns of announcements.
pub(crate) async fn wait_for_new_stage(chain: DynProvider, mut book: AddressBook) {
    loop {
        match has_new_stage(&chain, &mut book).await {
            Ok(true) => return,
            Ok(false) => {}
            Err(error) => tracing::warn!(error = format!("{error:#}"), "the market's stages cannot be read"),
        }
        sleep_until(now() + LOOK_INTERVAL_SECONDS).await;
    }
}

async fn has_new_stage(chain: &DynProvider, book: &mut AddressBook) -> Result<bool> {
    let Some(stages) = book.stages() else { return Ok(false) };
    let installed = book.add_installed_stages(chain).await?;
    if !installed.is_empty() {
        tracing::info!(?installed, "the market has new stages; the daemon starts again to take part");
        return Ok(true);
    }
    for (_, announcement) in pending_announcements(chain, stages).await? {
        tracing::warn!(
            stage = ?announcement.stage,
            notice_left = format_span(announcement.from.to::<u64>().saturating_sub(now())),
            "governance has announced new contracts; read `iono admin stage list`, and unstake now if you distrust them"
        );
    }
    Ok(false)
}

/// Lets a daemon that has shut down run again. Only a service manager can pass on the sockets that it has kept open, so
/// under one the process just ends.
pub(crate) fn start_again() -> Result<()> {
    if std::env::var_os("NOTIFY_SOCKET").is_some() {
        Ok(())
    } else {
        Err(iono_daemon::program::start_again())
    }
}
