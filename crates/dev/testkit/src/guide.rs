//! Follows a page of the manual as a reader would: in an empty folder outside the checkout, in one shell, with the
//! programs on the `PATH`.
//!
//! | block | what happens |
//! |---|---|
//! | `console run` | Each `$ command` is run, and what it prints is compared with the lines under it. |
//! | `sh run` | The commands are run, and the first that fails ends the test. |
//! | `yaml file=deploy.yaml` | The block is written to that file. Any language will do. |
//!
//! A test cannot change a page's commands. It only fills in the reader's own values, which the page writes as
//! `YOUR_SOMETHING`. Ports such as 8545 are replaced by free ones, so that pages run side by side.

mod cleanup;
mod compare;
mod page;
mod ports;
mod shell;
mod transcript;
mod values;
mod workplace;

use std::ffi::OsStr;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};

use self::cleanup::Cleanup;
use self::page::{Action, ShownCommand, Step};
use self::ports::{CHAIN_PORT, Ports};
use self::shell::{Finished, Shell};
use self::transcript::Difference;
use self::values::Values;
pub use self::workplace::StandIn;
use self::workplace::Workplace;
use crate::{Anvil, eventually, free_port, repo_root};

/// How long a program in the background may take to print what the page shows.
const BACKGROUND_TIMEOUT: Duration = Duration::from_secs(60);

/// A page of the manual, and the machine of its reader. Dropping it ends all that the page has started.
pub struct Guide {
    /// The page's path in the repository.
    name: String,
    text: String,
    steps: Vec<Step>,
    /// The first lines of the steps that have run.
    done_lines: Vec<usize>,
    compares_output: bool,
    values: Values,
    ports: Ports,
    // Fields are dropped in this order. Programs have to end before their folder is removed.
    session: Option<Session>,
    workplace: Workplace,
}

/// The shell, which starts with the first command.
struct Session {
    _cleanup: Cleanup,
    shell: Shell,
}

impl Guide {
    /// Opens a page such as `docs/guides/tenant.md`.
    ///
    /// # Errors
    /// When the page does not exist, has a malformed block, or has nothing to run.
    pub fn open(name: &str) -> Result<Self> {
        let file = repo_root()?.join(name);
        let text = std::fs::read_to_string(file).with_context(|| format!("cannot read {name}"))?;
        Self::from_text(name, text)
    }

    fn from_text(name: &str, text: String) -> Result<Self> {
        let steps = page::parse(&text).with_context(|| format!("cannot understand {name}"))?;
        ensure!(!steps.is_empty(), "{name} has no block marked `console run` or `sh run`");
        let ports = Ports::new()?;
        let mut workplace = Workplace::new()?;
        workplace.set_variable("IONO_DEVNET_PORT", ports.real(CHAIN_PORT).to_string().as_ref());
        Ok(Self {
            name: name.to_owned(),
            text,
            steps,
            done_lines: Vec::new(),
            compares_output: true,
            values: Values::default(),
            ports,
            session: None,
            workplace,
        })
    }

    /// Leads the commands that name `127.0.0.1:8545` to a test's chain.
    pub fn use_chain(&mut self, anvil: &Anvil) {
        self.ports.set(CHAIN_PORT, anvil.port());
    }

    /// The URL that stands for the manual's `http://127.0.0.1:8545`.
    #[must_use]
    pub fn chain_url(&self) -> String {
        format!("http://127.0.0.1:{}", self.ports.real(CHAIN_PORT))
    }

    /// Replaces a further port in the commands by a free one, and returns that. The test has to make its server listen there.
    ///
    /// # Errors
    /// When no port is free.
    pub fn move_port(&mut self, page_port: u16) -> Result<u16> {
        let real_port = free_port()?;
        self.ports.set(page_port, real_port);
        Ok(real_port)
    }

    /// Gives the reader an `IONO_HOME` that is set up already. Call it before the first command.
    pub fn use_home(&mut self, home: &Path) {
        self.workplace.use_home(home);
    }

    /// Sets a variable that describes the test's machine. Call it before the first command.
    pub fn env(&mut self, name: &str, value: impl AsRef<OsStr>) {
        self.workplace.set_variable(name, value.as_ref());
    }

    /// Puts a further program on the `PATH`, in front of the workspace's, Foundry's and the system's.
    ///
    /// # Errors
    /// When the link cannot be made.
    pub fn program(&self, name: &str, path: &Path) -> Result<()> {
        self.workplace.add_program(name, path)
    }

    /// Replaces a program by a bash script, where the real one needs a person or would change this machine.
    ///
    /// # Errors
    /// When it cannot be written.
    pub fn stand_in(&self, program: StandIn, script: &str) -> Result<()> {
        self.workplace.add_stand_in(program, script)
    }

    /// Only requires that commands succeed or fail as the page shows, for a reader whose network prints other lines.
    pub fn accept_any_output(&mut self) {
        self.compares_output = false;
    }

    /// Fills in one of the reader's own values, such as `YOUR_RPC_URL`.
    ///
    /// # Errors
    /// When the name does not begin with `YOUR_`, or the value is more than one plain word.
    pub fn value(&mut self, name: &str, value: &str) -> Result<()> {
        self.values.set(name, value)
    }

    /// The folder in which the shell starts.
    #[must_use]
    pub fn folder(&self) -> &Path {
        self.workplace.folder()
    }

    /// The reader's `IONO_HOME`.
    #[must_use]
    pub fn home(&self) -> &Path {
        self.workplace.home()
    }

    /// Each command of the `console run` blocks, and each whole `sh run` block, in the page's order.
    #[must_use]
    pub fn commands(&self) -> Vec<&str> {
        self.steps.iter().filter_map(|step| step.action.commands()).collect()
    }

    /// Runs all blocks that have not run yet, and returns what they printed.
    ///
    /// # Errors
    /// When a command fails, or prints something else than the page shows.
    pub async fn run_all(&mut self) -> Result<String> {
        let remaining = self.steps.iter().filter(|step| !self.done_lines.contains(&step.line));
        let steps: Vec<Step> = remaining.cloned().collect();
        self.run_steps(&steps).await
    }

    /// Runs the blocks under a heading of the second level, and returns what they printed.
    ///
    /// # Errors
    /// As [`Guide::run_all`], or when the section has nothing to run.
    pub async fn run_section(&mut self, heading: &str) -> Result<String> {
        let steps: Vec<Step> = self.steps.iter().filter(|step| step.section == heading).cloned().collect();
        ensure!(!steps.is_empty(), "{} has nothing to run under `## {heading}`", self.name);
        self.run_steps(&steps).await
    }

    /// Runs commands of the test itself in the reader's shell, and returns what they printed.
    ///
    /// # Errors
    /// With their output, when one of them fails.
    pub async fn check(&mut self, commands: &str) -> Result<String> {
        let commands = self.ports.apply(commands);
        let finished = self.shell()?.run_until_failure(&commands).await?;
        let printed = finished.printed()?;
        ensure!(finished.succeeded, "{printed}");
        Ok(printed)
    }

    /// Runs steps in order, and returns what they printed. A failed command ends the run. A difference in the output
    /// fails it only at the end, so that one run shows all differences.
    async fn run_steps(&mut self, steps: &[Step]) -> Result<String> {
        let mut printed = String::new();
        let mut differences = Vec::new();
        for step in steps {
            self.done_lines.push(step.line);
            match self.run_step(step, &mut differences).await {
                Ok(output) => printed.push_str(&output),
                Err(error) => {
                    let earlier = transcript::report(&self.name, &self.text, &differences)?;
                    bail!("{}:{}: {error:#}\n\n{earlier}", self.name, step.line);
                }
            }
        }
        ensure!(differences.is_empty(), transcript::report(&self.name, &self.text, &differences)?);
        Ok(printed)
    }

    async fn run_step(&mut self, step: &Step, differences: &mut Vec<Difference>) -> Result<String> {
        match &step.action {
            Action::WriteFile { path, content } => {
                let content = self.values.fill(content)?;
                self.shell()?.write_file(path, &content).await?;
                Ok(String::new())
            }
            Action::Script(commands) => {
                let commands = self.values.fill(commands)?;
                self.check(&commands).await
            }
            Action::Command(command) => {
                let shown = self.values.fill(&command.output)?;
                let printed = self.run_command(command, &shown).await?;
                if self.compares_output && !self.is_as_shown(&shown, &printed) {
                    let printed = self.workplace.as_in_manual(&printed);
                    differences.push(Difference { line: step.line, command: command.clone(), printed });
                }
                Ok(printed)
            }
        }
    }

    async fn run_command(&mut self, command: &ShownCommand, shown: &str) -> Result<String> {
        let text = self.ports.apply(&self.values.fill(&command.text)?);
        let finished = self.shell()?.run(&text).await?;
        if command.runs_in_background() {
            self.wait_for_output(&finished, shown).await;
        }
        let printed = finished.printed()?;
        match (finished.succeeded, command.shows_an_error()) {
            (false, false) => bail!("the command failed:\n$ {text}\n{printed}"),
            (true, true) => bail!("the page shows an error, but the command succeeded:\n$ {text}\n{printed}"),
            _ => Ok(printed),
        }
    }

    /// Waits until a command in the background has printed what the page shows. A timeout is no error here: the
    /// caller's comparison reports it, with what appeared instead.
    async fn wait_for_output(&self, started: &Finished, shown: &str) {
        let appeared = || {
            let printed = started.printed().ok();
            std::future::ready(printed.filter(|printed| self.is_as_shown(shown, printed)))
        };
        let _ = eventually("the output", BACKGROUND_TIMEOUT, appeared).await;
    }

    fn is_as_shown(&self, shown: &str, printed: &str) -> bool {
        compare::matches(&self.workplace.as_in_manual(shown), &self.workplace.as_in_manual(printed))
    }

    fn shell(&mut self) -> Result<&mut Shell> {
        let session = match self.session.take() {
            Some(session) => session,
            None => {
                let shell = Shell::start(&self.workplace)?;
                let cleanup = Cleanup::start(&self.workplace, &shell)?;
                Session { _cleanup: cleanup, shell }
            }
        };
        Ok(&mut self.session.insert(session).shell)
    }
}

#[cfg(test)]
mod tests;
