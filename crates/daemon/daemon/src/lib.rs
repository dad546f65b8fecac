//! The frame of a daemon that follows the chain and sends transactions with a hot key: `matchmaker`, `slark`,
//! `indexer`, `storage-node` and `vpn-node`. `provider` and `fizz` have settings of their own, and use only
//! [`program::run`].
//!
//! | to | use |
//! |---|---|
//! | declare the configuration file | [`daemon_settings!`], with [`keys`] for its `[keys]` table |
//! | take `--config`, `--set` and `--json`, print results, and set the exit code | [`program`] |
//! | start logs, health, store, RPC and sender, and end in order | [`Daemon`] |
//! | tell a missing disk from a first start | [`data_folder`], given to [`Daemon::start_in`] |
//! | react to new blocks | a [`ChainHandler`], given to [`Daemon::run`] |
//! | write the `check` command | [`check`] |
//! | exchange requests with the other operators of a quorum | [`peers`] and [`server`], with [`own_endpoint`] |
//! | submit the seeds of a market that takes them from drand | [`drand`] |
//!
//! ```no_run
//! use std::process::ExitCode;
//! use std::time::Duration;
//!
//! use clap::Parser;
//! use iono_daemon::Daemon;
//! use iono_daemon::program::{self, Options};
//! use iono_tasks::Periodic;
//!
//! iono_daemon::daemon_settings! {
//!     name: "reporter",
//!     variables: "IONO_REPORTER",
//!     struct Config {
//!         pause_seconds: u64,
//!     }
//! }
//!
//! #[derive(Parser)]
//! struct Cli {
//!     #[command(flatten)]
//!     options: Options<Config>,
//! }
//!
//! #[tokio::main]
//! async fn main() -> ExitCode {
//!     program::run(run(Cli::parse())).await
//! }
//!
//! async fn run(cli: Cli) -> anyhow::Result<ExitCode> {
//!     let config = cli.options.settings()?;
//!     let daemon = Daemon::start(&config, &[]).await?;
//!     let pause = Duration::from_secs(config.pause_seconds);
//!     let mut rounds = Periodic::starting_now(pause).until(&daemon.shutdown.token());
//!     daemon.shutdown.spawn("report", async move {
//!         while rounds.next().await {
//!             tracing::info!("still running");
//!         }
//!     });
//!     // This daemon follows no logs, so it is ready at once.
//!     daemon.follower_check.ok();
//!     daemon.drain().await?;
//!     Ok(ExitCode::SUCCESS)
//! }
//! ```

pub mod check;
mod daemon;
pub mod data_folder;
pub mod drand;
mod follow;
pub mod keys;
pub mod own_endpoint;
pub mod peers;
pub mod program;
pub mod server;
pub mod settings;
mod wait;

pub use daemon::Daemon;
pub use follow::ChainHandler;
pub use wait::wait_random;
