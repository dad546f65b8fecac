//! What a setup tells the owner: each step on stderr when it is done, and the result on stdout.

use std::fmt::{self, Display};
use std::io::Write as _;
use std::process::ExitCode;

use alloy::primitives::Address;
use iono_reader::amount::Amount;
use iono_telemetry::fail_point;
use serde::Serialize;
use serde_json::{Map, Value};

/// The result of a setup.
#[derive(Debug, Default, Serialize)]
pub struct Report {
    /// Whether nothing is missing, so that the daemon can be started.
    ready: bool,
    #[serde(flatten)]
    facts: Map<String, Value>,
    /// The facts as lines for people, in the order in which they were found.
    #[serde(skip)]
    lines: Vec<String>,
    /// What accounts have to get before the next run.
    fund: Vec<Shortfall>,
    /// What else the owner has to do before the next run.
    to_do: Vec<String>,
    /// The commands that start the daemon.
    next: Vec<String>,
}

/// An amount that an account lacks.
#[derive(Debug, Serialize)]
struct Shortfall {
    /// The account to fund; `None` for the owner, while its key is not named.
    account: Option<Address>,
    amount: String,
    token: String,
    purpose: &'static str,
}

impl Report {
    /// Adds something that was found or made. `name` is its field in JSON.
    pub fn add_fact(&mut self, name: &str, value: impl Serialize + Display) {
        self.lines.push(format!("{:9} {value}", name.replace('_', " ")));
        self.facts.insert(name.to_owned(), serde_json::json!(value));
    }

    /// Adds something that the owner has to do before the setup can finish.
    pub fn add_to_do(&mut self, sentence: impl Into<String>) {
        self.to_do.push(sentence.into());
    }

    pub(crate) fn add_shortfall(&mut self, account: Option<Address>, amount: &Amount, purpose: &'static str) {
        self.fund.push(Shortfall { account, amount: amount.plain(), token: amount.symbol.clone(), purpose });
    }

    pub(crate) fn is_complete(&self) -> bool {
        self.fund.is_empty() && self.to_do.is_empty()
    }

    pub(crate) fn finish(&mut self, next: Vec<String>) {
        self.ready = self.is_complete();
        if self.ready {
            self.next = next;
        }
    }

    /// Ends the command after the report was printed: with an error while something is missing.
    pub fn outcome(&self) -> anyhow::Result<ExitCode> {
        anyhow::ensure!(
            self.ready,
            "the setup is not finished: do the above, and run the same command again"
        );
        Ok(ExitCode::SUCCESS)
    }
}

impl Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.lines.join("\n"))?;
        f.write_str(if self.ready { "\n\nThe setup is complete. Next:" } else { "\n\nStill to do:" })?;
        for Shortfall { account, amount, token, purpose } in &self.fund {
            let receiver =
                account.map_or_else(|| "the owner's account".to_owned(), |account| account.to_string());
            write!(f, "\n  send {amount} {token} to {receiver}, for {purpose}")?;
        }
        for line in self.to_do.iter().chain(&self.next) {
            write!(f, "\n  {line}")?;
        }
        Ok(())
    }
}

/// Adds the hint of a client's error, which says what to do, to the message.
#[must_use]
pub fn with_hint(error: anyhow::Error) -> anyhow::Error {
    match error.downcast_ref::<iono_error::Error>().and_then(|cause| cause.hint.as_ref()) {
        Some(hint) => anyhow::anyhow!("{error:#}; {hint}"),
        None => error,
    }
}

/// Says that a step has changed a file or the chain. Tests interrupt a setup here, after each such step.
pub fn print_done(step: &str) {
    print_message(step);
    fail_point("setup.after_step");
}

pub(crate) fn print_message(text: &str) {
    // Ignored: a closed stderr must not stop a setup between two steps.
    let _ = writeln!(std::io::stderr(), "{text}");
}
