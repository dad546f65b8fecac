//! Tenants who all order at the same moment, and keep their leases only until everybody is served.

use anyhow::{Result, ensure};
use futures::future::join_all;
use iono_e2e::cli::{number, text};
use iono_e2e::{Network, examples, http};

use super::account::Account;
use crate::market::month::daemons::Stage;

/// The providers have room for this many beside the leases that stay, so each has to be served.
const TENANTS: usize = 6;
/// The change to the example's manifest by which that holds, wherever the database runs.
const SMALLER: (&str, &str) = ("units: 0.25", "units: 0.15");

pub(crate) struct Crowd {
    pub(super) accounts: Vec<Account>,
}

impl Crowd {
    pub(super) async fn gather(stage: &Stage) -> Result<Self> {
        let mut accounts = Vec::new();
        for number in 1..=TENANTS {
            accounts.push(Account::with_ether(stage, &format!("guest-{number}")).await?);
        }
        Ok(Self { accounts })
    }

    pub(crate) async fn burst(&self, network: &Network) -> Result<()> {
        let rented = join_all(self.accounts.iter().map(|account| rent(network, account))).await;
        // Those who were served leave also if another one was not.
        let close = async |(account, lease): (&Account, Result<u64>)| {
            account.run(&format!("close {}", lease?)).await.map(drop)
        };
        join_all(self.accounts.iter().zip(rented).map(close)).await.into_iter().collect()
    }
}

/// Returns the lease once its URL has answered.
async fn rent(network: &Network, account: &Account) -> Result<u64> {
    let nonce = format!("burst-{:x}", rand::random::<u32>());
    let manifest = examples::adapt(network.dir(), "hello", &nonce, &[("hello-ionosphere", &nonce), SMALLER])?;
    let deployed = account.run(&format!("deploy {manifest}")).await?;
    let url = text(&deployed, "/urls/0")?;
    ensure!(http::answers(&url, &nonce).await, "{url} does not answer with {nonce}");
    number(&deployed, "/lease")
}
