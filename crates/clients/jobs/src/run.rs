//! Runs or cancels a job, and closes its leases.

use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use iono_client::{Client, Error, ErrorKind, Result};

use crate::context::Context;
use crate::description::Description;
use crate::job::Job;
use crate::options::{RunMode, RunOptions};
use crate::scheduler::Scheduler;
use crate::{buckets, rental};

const CANCEL_INTERVAL: Duration = Duration::from_millis(500);

impl Job {
    /// Runs the job until it ends or `stop` does, and closes its leases. Failed tasks are no error: they are in the
    /// [summary](Self::summary). A lease stays open only if it is detached, or has outputs that could not be fetched.
    pub async fn run(
        &self,
        client: &Client,
        options: RunOptions,
        stop: impl Future<Output = ()>,
    ) -> Result<()> {
        self.check_client(client).await?;
        if self.spec().is_interactive && options.terminal.is_none() {
            let hint =
                format!("`iono shell` reaches its lease, and `iono jobs cancel {}` closes it", self.id());
            return Err(Error::new(ErrorKind::Usage, "an interactive job cannot be continued").hint(hint));
        }
        let is_fetch = options.mode == RunMode::Fetch;
        let context = Arc::new(Context::new(client, self, options).await?);
        let mut stop = std::pin::pin!(stop);
        // The leases of an earlier run stay as they are if this fails.
        tokio::select! {
            prepared = buckets::prepare(&context) => prepared?,
            () = &mut stop => return Ok(()),
        }
        let mut scheduler = Scheduler::new(Arc::clone(&context));
        let ran = tokio::select! {
            ran = scheduler.run() => ran,
            () = stop => {
                if is_fetch {
                    // The tasks go on, and their leases stay open.
                    return Ok(());
                }
                Ok(())
            }
            () = self.cancel_requested() => Ok(()),
        };
        let ran = match ran {
            Ok(()) => scheduler.stop_tasks().await,
            Err(error) if error.kind == ErrorKind::Workload => scheduler.stop_tasks().await.and(Err(error)),
            // After a failure on this machine, such as a full disk, tasks go on. Their outputs can be fetched later.
            Err(error) => Err(error),
        };
        let kept = scheduler.end().await;
        let closed = self.close_leases(client, &kept).await;
        let stored = buckets::finish(&context).await;
        // All steps are taken whatever fails. The error of the latest one is returned.
        stored.and(closed).and(ran)
    }

    /// Closes the job's leases, which deletes what has not been fetched.
    pub async fn cancel(&self, client: &Client) -> Result<()> {
        self.check_client(client).await?;
        self.close_leases(client, &[]).await
    }

    /// Waits until another process asks this one to stop.
    async fn cancel_requested(&self) {
        while !self.is_cancel_requested() {
            tokio::time::sleep(CANCEL_INTERVAL).await;
        }
    }

    /// Closes all open rentals but those whose indexes are in `kept`.
    async fn close_leases(&self, client: &Client, kept: &[usize]) -> Result<()> {
        let open: Vec<_> = self.state().open_rentals().map(|rental| rental.index).collect();
        let closing = open.into_iter().filter(|index| !kept.contains(index));
        let closed = join_all(closing.map(|index| rental::close(client, self, index))).await;
        closed.into_iter().collect::<Result<()>>().map_err(|error| {
            let hint = format!(
                "it may be billed until its paid time ends; `iono jobs cancel {}` tries again",
                self.id()
            );
            Error { message: format!("a lease is not closed: {error}"), ..error }.hint(hint)
        })
    }

    /// Fails unless the client has the market and the account for which the job was created.
    async fn check_client(&self, client: &Client) -> Result<()> {
        let Description { id, chain_id, order_book, account, .. } = self.description();
        let book = &client.chain().book;
        let is_same_market = book.chain_id == *chain_id && book.order_book == *order_book;
        let is_same_account = client.address().await? == *account;
        if is_same_market && is_same_account {
            return Ok(());
        }
        let why =
            format!("job {id} belongs to {account} on chain {chain_id} with the order book {order_book}");
        Err(Error::new(ErrorKind::Usage, why).hint("choose them with --key, --rpc and --address-book"))
    }
}
