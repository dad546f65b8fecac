//! A job outlives the process that started it, so a later process has to learn what the job is and who pays for it.
//! It reads that from the job's `job.json`, whose content this module defines.
//!
//! A *run* is one attempt at a task on a lease. A task that is repeated has several runs. Runs are numbered across the
//! whole job, and the number names the run's folder in the container.

use std::collections::BTreeSet;

use iono_client::{Address, Client, Error, ErrorKind, Result};
use serde::{Deserialize, Serialize};

use crate::settings::JobSettings;
use crate::spec::JobSpec;

/// What stays the same while a job runs.
#[derive(Serialize, Deserialize)]
pub(crate) struct Description {
    /// The version of the format of the job's files.
    pub(crate) version: u32,
    pub(crate) id: String,
    /// When the job was created, in Unix seconds.
    pub(crate) created: u64,
    pub(crate) chain_id: u64,
    pub(crate) order_book: Address,
    pub(crate) account: Address,
    /// The id of the payment token. Its symbol and decimals follow, so that a summary needs no chain.
    pub(crate) token: u16,
    pub(crate) symbol: String,
    pub(crate) decimals: u8,
    /// The tasks that another provider repeats.
    pub(crate) verified_tasks: BTreeSet<u32>,
    /// Whether only attested providers may run it, also when another client resumes it.
    #[serde(default)]
    pub(crate) attested_only: bool,
    /// How long the lease stays after the command's end, unless the outputs are fetched.
    #[serde(default)]
    pub(crate) hold_seconds: u32,
    /// Whether another computer has started the job. The spec then has only what its open leases need.
    #[serde(default)]
    pub(crate) is_from_elsewhere: bool,
    /// The number of the first run that this computer starts. If it has taken over an array job from another computer,
    /// the number is far above those of the other's runs, so that no two runs share a folder. Otherwise it is 0.
    #[serde(default)]
    pub(crate) first_run: u64,
    pub(crate) spec: JobSpec,
    #[serde(default)]
    pub(crate) settings: JobSettings,
}

/// The market and the account for which a job was created.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Owner {
    chain_id: u64,
    order_book: Address,
    account: Address,
}

impl Owner {
    pub(crate) async fn is_of(self, client: &Client) -> Result<bool> {
        let book = &client.chain().book;
        let is_same_market = book.chain_id == self.chain_id && book.order_book == self.order_book;
        Ok(is_same_market && client.address().await? == self.account)
    }
}

impl Description {
    pub(crate) fn owner(&self) -> Owner {
        Owner { chain_id: self.chain_id, order_book: self.order_book, account: self.account }
    }

    /// Fails unless the client has the market and the account for which the job was created.
    pub(crate) async fn check_client(&self, client: &Client) -> Result<()> {
        if self.owner().is_of(client).await? {
            return Ok(());
        }
        let Self { id, chain_id, order_book, account, .. } = self;
        let why =
            format!("job {id} belongs to {account} on chain {chain_id} with the order book {order_book}");
        Err(Error::new(ErrorKind::Usage, why).hint("choose them with --key, --rpc and --address-book"))
    }

    /// A new lease needs the job's inputs and its limits of price, which only the computer has that started it.
    pub(crate) fn check_may_order(&self) -> Result<()> {
        if !self.is_from_elsewhere {
            return Ok(());
        }
        let why = format!("job {} is from another computer, which has the inputs for a new lease", self.id);
        Err(Error::new(ErrorKind::Usage, why).hint(
            "resume it there, or start the rest with `iono run`; its --checkpoint takes a fetched folder",
        ))
    }

    /// The seconds for which a lease is kept paid in advance, so that the job survives the loss of its client.
    ///
    /// They cover the time that the job may go on unattended, and the time that its outputs then wait to be fetched.
    /// The spec's duration includes them.
    pub(crate) fn reserve_seconds(&self) -> u32 {
        // Renewals go on while a lease is held, so nothing is paid ahead for that.
        if self.settings.renews {
            return 0;
        }
        self.settings.unattended_seconds.unwrap_or(0).saturating_add(self.hold_seconds)
    }
}
