//! Describes a devnet for its user.

use std::path::PathBuf;

use alloy::primitives::Address;
use futures::future::join_all;
use iono_error::{Error, ErrorKind, Result};
use iono_presets::deployment::DEPLOYER;
use serde::Serialize;

use crate::chain::rpc_url;
use crate::conditions::Conditions;
use crate::folder::Folder;
use crate::image::IMAGE;
use crate::process::Process;
use crate::request::Services;
use crate::state::State;
use crate::status::{DaemonStatus, Status};
use crate::{daemon, tenant};

/// What a devnet consists of, and whether it works.
#[derive(Debug, Serialize)]
pub struct Summary {
    /// Whether the devnet's supervisor runs.
    pub running: bool,
    /// Whether the supervisor still starts the chain, the daemons or a service.
    pub starting: bool,
    /// Why the devnet has stopped by itself, if it has.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failure: Option<String>,
    /// The chain's URL.
    pub rpc: String,
    /// The chain's id, which is another for each devnet.
    pub chain_id: u64,
    /// The devnet's time and price of gas.
    #[serde(flatten)]
    pub conditions: Conditions,
    /// The account that deployed the contracts and governs them.
    pub deployer: Address,
    /// The file with the contracts' addresses.
    pub address_book: PathBuf,
    /// The number of the devnet's own providers.
    pub providers: usize,
    /// What the devnet offers besides containers.
    pub services: Services,
    /// The account of the funded tenant.
    pub account: Address,
    /// The name of the devnet's image.
    pub image: &'static str,
    /// The folder of the devnet's state.
    pub folder: PathBuf,
    /// The devnet's daemons, while it runs.
    pub daemons: Vec<DaemonHealth>,
}

/// Whether one daemon works.
#[derive(Debug, Serialize)]
pub struct DaemonHealth {
    /// The daemon's name, which is also that of its log.
    pub name: String,
    /// The health that the daemon reports.
    #[serde(flatten)]
    pub health: Health,
    /// How often the daemon has ended and was started again.
    pub restarts: u32,
}

/// The state of a daemon.
#[derive(Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "state", content = "reason", rename_all = "snake_case")]
pub enum Health {
    /// All its checks pass.
    Ready,
    /// It runs, but does not work for this reason.
    NotReady(String),
    /// It has ended, and will be started again.
    Down,
}

impl Summary {
    pub(crate) async fn of(folder: &Folder) -> Result<Self> {
        let running = folder.is_locked();
        let Some(state) = State::read(folder)?.filter(|_| tenant::exists(folder)) else {
            return Err(nothing_to_describe(running));
        };
        let status = Status::read(folder);
        let client = daemon::local_client()?;
        let daemons = status.daemons.into_iter().filter(|_| running);
        let daemons = join_all(daemons.map(|(name, daemon)| health_of(&client, name, daemon))).await;
        Ok(Self {
            running,
            starting: running && status.answer.outcome.is_none(),
            failure: status.failure.map(|failure| failure.message),
            rpc: rpc_url(state.chain_port),
            chain_id: state.chain_id,
            conditions: Conditions::of(folder),
            deployer: DEPLOYER,
            address_book: folder.address_book(),
            providers: state.providers.len(),
            services: state.services,
            account: tenant::account(folder)?,
            image: IMAGE,
            folder: folder.root().to_owned(),
            daemons,
        })
    }

    /// Whether the devnet has started and all its daemons are ready.
    #[must_use]
    pub fn works(&self) -> bool {
        let has_daemons = !self.daemons.is_empty();
        let are_all_ready = self.daemons.iter().all(|daemon| daemon.health == Health::Ready);
        !self.starting && has_daemons && are_all_ready
    }
}

/// The error for a devnet that cannot be described yet. A new devnet has no tenant until its contracts are deployed.
fn nothing_to_describe(is_supervisor_running: bool) -> Error {
    if is_supervisor_running {
        Error::new(ErrorKind::Failed, "the devnet is starting").hint("`iono devnet` waits until it works")
    } else {
        Error::new(ErrorKind::NotFound, "there is no devnet yet").hint("`iono devnet` starts one")
    }
}

async fn health_of(client: &reqwest::Client, name: String, daemon: DaemonStatus) -> DaemonHealth {
    let health = if daemon.process.as_ref().is_some_and(Process::is_running) {
        daemon::probe(client, &daemon.ready_url).await.map_or_else(Health::NotReady, |()| Health::Ready)
    } else {
        Health::Down
    };
    DaemonHealth { name, health, restarts: daemon.exits }
}
