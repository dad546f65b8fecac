//! The process in the background. It starts the chain and the daemons, answers the commands' requests, and stops
//! everything on SIGTERM.

use std::convert::Infallible;
use std::time::Duration;

use alloy::sol_types::SolCall as _;
use iono_bindings::{AddressBook, IPaymentTokens, TermsWord};
use iono_error::{Error, ErrorKind, Result};
use iono_presets::deviations::BID_BLOCKS;
use iono_presets::{Program, deployment};
use iono_tasks::Periodic;
use tokio_util::sync::CancellationToken;

use crate::chain::{Anvil, Miner, Rpc};
use crate::docker::Engine;
use crate::folder::Folder;
use crate::network::Network;
use crate::process::Process;
use crate::request::{Request, Services};
use crate::state::State;
use crate::status::{Failure, StatusFile, SupervisorResponse, log};
use crate::{image, json_file, keys, providers, services, staged_launch, tenant};

const MATCHMAKER: &str = "matchmaker";
const REQUEST_POLL_PAUSE: Duration = Duration::from_millis(250);

/// Runs the devnet of a folder until `stop` is cancelled, or until it cannot go on.
pub(crate) async fn run(folder: &Folder, stop: &CancellationToken) -> Result<()> {
    let status = StatusFile::new(folder);
    status.update(|status| status.supervisor = Process::find(std::process::id()));
    let outcome = supervise(folder, &status, stop).await;
    if let Err(error) = &outcome {
        status.update(|status| status.failure = Some(error.clone().into()));
    }
    outcome
}

async fn supervise(folder: &Folder, status: &StatusFile, stop: &CancellationToken) -> Result<()> {
    let request: Request = required(json_file::read(&folder.request())?)?;
    status.update(|status| status.answer.request = Some(request.id));
    let Some(started) = stop.run_until_cancelled(Box::pin(start_chain(folder, status, &request))).await
    else {
        return Ok(());
    };
    let Started { mut anvil, miner, mut market } = started?;

    let outcome = tokio::select! {
        // When the machine shuts down, Anvil gets its signal at the same time. That is no failure.
        biased;
        () = stop.cancelled() => Ok(()),
        error = anvil.ended() => Err(error),
        Err(error) = miner.mine() => Err(error),
        Err(error) = market.serve(request) => Err(error),
    };

    log("stopping");
    let saved = miner.save().await;
    market.network.stop_daemons().await;
    anvil.kill().await;
    outcome.and(saved)
}

/// Fails if a file of the devnet is missing. The command writes the request and the state before it starts the
/// supervisor.
fn required<T>(content: Option<T>) -> Result<T> {
    content.ok_or_else(|| Error::new(ErrorKind::Setup, "a file in the devnet's folder was deleted"))
}

/// A chain on which the market is ready for its daemons.
struct Started {
    anvil: Anvil,
    miner: Miner,
    market: Market,
}

/// Starts the chain, and deploys the market if the chain is new. Until the miner takes over, Anvil mines each
/// transaction at once. So the whole setup takes seconds.
async fn start_chain(folder: &Folder, status: &StatusFile, request: &Request) -> Result<Started> {
    let state = required(State::read(folder)?)?;
    let engine = Engine::inspect().await?;
    let anvil = Anvil::start(folder, &state, status).await?;
    let miner = Miner::new(anvil.rpc.clone(), folder.clone());

    let is_new = !folder.saved_chain().exists();
    if is_new {
        status.begin_step("starting a new chain, and deploying the contracts");
        let book = deploy(&anvil.rpc, folder, &state).await?;
        json_file::write(&folder.address_book(), &book)?;
    } else {
        status.begin_step("loading the saved chain");
        miner.restore().await?;
    }
    let book = required(json_file::read(&folder.address_book())?)?;
    services::require_stages(&request.services, &book)?;

    let mut network = Network::new(folder.clone(), state, status.clone(), anvil.rpc.clone(), book);
    tenant::set_up(&network, &request.services).await?;
    if is_new {
        tenant::give_first_dollars(&network).await?;
    }
    providers::register(&mut network, &engine, provider_count(&request.services)).await?;
    miner.take_over().await?;
    Ok(Started { anvil, miner, market: Market { network, engine, status: status.clone() } })
}

async fn deploy(rpc: &Rpc, folder: &Folder, state: &State) -> Result<AddressBook> {
    let book = if state.stages.is_empty() {
        replay_whole_market(rpc).await?
    } else {
        staged_launch::launch(folder, state).await?
    };

    // Set the number of blocks in which providers can bid to the devnet's value, and keep all other terms.
    let default_terms = rpc.read(book.payment_tokens, IPaymentTokens::termsWordCall {}).await?;
    let [terms] = TermsWord { bid_blocks: BID_BLOCKS, ..TermsWord::read([default_terms]) }.packed();
    rpc.send_as_deployer(book.payment_tokens, IPaymentTokens::setTermsCall { terms }.abi_encode()).await?;
    Ok(AddressBook { chain_id: state.chain_id, ..book })
}

async fn replay_whole_market(rpc: &Rpc) -> Result<AddressBook> {
    let send = |contract, data| async move { Ok(rpc.send_as_deployer(contract, data).await?) };
    deployment::replay(rpc.now().await?, send).await.map_err(|error| {
        Error::new(ErrorKind::Setup, format!("cannot deploy the contracts: {error:#}"))
            .hint("the devnet needs the Anvil of Foundry 1.7 or later; `foundryup` updates it")
    })
}

fn provider_count(services: &Services) -> u32 {
    services::provider_count(services).max(providers::MIN_COUNT)
}

/// The daemons on a running chain.
struct Market {
    network: Network,
    engine: Engine,
    status: StatusFile,
}

impl Market {
    /// Answers the requests of commands. If the first request fails, the devnet does not start. If a later one fails,
    /// what runs goes on.
    async fn serve(&mut self, first: Request) -> Result<Infallible> {
        self.provide(&first.services).await?;
        self.status.update(|status| status.answer.outcome = Some(Ok(())));

        let mut answered_id = first.id;
        loop {
            let request = self.next_request(answered_id).await?;
            self.status.update(|status| {
                status.answer =
                    SupervisorResponse { request: Some(request.id), ..SupervisorResponse::default() }
            });
            let outcome = self.provide(&request.services).await.map_err(Failure::from);
            self.status.update(|status| status.answer.outcome = Some(outcome));
            answered_id = request.id;
        }
    }

    async fn next_request(&self, answered_id: u64) -> Result<Request> {
        let mut polls = Periodic::starting_after_pause(REQUEST_POLL_PAUSE);
        loop {
            let _ = polls.next().await;
            // If the user has deleted the folder, no command can find this process any more, so it ends.
            let request: Request = required(json_file::read(&self.network.folder().request())?)?;
            if request.id != answered_id {
                return Ok(request);
            }
        }
    }

    /// Makes everything run that these services need. What runs already is left alone.
    async fn provide(&mut self, services: &Services) -> Result<()> {
        let folder = self.network.folder().clone();
        // The address book is read again, since `iono admin stage` may have added stages to its file since the start.
        let book = required(json_file::read(&folder.address_book())?)?;
        services::require_stages(services, &book)?;
        let status = self.status.clone();
        tokio::try_join!(image::provide(&folder, &status), self.run_daemons(services))?;
        self.network.keep_services(services)
    }

    async fn run_daemons(&mut self, services: &Services) -> Result<()> {
        let network = &mut self.network;
        let count = provider_count(services);
        providers::register(network, &self.engine, count).await?;
        services::prepare(network, services, count).await?;

        network.progress(&format!("waiting for the matchmaker and {count} providers"));
        let account = keys::ensure(&network.folder().daemon(MATCHMAKER), "hot-key").await?;
        network.fund(account).await?;
        let matchmaker = network.configure(Program::Matchmaker, MATCHMAKER, "")?;
        network.run(&[matchmaker]).await?;
        providers::run(network, &self.engine, count).await?;

        services::start(network, services).await
    }
}
