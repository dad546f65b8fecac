//! WireGuard and OpenVPN. Their servers listen on the host, and their interfaces are in a network namespace whose
//! firewall filters and counts. All of it ends with this process.
//!
//! ```text
//! device ──UDP──▶ server ── interface ─┤ namespace: filter, quota, NAT ├── veth ── host: NAT ──▶ internet
//! ```

mod addresses;
mod firewall;
mod namespace;
mod network;
mod openvpn;
mod quotas;
mod wireguard;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result};
use iono_telemetry::Check;
use ipnet::IpNet;
use tokio_util::sync::CancellationToken;

pub(crate) use self::addresses::{NUMBERS, WIREGUARD};
use self::firewall::Table;
use self::namespace::Namespace;
pub(crate) use self::network::check_machine;
use self::openvpn::Openvpn;
use self::quotas::Quotas;
use self::wireguard::Wireguard;
use crate::exit::Exit;
use crate::pass::Pass;
use crate::policy::Policy;

/// Between two counts, and two checks of the host's rules.
const TICK: Duration = Duration::from_secs(1);
/// Between two checks of what seldom changes: the host's addresses, and the rules that other programs do not see.
const SLOW_TICK: Duration = Duration::from_secs(5);
const RETRY: Duration = Duration::from_secs(2);

struct Tunnels {
    wireguard: Wireguard,
    openvpn: Openvpn,
    quotas: Quotas,
    outer: Table,
    inner: Table,
    /// The addresses of the exit's name. Behind NAT, no interface has them.
    public: Vec<IpNet>,
    checked_at: (Instant, Instant),
    inside: Namespace,
    host: Namespace,
}

/// Starts all of it anew after a failure.
pub(crate) async fn run(exit: Arc<Exit>, folder: PathBuf, check: Check, stop: CancellationToken) {
    metrics::counter!("iono_vpn_firewall_restores_total").increment(0);
    while !stop.is_cancelled() {
        let served = serve(&exit, &folder, &check, &stop).await;
        exit.is_serving.store(false, Relaxed);
        if let Err(error) = served {
            tracing::warn!("the tunnels are down: {error:#}");
            check.fail(format!("{error:#}"));
            stop.run_until_cancelled(tokio::time::sleep(RETRY)).await;
        }
    }
}

async fn serve(exit: &Exit, folder: &Path, check: &Check, stop: &CancellationToken) -> Result<()> {
    let (mut tunnels, mut wanted) = (Tunnels::start(exit, folder).await?, exit.wanted.subscribe());
    loop {
        let changes = *wanted.borrow_and_update();
        tunnels.step(exit).await?;
        exit.applied.send_replace(changes);
        exit.is_serving.store(true, Relaxed);
        check.ok();
        if stop.is_cancelled() {
            return firewall::remove_outer(&tunnels.host).await;
        }
        stop.run_until_cancelled(tokio::time::timeout(TICK, wanted.changed())).await;
    }
}

impl Tunnels {
    async fn start(exit: &Exit, folder: &Path) -> Result<Self> {
        let (host, inside, settings) =
            (Namespace::current().await?, Namespace::create().await?, &exit.settings);
        network::remove_leftovers(&host).await;
        let outer = firewall::load_outer(&host, settings).await?;
        let public = network::addresses_of(&settings.endpoint).await;
        let policy =
            Policy::new(settings, network::networks_of(&host).await?.into_iter().chain(public.clone()))?;
        let inner = firewall::load_inner(&inside, settings, &policy).await?;
        *exit.policy.write() = policy;
        let wireguard = Wireguard::start(&host, exit).await.context("WireGuard does not start")?;
        let openvpn = Openvpn::start(&host, exit, folder).await.context("OpenVPN does not start")?;
        network::connect(&host, &inside, settings).await?;
        firewall::allow_in_iptables(&host).await?;
        let (quotas, checked_at) = (Quotas::default(), (Instant::now(), Instant::now()));
        Ok(Self { wireguard, openvpn, quotas, outer, inner, public, checked_at, inside, host })
    }

    async fn step(&mut self, exit: &Exit) -> Result<()> {
        self.wireguard.require_running()?;
        self.openvpn.require_running()?;
        let passes = exit.all();
        let is_counted = self.quotas.count(&self.inside, &passes).await.is_ok();
        if self.checked_at.0.elapsed() >= TICK {
            self.checked_at.0 = Instant::now();
            if !self.outer.is_intact(&self.host).await {
                note_loss(exit, "the host");
                self.outer = firewall::load_outer(&self.host, &exit.settings).await?;
            }
        }
        if !is_counted || self.checked_at.1.elapsed() >= SLOW_TICK {
            self.checked_at.1 = Instant::now();
            if self.public.is_empty() {
                self.public = network::addresses_of(&exit.settings.endpoint).await;
            }
            let own = network::networks_of(&self.host).await?.into_iter().chain(self.public.clone());
            let (policy, is_intact) =
                (Policy::new(&exit.settings, own)?, is_counted && self.inner.is_intact(&self.inside).await);
            if !is_intact {
                note_loss(exit, "the namespace");
            }
            if !is_intact || policy != *exit.policy.read() {
                self.load_inner_rules(exit, policy).await?;
            }
            firewall::allow_in_iptables(&self.host).await?;
        }
        self.update_quotas(exit, &passes).await?;
        self.wireguard.update(&self.inside, &passes).await?;
        self.openvpn.update(&passes);
        Ok(())
    }

    /// The rules can be removed at any moment, also after this step has checked them. That is no reason to end the
    /// tunnels.
    async fn update_quotas(&mut self, exit: &Exit, passes: &[Arc<Pass>]) -> Result<()> {
        let updated = self.quotas.update(&self.inside, passes).await;
        if updated.is_ok() || self.inner.is_intact(&self.inside).await {
            return updated;
        }
        note_loss(exit, "the namespace");
        let policy = exit.policy.read().clone();
        self.load_inner_rules(exit, policy).await?;
        self.quotas.update(&self.inside, passes).await
    }

    /// The new rules have no quotas yet.
    async fn load_inner_rules(&mut self, exit: &Exit, policy: Policy) -> Result<()> {
        self.inner = firewall::load_inner(&self.inside, &exit.settings, &policy).await?;
        *exit.policy.write() = policy;
        self.quotas = Quotas::default();
        Ok(())
    }
}

fn note_loss(exit: &Exit, place: &str) {
    exit.is_serving.store(false, Relaxed);
    metrics::counter!("iono_vpn_firewall_restores_total").increment(1);
    tracing::warn!("the firewall rules of {place} were changed; they are restored");
}
