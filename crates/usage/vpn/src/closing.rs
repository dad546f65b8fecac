//! Ends a pass. An exit that answers closes the channel at once; otherwise the user waits for the end of a notice.

use std::time::{Duration, Instant, UNIX_EPOCH};

use alloy::primitives::B256;
use iono_client::tx::StepReceipt;
use iono_client::{Amount, Error, ErrorKind, Result};
use iono_metered::peer::Peer;
use iono_vault::DAY;
use reqwest::Method;
use serde::Serialize;

use crate::pass::{LAG, POLL, Pass};
use crate::terms::Mode;

/// For the exit's transaction.
const PATIENCE: Duration = Duration::from_secs(120);

/// How far the closing of a pass has come.
#[derive(Debug, Clone, Serialize)]
pub struct Closed {
    /// The pass.
    pub pass: B256,
    /// What the exit has redeemed.
    pub paid: Amount,
    /// What this run has returned.
    pub withdrawn: Amount,
    /// What the channel holds until its notice ends.
    pub reserved: Amount,
    /// Unix seconds from which another run returns that.
    pub repeat_at: Option<u64>,
    /// Why the exit has not closed it.
    pub exit_failure: Option<String>,
    /// What was sent.
    pub transactions: Vec<StepReceipt>,
}

impl Pass {
    /// It can be interrupted and repeated. The files of the pass are deleted when all its money is back.
    pub async fn close(&self) -> Result<Closed> {
        self.require_owner().await?;
        let _lock = self.folder.lock()?.ok_or_else(|| {
            Error::new(ErrorKind::Usage, "`iono vpn socks` is using the pass").hint("stop it first")
        })?;
        let (token, is_real) = (self.token().await?, !self.client.is_dry_run());
        let nothing = token.amount(Default::default());
        let mut closed = Closed {
            pass: self.id(),
            paid: nothing.clone(),
            withdrawn: nothing.clone(),
            reserved: nothing,
            repeat_at: None,
            exit_failure: None,
            transactions: Vec::new(),
        };
        if let Some(channel) = self.channel().await? {
            if !channel.closed && is_real {
                closed.exit_failure = self.have_exit_close().await.err().map(|error| error.message);
            }
            let iono_usage::Closed { withdrawn, reserved, repeat_at, transactions, .. } =
                self.book.close(self.id()).await?;
            let paid = token.amount(self.channel().await?.unwrap_or(channel).paid);
            closed = Closed { paid, withdrawn, reserved, repeat_at, transactions, ..closed };
        } else if UNIX_EPOCH.elapsed().unwrap_or_default().as_secs() < self.record.bought_at + DAY {
            return Err(Error::new(
                ErrorKind::NotFound,
                "the chain does not show the pass, whose payment may still come",
            )
            .hint("nothing was sent; run this again later, and after a day it deletes the pass"));
        }
        if closed.repeat_at.is_none() && closed.reserved.units.is_zero() && is_real {
            self.folder.remove_all()?;
        }
        Ok(closed)
    }

    async fn have_exit_close(&self) -> Result<()> {
        let ask = async {
            if self.record.terms.mode == Mode::Verified {
                // An exit that has refused the pass takes no voucher, and still closes it.
                let _ = self.pay(self.counted().unwrap_or_default()).await;
            }
            Peer::json::<()>(self.request(Method::POST, "/close").json(&self.record.terms), PATIENCE).await
        };
        ask.await.map_err(|refusal| self.failure(&refusal))?;
        let start = Instant::now();
        while !self.channel().await?.is_some_and(|channel| channel.closed) {
            if start.elapsed() > LAG {
                return Err(Error::new(
                    ErrorKind::Provider,
                    "the exit says that it has closed the channel, which is open",
                ));
            }
            tokio::time::sleep(POLL).await;
        }
        Ok(())
    }
}
