//! `slark run`: connects the parts of the daemon. What it saw, signed and sent is in the store, so a killed process
//! continues where it was.

use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use iono_bindings::AddressBook;
use iono_chain::{Follower, Rpc, Sender};
use iono_operator_node::drand::{self, Drand};
use iono_operator_node::peers::Peers;
use iono_rewards::Ledger;
use iono_slots::Deployment;
use iono_store::SharedStore;
use iono_telemetry::{Check, Health, Shutdown, check_fail_points, fail_point};
use tokio::sync::watch;
use tokio::task::JoinSet;

use crate::anchor::AnchorKeeper;
use crate::chain_state::{ChainState, History};
use crate::config::{Config, DRAND_SETTING};
use crate::follow::ChainFollower;
use crate::keeper::Keeper;
use crate::node::{Limits, Node, PEER_TIMEOUT};
use crate::secrets::Secrets;
use crate::seeds::Seeds;
use crate::slot::ActiveSlots;
use crate::{FAIL_POINTS, api, eras, settlement};

/// How long running tasks may take at shutdown.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(15);
/// Wait before the deployment's rules are read again.
const RETRY_DELAY: Duration = Duration::from_secs(2);

/// Runs until SIGTERM or SIGINT.
pub(crate) async fn run(config: Config) -> Result<()> {
    check_fail_points(&[FAIL_POINTS, iono_chain::FAIL_POINTS])?;
    iono_telemetry::init(&config.telemetry)?;
    let (health, shutdown) = (Health::default(), Shutdown::on_signals()?);
    let (follower_check, secrets_check) = (health.check("follower"), health.check("secrets"));
    iono_telemetry::serve(&config.telemetry, &health, &shutdown).await?;

    let (book, key) = (config.chain.address_book()?, config.open_operator_key().await?);
    let store = iono_store::connect(&config.store_url(), "slark").await?;
    let rpc = Rpc::connect(&config.chain, book.chain_id, health.check("rpc"))?;
    let hot_key = config.keys.open().await?;
    let sender =
        Sender::start(&rpc, store.clone(), hot_key, &config.chain.sender, &health, &shutdown).await?;
    // After the lock of the key, whose error names the other process.
    store.claim().await?;
    let Some(deployment) = read_deployment(&rpc, &book, &follower_check, &shutdown).await? else {
        return Ok(());
    };
    let drand = config.challenges.drand.as_deref().map(Drand::new).transpose()?.map(Arc::new);
    let uses_drand = drand::is_used(rpc.provider(), deployment.randomness).await?;
    drand::check_config(uses_drand, drand.is_some(), DRAND_SETTING)?;

    let mut contracts =
        vec![deployment.domain.manager, deployment.registry, book.provider_registry, deployment.lease_book];
    contracts.extend(Ledger::contracts(&book));
    let follower = Follower::new(&rpc, store.clone(), &config.chain, book.start_block, contracts).await?;
    let (history, state) = load_state(&store, &deployment, &follower).await?;
    let (state, state_receiver) = watch::channel(state);
    let eras = eras::start(deployment.clone(), state_receiver.clone(), &shutdown);
    let node = Arc::new(Node {
        deployment,
        key,
        secrets: Secrets::load(store.clone()).await?,
        store,
        provider: rpc.provider().clone(),
        sender,
        peers: Peers::new(PEER_TIMEOUT)?,
        state: state_receiver,
        eras,
        slots: ActiveSlots::default(),
        limits: Limits::default(),
        signing: tokio::sync::Mutex::default(),
    });
    api::serve(config.operator.listen, node.clone(), &shutdown)?;
    let anchors = AnchorKeeper { node: node.clone(), check: secrets_check };
    shutdown.spawn("secrets", anchors.run(shutdown.token()));
    if config.challenges.settle_leases {
        shutdown.spawn("settlement", settlement::run(node.clone(), shutdown.token()));
    }
    match book.era_manager {
        Some(manager) if config.eras.keeper => {
            shutdown.spawn(
                "keeper",
                Keeper::new(node.clone(), manager, config.eras.min_claim).run(shutdown.token()),
            );
        }
        Some(_) => {}
        None => tracing::info!("this market has no rewards, so no eras are closed"),
    }
    tracing::info!(account = %node.sender.address(), operator = node.number(), "slark running");
    fail_point("slark.started");

    let seeds = Seeds { node: node.clone(), drand, submission: JoinSet::new() };
    let chain_follower = ChainFollower {
        node,
        follower,
        history,
        state,
        seeds,
        check: follower_check,
        shutdown: shutdown.clone(),
    };
    shutdown.spawn("follower", chain_follower.run());
    shutdown.drain(DRAIN_TIMEOUT).await;
    tracing::info!("ended");
    Ok(())
}

/// Reads the deployment's rules, also during an outage of the RPC; `None` when the daemon is asked to end.
async fn read_deployment(
    rpc: &Rpc,
    book: &AddressBook,
    check: &Check,
    shutdown: &Shutdown,
) -> Result<Option<Arc<Deployment>>> {
    while !shutdown.is_draining() {
        match Deployment::read(book.clone(), rpc.provider()).await {
            Ok(deployment) => return Ok(Some(Arc::new(deployment))),
            Err(error) if book.challenge_manager.is_none() => return Err(error),
            Err(error) => check.fail(format!("{error:#}")),
        }
        tokio::time::sleep(RETRY_DELAY).await;
    }
    Ok(None)
}

/// The state at the last block that was followed.
async fn load_state(
    store: &SharedStore,
    deployment: &Arc<Deployment>,
    follower: &Follower,
) -> Result<(History, ChainState)> {
    let history = History::new(store.clone(), deployment.clone());
    let next = follower.cursor().map_or(deployment.book.start_block, |cursor| cursor.number + 1);
    let state = history.before(next).await?;
    Ok((history, state))
}
