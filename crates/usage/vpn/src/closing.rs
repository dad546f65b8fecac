//! Ends a pass. An exit that answers closes the channel at once; otherwise the user waits for the end of a notice.

use std::time::{Duration, Instant};

use alloy::primitives::{B256, U256};
use iono_client::token::Token;
use iono_client::tx::StepReceipt;
use iono_client::{Amount, Error, ErrorKind, Result};
use iono_metered::peer::Peer;
use iono_time::{DAY, unix_now};
use iono_usage::Channel;
use iono_vpn_protocol::Mode;
use reqwest::Method;
use serde::Serialize;

use crate::pass::{POLL_PAUSE, Pass, RPC_LAG};

/// How long the exit may take to answer a request to close, for which it sends a transaction.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(120);
/// Seconds after a purchase in which its payment may still be mined.
const PAYMENT_MAY_COME_FOR: u64 = DAY;

/// How far the closing of a pass has come.
#[derive(Debug, Clone, Serialize)]
pub struct Closed {
    /// The id of the pass.
    pub pass: B256,
    /// The amount that the exit has redeemed.
    pub paid: Amount,
    /// The amount that this run has returned to the owner.
    pub withdrawn: Amount,
    /// What the channel holds until its notice ends.
    pub reserved: Amount,
    /// When another run can return the reserved amount, in Unix seconds.
    pub repeat_at: Option<u64>,
    /// Why the exit has not closed the channel.
    pub exit_failure: Option<String>,
    /// The transactions that were sent.
    pub transactions: Vec<StepReceipt>,
}

impl Pass {
    /// Ends the pass, and returns its unused money. It can be interrupted and repeated.
    ///
    /// The files of the pass are deleted when all its money is back.
    pub async fn close(&self) -> Result<Closed> {
        self.require_owner().await?;
        let _lock = self.folder.lock()?.ok_or_else(|| {
            Error::new(ErrorKind::Usage, "`iono vpn socks` is using the pass").hint("stop it first")
        })?;
        let token = self.token().await?;
        let closed = match self.channel().await? {
            Some(channel) => self.close_channel(channel, &token).await?,
            None => self.give_up_payment(&token)?,
        };
        // The folder has the pass's terms and key, which a later run needs. So it stays while any money is reserved.
        let is_all_back = closed.repeat_at.is_none() && closed.reserved.units.is_zero();
        if is_all_back && !self.client.is_dry_run() {
            self.folder.remove_all()?;
        }
        Ok(closed)
    }

    /// Asks the exit to close the channel, and then closes the fund. That gives notice if the exit has failed.
    async fn close_channel(&self, channel: Channel, token: &Token) -> Result<Closed> {
        let mut exit_failure = None;
        if !channel.closed && !self.client.is_dry_run() {
            exit_failure = self.have_exit_close().await.err().map(|error| error.message);
        }
        let fund = self.book.close(self.id()).await?;
        let latest = self.channel().await?.unwrap_or(channel);
        Ok(Closed {
            pass: self.id(),
            paid: token.amount(latest.paid),
            withdrawn: fund.withdrawn,
            reserved: fund.reserved,
            repeat_at: fund.repeat_at,
            exit_failure,
            transactions: fund.transactions,
        })
    }

    /// Closes a pass that the chain does not show, unless its payment may still come.
    fn give_up_payment(&self, token: &Token) -> Result<Closed> {
        // The caller deletes the pass's files after this. A payment that is mined later would then reserve money for a
        // pass whose key is gone.
        if unix_now() < self.record.bought_at + PAYMENT_MAY_COME_FOR {
            let message = "the chain does not show the pass, whose payment may still come";
            let hint = "nothing was sent; run this again later, and after a day it deletes the pass";
            return Err(Error::new(ErrorKind::NotFound, message).hint(hint));
        }
        Ok(Closed {
            pass: self.id(),
            paid: token.amount(U256::ZERO),
            withdrawn: token.amount(U256::ZERO),
            reserved: token.amount(U256::ZERO),
            repeat_at: None,
            exit_failure: None,
            transactions: Vec::new(),
        })
    }

    /// Pays what is still owed, asks the exit to close the channel, and waits until the chain shows that.
    async fn have_exit_close(&self) -> Result<()> {
        if self.record.terms.mode == Mode::Verified {
            // An exit that has refused the pass takes no voucher, and still closes it.
            let _ = self.pay(self.counted().unwrap_or_default()).await;
        }
        let request = self.request(Method::POST, "/close").json(&self.record.terms);
        Peer::json::<()>(request, CLOSE_TIMEOUT).await.map_err(|refusal| self.failure(&refusal))?;

        let start = Instant::now();
        while !self.channel().await?.is_some_and(|channel| channel.closed) {
            if start.elapsed() > RPC_LAG {
                let message = "the exit says that it has closed the channel, which is open";
                return Err(Error::new(ErrorKind::Provider, message));
            }
            tokio::time::sleep(POLL_PAUSE).await;
        }
        Ok(())
    }
}
