//! The exit's parts, and its passes.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Duration;

use alloy::primitives::{Address, B256};
use alloy::signers::local::PrivateKeySigner;
use alloy::sol_types::SolCall;
use anyhow::Result;
use iono_chain::Sender;
use iono_metered::Market;
use iono_usage::VoucherDomain;
use iono_vault::DAY;
use iono_vpn::wire::{State, Usage};
use parking_lot::{Mutex, RwLock};
use tokio::sync::{Notify, watch};

use crate::config::ExitSettings;
use crate::keys::Keys;
use crate::pass::{Pass, now};
use crate::policy::Policy;
use crate::store::Store;

/// For the tunnels to take a change.
const APPLY_TIMEOUT: Duration = Duration::from_secs(10);

pub(crate) struct Exit {
    pub(crate) settings: ExitSettings,
    pub(crate) key: PrivateKeySigner,
    pub(crate) keys: Keys,
    pub(crate) market: Market,
    pub(crate) sender: Sender,
    pub(crate) store: Store,
    pub(crate) passes: Mutex<HashMap<B256, Arc<Pass>>>,
    pub(crate) policy: RwLock<Policy>,
    /// Whether tunnels and firewall are in place.
    pub(crate) is_serving: AtomicBool,
    /// The number of changes that the tunnels should have, and that they have.
    pub(crate) wanted: watch::Sender<u64>,
    pub(crate) applied: watch::Sender<u64>,
    /// Starts a round of billing early.
    pub(crate) has_ended_pass: Notify,
    /// Held while channels are read for transactions, and these are sent.
    pub(crate) settling: tokio::sync::Mutex<()>,
}

impl Exit {
    pub(crate) fn all(&self) -> Vec<Arc<Pass>> {
        self.passes.lock().values().cloned().collect()
    }

    pub(crate) fn pass(&self, id: B256) -> Option<Arc<Pass>> {
        self.passes.lock().get(&id).cloned()
    }

    pub(crate) fn vouchers(&self) -> VoucherDomain {
        VoucherDomain::new(self.market.book.0, self.market.book.1)
    }

    pub(crate) fn has_room(&self) -> bool {
        let open = self.all().iter().filter(|pass| !pass.record().is_ended).count();
        open < self.settings.max_passes.into()
    }

    pub(crate) fn usage(&self, pass: &Pass) -> Usage {
        let usage = pass.record().usage(pass.used());
        let is_failing = usage.state == State::Active && !self.is_serving.load(Relaxed);
        if is_failing { Usage { state: State::ExitFailing, ..usage } } else { usage }
    }

    /// Waits until the tunnels have the passes as they are now, and their bytes are counted. Tunnels that are not
    /// running pass nothing, and get the changes when they start.
    pub(crate) async fn apply(&self) {
        self.wanted.send_modify(|changes| *changes += 1);
        let (wanted, mut applied) = (*self.wanted.borrow(), self.applied.subscribe());
        let has_it = async { applied.wait_for(|applied| *applied >= wanted).await.is_ok() };
        let _ = tokio::time::timeout(APPLY_TIMEOUT, has_it).await;
    }

    /// What is done each second.
    pub(crate) async fn save(&self) -> Result<()> {
        let (passes, now) = (self.all(), now());
        for pass in &passes {
            pass.update_allowance();
            if pass.used() != pass.saved_bytes.load(Relaxed) && pass.record().active_at + DAY <= now {
                pass.change(|record| record.active_at = now);
            }
        }
        metrics::gauge!("iono_vpn_passes")
            .set(passes.iter().filter(|pass| !pass.record().is_ended).count() as f64);
        metrics::gauge!("iono_vpn_devices")
            .set(passes.iter().map(|pass| pass.record().devices.len()).sum::<usize>() as f64);
        for pass in self.store.endings().await?.into_iter().filter_map(|id| self.pass(id)) {
            if !pass.record().is_ended {
                pass.end();
                self.has_ended_pass.notify_one();
            }
        }
        self.store.save(&passes).await
    }

    /// Sends a transaction, and notes its gas.
    pub(crate) async fn send(&self, to: Address, call: impl SolCall) -> Result<()> {
        let data = call.abi_encode();
        let intent = format!("vpn:{to}:{}", alloy::primitives::keccak256(&data));
        self.store.add_transaction(&self.sender.submit_again(&intent, to, data.into()).await?).await
    }
}
