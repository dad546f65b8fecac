//! `slark-runner`: solves a puzzle inside a container that has exactly the challenged size (SP-30), or inside a lease
//! that its tenant tests.

mod server;

use std::net::{SocketAddr, TcpListener};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use std::{fs, io, process, thread};

use anyhow::{Context as _, Result};
use clap::Parser;
use iono_puzzle::RUNNER_PORT;
use nix::sys::signal::{SigSet, Signal};
use server::Server;

/// The program ends when nobody has asked anything for this long: the provider may have forgotten it.
const IDLE_TIMEOUT: Duration = Duration::from_secs(15 * 60);

/// Solves a puzzle and answers questions about it: JSON objects over TCP, one a line.
#[derive(Debug, Parser)]
#[command(
    name = "slark-runner",
    version = iono_version::VERSION,
    after_help = "Example:\n  slark-runner --disk /scratch\n  \
                  echo '{\"answer\":\"0x…\"}' | nc 172.17.0.2 7400"
)]
struct Cli {
    /// Folder on the disk that is tested.
    #[arg(long, value_name = "FOLDER")]
    disk: PathBuf,
    /// The address at which requests are served.
    #[arg(long, value_name = "ADDRESS", default_value_t = SocketAddr::from(([0, 0, 0, 0], RUNNER_PORT)))]
    listen: SocketAddr,
    /// Serve requests from standard input in place of a port, until it ends.
    #[arg(long, conflicts_with = "listen")]
    stdin: bool,
    /// Remove this folder at the end, such as the one in which this program was copied for a test.
    #[arg(long, value_name = "FOLDER", requires = "stdin")]
    remove: Option<PathBuf>,
}

fn main() -> Result<()> {
    let cli = Cli::parse();
    // The first process of a container ignores these signals unless it handles them itself.
    let signals = SigSet::from_iter([Signal::SIGTERM, Signal::SIGINT]);
    signals.thread_block().context("cannot handle signals")?;
    thread::spawn(move || {
        let _ = signals.wait();
        process::exit(0);
    });
    if cli.stdin {
        // An error is ignored, since it may mean that the asker has gone, and there is nobody else to tell.
        let _ = Server::new(cli.disk).talk(io::stdin().lock(), io::stdout());
        if let Some(folder) = cli.remove {
            // The folder itself stays, empty, where the one above it belongs to somebody else.
            let _ = fs::remove_dir_all(folder);
        }
        return Ok(());
    }
    let listener =
        TcpListener::bind(cli.listen).with_context(|| format!("cannot listen on {}", cli.listen))?;
    let server = Arc::new(Server::new(cli.disk));
    thread::spawn({
        let server = server.clone();
        move || server.serve(&listener)
    });
    server.wait_until_idle(IDLE_TIMEOUT);
    Ok(())
}
