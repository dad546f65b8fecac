//! `iono`: the command line for tenants, provider owners and governance. `main` parses the arguments, runs the
//! command, writes its result and sets the exit code.

mod account;
mod allowance;
mod args;
mod chain;
mod challenge_reports;
mod commands;
mod context;
mod eligibility;
mod era_rules;
mod eras;
mod error;
mod files;
#[cfg(test)]
mod fixtures;
mod holdings;
mod home;
mod keys;
mod lease_file;
mod lease_terms;
mod leases;
mod light_nodes;
mod local_account;
mod manifest_file;
mod offers;
mod operator_sets;
mod operators;
mod order;
mod output;
mod permit;
mod portal;
mod prices;
mod probe;
mod problems;
mod proposals;
mod providers;
mod remote;
mod slark;
mod staking;
mod step;
mod time;
mod token;
mod tx;
mod workloads;

use std::process::ExitCode;

use crate::args::{Cli, Command, Program};
use crate::context::Context;
use crate::output::Output;

/// Exit status of `iono shell` when iono itself fails, as with `docker exec`.
const SHELL_FAILED: u8 = 125;
/// The portal runs commands on other threads, where they need as much stack as on the main one.
const STACK_BYTES: usize = 8 << 20;

fn main() -> ExitCode {
    let cli = Cli::read();
    let output = Output { json: cli.global.json, quiet: cli.global.quiet, messages: None };
    let shell = matches!(cli.program, Program::Command(Command::Shell(_)));
    tracing_subscriber_to_stderr();
    // rustls panics at first use when two crypto providers are linked in: choose one before anything connects.
    let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();

    let result = tokio::runtime::Builder::new_multi_thread()
        .enable_all()
        .worker_threads(2)
        .thread_stack_size(STACK_BYTES)
        .build()
        .map_err(|error| error::Failure::new(error::Kind::Failed, format!("cannot start: {error}")))
        .and_then(|runtime| {
            let result = runtime.block_on(run(cli));
            // A pending read of stdin must not keep the process alive.
            runtime.shutdown_background();
            result
        })
        .and_then(|report| output.finish(&report).map(|()| report.status));
    match result {
        Ok(status) => ExitCode::from(status),
        Err(failure) => {
            output.fail(&failure);
            ExitCode::from(if shell { SHELL_FAILED } else { failure.kind as u8 })
        }
    }
}

async fn run(cli: Cli) -> error::Result<output::Report> {
    let context = Context::new(cli.global)?;
    match cli.program {
        Program::Command(command) => commands::run(&context, command).await,
        Program::Portal(args) => portal::run(&context, &args).await,
    }
}

/// Logs to stderr when `RUST_LOG` is set; otherwise logging is off.
fn tracing_subscriber_to_stderr() {
    if std::env::var_os("RUST_LOG").is_some() {
        tracing_subscriber::fmt()
            .with_env_filter(tracing_subscriber::EnvFilter::from_default_env())
            .with_writer(std::io::stderr)
            .init();
    }
}
