//! Options, start and output of a daemon's program: results go to stdout, errors to stderr.

use std::fmt::Display;
use std::io::Write as _;
use std::marker::PhantomData;
use std::os::unix::process::CommandExt as _;
use std::path::PathBuf;
use std::process::{Command, ExitCode};

use anyhow::{Result, anyhow};
use serde::Serialize;

use crate::check::Findings;
use crate::settings::Settings;

/// The options of all commands.
#[derive(Debug, clap::Args)]
pub struct Options<S: Settings> {
    /// Configuration file; it may be absent when variables and --set say everything.
    #[arg(long, short, global = true, env = S::FILE_VARIABLE, default_value = S::FILE)]
    pub config: PathBuf,
    /// Overrides one setting; may be repeated.
    #[arg(long = "set", global = true, value_name = "SECTION.KEY=VALUE")]
    pub set: Vec<String>,
    /// Prints the result as JSON on stdout.
    #[arg(long, global = true)]
    json: bool,
    #[arg(skip)]
    settings: PhantomData<S>,
}

impl<S: Settings> Options<S> {
    /// Loads the configuration.
    ///
    /// # Errors
    /// As [`Settings::load`].
    pub fn settings(&self) -> Result<S> {
        S::load(&self.config, std::env::vars(), &self.set)
    }

    /// Prints a result as text or JSON.
    ///
    /// # Errors
    /// When stdout is closed.
    pub fn print(&self, result: &(impl Serialize + Display)) -> Result<()> {
        print_text(&if self.json { serde_json::to_string(result)? } else { result.to_string() })
    }

    /// Prints the daemon's own fail-points and those of the chain crate; see [`iono_telemetry::fail_point`].
    ///
    /// # Errors
    /// When stdout is closed.
    pub fn print_fail_points(&self, own: &[&str]) -> Result<()> {
        let names = [own, iono_chain::FAIL_POINTS].concat();
        print_text(&if self.json { serde_json::to_string(&names)? } else { names.join("\n") })
    }

    /// The `check` command: runs `checks` if the configuration is readable, and prints the findings.
    ///
    /// # Errors
    /// When stdout is closed.
    pub async fn check(&self, checks: impl AsyncFnOnce(&S, &mut Findings)) -> Result<ExitCode> {
        let mut findings = Findings::default();
        if let Some(settings) = findings.record("configuration", self.settings(), |_| "readable".to_owned()) {
            checks(&settings, &mut findings).await;
        }
        self.print(&findings)?;
        Ok(if findings.passed() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
    }
}

/// The error by which a daemon has [`run`] start its program again, in the same process.
#[derive(Debug)]
pub(crate) struct StartAgain;

impl Display for StartAgain {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("the daemon has to be started again")
    }
}

/// Replaces the process by a new start of its command line. It returns only if that fails.
#[must_use]
pub fn start_again() -> anyhow::Error {
    let error = match std::env::current_exe() {
        Ok(program) => Command::new(program).args(std::env::args_os().skip(1)).exec(),
        Err(error) => error,
    };
    anyhow::Error::new(error).context(StartAgain)
}

/// The body of a daemon's `main`: installs the TLS provider and runs the program. An error is printed, and makes the
/// exit code 1.
pub fn run(program: impl Future<Output = Result<ExitCode>>) -> impl Future<Output = ExitCode> {
    // The future of a whole program is large, and each function that passes it on would have a copy.
    run_and_report(Box::pin(program))
}

async fn run_and_report(program: impl Future<Output = Result<ExitCode>>) -> ExitCode {
    let outcome = match rustls::crypto::aws_lc_rs::default_provider().install_default() {
        Ok(()) => program.await,
        Err(_) => Err(anyhow!("a TLS provider is installed already")),
    };
    outcome.unwrap_or_else(|error| {
        let error = if error.is::<StartAgain>() { start_again() } else { error };
        // Ignored: there is no other place to report that stderr is closed.
        let _ = writeln!(std::io::stderr(), "error: {error:#}");
        ExitCode::FAILURE
    })
}

fn print_text(text: &str) -> Result<()> {
    Ok(writeln!(std::io::stdout(), "{text}")?)
}
