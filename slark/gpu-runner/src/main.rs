//! `slark-gpu-runner`: works on the puzzle of a graphics card inside a provider's container, or inside a lease that its
//! tenant tests. Unlike `slark-runner` it loads libraries at run time, so it cannot be a static program.

use std::io::{self, BufReader};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use std::{env, fs, process, thread};

use anyhow::{Context as _, Result};
use clap::Parser;
use iono_puzzle_gpu::{RUNNER_PORT, serve};
use nix::sys::signal::{SigSet, Signal};

/// A connection without a request is closed after this time, which frees the card's memory.
const IDLE_TIMEOUT: Duration = Duration::from_secs(15 * 60);
/// The most open connections; further ones are closed. The provider needs one, and an engine's probes need others.
const MAX_CONNECTIONS: usize = 8;
/// The pause after an error of the system, such as too many open files.
const RETRY_DELAY: Duration = Duration::from_millis(100);
/// Where OpenCL's loader finds the names of drivers.
const DRIVERS_FOLDER: &str = "/etc/OpenCL/vendors";
/// What replaces that folder, for the loaders of ocl-icd and of Khronos.
const DRIVER_VARIABLES: [&str; 2] = ["OCL_ICD_VENDORS", "OCL_ICD_FILENAMES"];
const NVIDIA_DRIVER: &str = "libnvidia-opencl.so.1";

/// Works on the puzzle of a graphics card, through OpenCL: JSON objects over TCP, one a line.
#[derive(Debug, Parser)]
#[command(
    name = "slark-gpu-runner",
    version = iono_version::VERSION,
    after_help = "Example:\n  slark-gpu-runner --listen 127.0.0.1:7401"
)]
struct Cli {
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
    default_to_nvidias_driver();
    // The first process of a container ignores these signals unless it handles them itself.
    let signals = SigSet::from_iter([Signal::SIGTERM, Signal::SIGINT]);
    signals.thread_block().context("cannot handle signals")?;
    thread::spawn(move || {
        let _ = signals.wait();
        process::exit(0);
    });
    if cli.stdin {
        // An error is ignored, since it may mean that the asker has gone, and there is nobody else to tell.
        let _ = serve(io::stdin().lock(), io::stdout());
        // The folder itself stays, empty, where the one above it belongs to somebody else.
        let _ = cli.remove.map(fs::remove_dir_all);
        return Ok(());
    }
    let listener =
        TcpListener::bind(cli.listen).with_context(|| format!("cannot listen on {}", cli.listen))?;
    // Each connection's thread holds a clone, so the reference count is the number of connections plus one.
    let connections = Arc::new(());
    for stream in listener.incoming() {
        match stream {
            Ok(stream) if Arc::strong_count(&connections) <= MAX_CONNECTIONS => {
                let connection = Arc::clone(&connections);
                thread::spawn(move || {
                    // The other side notices an error itself.
                    let _ = talk(&stream);
                    drop(connection);
                });
            }
            Ok(_) => {}
            Err(_) => thread::park_timeout(RETRY_DELAY),
        }
    }
    Ok(())
}

fn talk(stream: &TcpStream) -> io::Result<()> {
    stream.set_read_timeout(Some(IDLE_TIMEOUT))?;
    stream.set_write_timeout(Some(IDLE_TIMEOUT))?;
    stream.set_nodelay(true)?;
    serve(BufReader::new(stream), stream)
}

/// Points OpenCL's loader to NVIDIA's driver if no driver is configured. NVIDIA's container toolkit adds its driver to
/// a container, but not the file that tells the loader about it.
#[allow(unsafe_code)]
fn default_to_nvidias_driver() {
    let has_file = fs::read_dir(DRIVERS_FOLDER).is_ok_and(|mut files| files.next().is_some());
    if has_file || DRIVER_VARIABLES.iter().any(|name| env::var_os(name).is_some()) {
        return;
    }
    for name in DRIVER_VARIABLES {
        // SAFETY: no other thread has been started yet.
        unsafe { env::set_var(name, NVIDIA_DRIVER) };
    }
}
