//! The end of the server.

use futures::future::join_all;
use iono_client::Error;

use crate::operations::Operations;

impl Operations {
    /// Stops the jobs that run here and fetches their outputs, and closes their leases and the temporary ones. Unattended
    /// jobs, services and other leases go on. Returns why some leases could not be closed.
    pub async fn end(&self) -> Vec<Error> {
        self.stop.cancel();
        self.tasks.close();
        // A job has a minute to stop, for which no other lease should be billed.
        tokio::join!(self.close_temporary_leases(), self.tasks.wait());
        self.client.end_revived_orders().await;
        // This is the second try at those that have failed, and the first at those that were ordered meanwhile.
        self.close_temporary_leases().await
    }

    async fn close_temporary_leases(&self) -> Vec<Error> {
        let leases = self.temporary_leases.lock().clone();
        let ended = join_all(leases.into_iter().map(|lease| self.give_up(lease))).await;
        ended.into_iter().filter_map(Result::err).collect()
    }
}
