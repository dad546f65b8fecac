//! Chains of iptables that limit a lease's traffic, or cut it off.
//!
//! They are in the mangle table, because container engines rewrite the filter table and let packets pass meanwhile. The
//! kernel is the only state: each change begins with a listing, so deleted rules come back.

mod chains;
mod counters;
mod listing;

use std::process::Stdio;

pub use chains::{Attachment, Chain, TrafficRules, chain_names};
pub use counters::Counters;
use listing::Listing;
use tokio::io::AsyncWriteExt as _;
use tokio::process::Command;

/// Makes iptables wait up to ten seconds for another program that changes the rules.
const WAIT: [&str; 2] = ["-w", "10"];

/// The rules could not be read or written.
#[derive(Debug, thiserror::Error)]
#[error(
    "the limits on traffic cannot be set ({0}); run as root, with iptables and the kernel's modules xt_hashlimit, \
     xt_multiport and xt_comment"
)]
pub struct FirewallError(String);

/// The rules of this machine at one moment.
#[derive(Debug)]
pub struct Firewall {
    listing: Listing,
}

impl Firewall {
    /// Reads the rules and their counters.
    ///
    /// # Errors
    /// When iptables fails.
    pub async fn read() -> Result<Self, FirewallError> {
        let text = run("iptables", &["-t", "mangle", "-S", "-v"], "").await?;
        Ok(Self { listing: Listing::parse(&text) })
    }

    /// What the chains of [`Chain::limits`] with this name have counted.
    #[must_use]
    pub fn counters(&self, name: &str) -> Counters {
        Counters::of(&self.listing, name)
    }

    /// The existing chains whose names begin with `prefix`.
    #[must_use]
    pub fn chains_beginning_with(&self, prefix: &str) -> Vec<String> {
        self.listing.chains().filter(|chain| chain.starts_with(prefix)).map(str::to_owned).collect()
    }

    /// Writes the chains that are missing or differ, and removes the `obsolete` ones, in one transaction. A chain
    /// that is right already keeps its counters.
    ///
    /// # Errors
    /// When iptables fails; nothing was changed.
    pub async fn change(self, wanted: &[Chain], obsolete: &[String]) -> Result<(), FirewallError> {
        let changes = self.listing.changes(wanted, obsolete);
        if changes.is_empty() {
            return Ok(());
        }
        run("iptables-restore", &["--noflush"], &format!("*mangle\n{changes}COMMIT\n")).await.map(drop)
    }
}

async fn run(program: &str, arguments: &[&str], input: &str) -> Result<String, FirewallError> {
    let finish = async {
        let mut command = Command::new(program);
        command.args(WAIT).args(arguments);
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = command.spawn()?;
        if let Some(mut stdin) = child.stdin.take() {
            stdin.write_all(input.as_bytes()).await?;
        }
        child.wait_with_output().await
    };
    let output = finish.await.map_err(|error| FirewallError(format!("{program}: {error}")))?;
    if !output.status.success() {
        return Err(FirewallError(String::from_utf8_lossy(&output.stderr).trim().to_owned()));
    }
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}
