//! `function-runner`: answers the calls of one function inside its lease (SS-4).
//!
//! The provider's node reaches it through `server.rs`, with the client in `iono-runner-api`. `function.rs` waits for
//! the files, starts the engine and queues the calls. There are four engines: `wasm`, `container`, `database` and
//! `storage`. The lease has no network, so outbound requests go back through the node: see `outbound.rs`.

mod attempts;
mod container;
mod database;
mod files;
mod function;
mod log;
mod outbound;
mod outcome;
mod programs;
mod proxy;
mod random;
mod server;
mod storage;
mod turns;
mod wasm;

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;

use anyhow::{Context, ensure};
use clap::Parser;
use iono_runner_api::wire::listening_line;
use iono_runner_api::{Engine, PORT, PROXY_PORT, Setup};
use tokio::net::TcpListener;
use tokio::signal::unix::{SignalKind, signal};

use crate::function::Function;
use crate::log::log;
use crate::outbound::Outbound;
use crate::programs::{Programs, Served};
use crate::turns::Turns;

const LATEST_FORMAT: u32 = 2;
const MAX_SECONDS: u32 = 15 * 60;
/// The stack size in bytes. SQLite recurses for each query that selects from another one, without a limit. Only used
/// pages take memory.
const STACK_BYTES: usize = 128 << 20;

/// Answers the calls of one function.
#[derive(Parser)]
#[command(name = "function-runner", version = iono_version::VERSION)]
struct Arguments {
    /// The engine and its limits, as JSON.
    #[arg(long, value_name = "JSON")]
    setup: String,
    /// Run the WebAssembly that each request names. The setup's file states only its largest size.
    #[arg(long)]
    any_code: bool,
    /// Folder for files, compiled code and the database.
    #[arg(long, value_name = "DIR", default_value = "/tmp/function")]
    data: PathBuf,
    /// Address at which the provider's node reaches the runner.
    #[arg(long, value_name = "ADDR", default_value_t = SocketAddr::from(([0; 4], PORT)))]
    listen: SocketAddr,
    /// Address of the HTTP proxy. It is opened for a container only.
    #[arg(long, value_name = "ADDR", default_value_t = SocketAddr::from(([0; 4], PROXY_PORT)))]
    proxy: SocketAddr,
    /// The format of the function's definition. The runner does not start with one that it lacks.
    #[arg(long, value_name = "N", default_value_t = 1)]
    format: u32,
    /// The function's id, for the log.
    #[arg(long, value_name = "ID")]
    function: Option<String>,
}

fn main() -> anyhow::Result<()> {
    let arguments = Arguments::parse();
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(2)
        .thread_stack_size(STACK_BYTES)
        .enable_all()
        .build()?;
    runtime.block_on(run(arguments))
}

async fn run(arguments: Arguments) -> anyhow::Result<()> {
    // As pid 1, a process ignores the signals that it has no handler for.
    let mut terminate = signal(SignalKind::terminate())?;
    let mut interrupt = signal(SignalKind::interrupt())?;
    start(arguments).await?;
    tokio::select! {
        _ = terminate.recv() => {}
        _ = interrupt.recv() => {}
    }
    // Returning would wait for running calls. The data is safe at any instruction.
    std::process::exit(0)
}

async fn start(arguments: Arguments) -> anyhow::Result<()> {
    let setup: Setup = serde_json::from_str(&arguments.setup).context("--setup is not valid; correct it")?;
    ensure!((1..=MAX_SECONDS).contains(&setup.seconds), "set `seconds` in --setup to 1 to {MAX_SECONDS}");
    ensure!(arguments.format <= LATEST_FORMAT, "this runner lacks format {}; upgrade it", arguments.format);
    ensure!(setup.memory_mib > 0, "set `memory_mib` in --setup to at least 1");
    let listener = bind(arguments.listen, "--listen").await?;
    log!("{}", listening_line(listener.local_addr()?));
    let outbound = Arc::new(Outbound::default());
    if let Some(id) = &arguments.function {
        log!("function {id}");
    }
    if arguments.any_code {
        let programs = Programs::open(setup, &arguments.data, outbound.clone())?;
        tokio::spawn(server::serve(listener, Served::AnyCode(Arc::new(programs)), outbound));
        return Ok(());
    }
    let turns = Turns::new(&setup);
    let has_proxy = matches!(setup.engine, Engine::Container(_));
    let function = Function::new(setup, &arguments.data, outbound.clone(), turns);
    let function =
        Arc::new(function.with_context(|| format!("cannot start in {}", arguments.data.display()))?);
    if has_proxy {
        let listener = bind(arguments.proxy, "--proxy").await?;
        log!("proxy on {}", listener.local_addr()?);
        tokio::spawn(proxy::serve(listener, outbound.clone(), function.connections()));
    }
    tokio::spawn(function.clone().prepare());
    tokio::spawn(server::serve(listener, Served::One(function), outbound));
    Ok(())
}

async fn bind(address: SocketAddr, option: &str) -> anyhow::Result<TcpListener> {
    TcpListener::bind(address).await.with_context(|| format!("cannot listen on {address}; change {option}"))
}
