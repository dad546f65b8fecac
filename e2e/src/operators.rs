//! Operators of the matching quorum: their owners use `iono`, their daemons are matchmakers with a BLS key. An
//! operator can be made to sign a false share, in which a losing bid has won.

use std::path::PathBuf;
use std::time::Duration;

use alloy::signers::local::PrivateKeySigner;
use anyhow::{Context, Result, ensure};
use futures::future::try_join_all;
use iono_bindings::IMatchTaskManager;
use iono_bls::SecretKey;
use iono_identity::{Passphrase, bls_keystore};
use iono_primitives::OrderId;
use iono_quorum::SignedShare;
use iono_testkit::{MatchResults, events, free_port};
use iono_time::DAY;

use crate::cli::number;
use crate::{Iono, Matchmaker, Network};

/// Whole SPON that each operator stakes.
pub const STAKE: u64 = 10_000;
/// Length of an era in seconds. An operator that enters belongs to the set from the next era on.
const ERA_SECONDS: u64 = DAY;

/// One operator.
pub struct Operator {
    /// Its id in the registry.
    pub number: u32,
    /// URL at which it accepts shares.
    pub endpoint: String,
    /// Its process.
    pub matchmaker: Matchmaker,
    key_file: PathBuf,
}

impl Network {
    /// Registers, stakes, enters and starts operators, and advances the chain to the next era.
    ///
    /// # Errors
    /// When a command fails or a daemon does not become ready.
    pub async fn operators(&self, count: usize) -> Result<Vec<Operator>> {
        let operators = try_join_all((1..=count).map(|index| self.operator(format!("operator-{index}"))));
        let operators = operators.await?;
        self.anvil.advance(ERA_SECONDS).await?;
        Ok(operators)
    }

    async fn operator(&self, name: String) -> Result<Operator> {
        let owner = self.operator_owner(&name).await?;
        let listen = format!("127.0.0.1:{}", free_port()?);
        let endpoint = format!("http://{listen}");
        let key_file = self.dir().join(format!("{name}-bls.json"));
        let file = key_file.to_str().context("a path that is no UTF-8")?;
        owner.json(&["operator", "key", "--out", file]).await?;
        let register = ["operator", "register", "--bls-key", file, "--endpoint", &endpoint];
        let number = number(&owner.json(&register).await?, "/operator")?.to_string();
        owner.json(&["operator", "stake", &number, &STAKE.to_string()]).await?;
        owner.json(&["operator", "enter", &number]).await?;

        let hot_key = PrivateKeySigner::random();
        self.anvil.fund(hot_key.address(), 10_u128.pow(19)).await?;
        let passphrase = passphrase_file(&key_file);
        let operator_config = format!(
            "[operator]\nkey = \"{file}\"\npassphrase_file = \"{}\"\nlisten = \"{listen}\"\n",
            passphrase.display()
        );
        let matchmaker = self.matchmaker_with(&name, hot_key, &operator_config).await?;
        Ok(Operator { number: number.parse()?, endpoint, matchmaker, key_file })
    }

    /// A user with a key, ether and SPON.
    async fn operator_owner(&self, name: &str) -> Result<Iono> {
        let owner = Iono::new(self.dir().join(format!("{name}-owner")))?;
        let book = self.book_path.to_str().context("a path that is no UTF-8")?;
        owner.json(&["init", "--rpc", &self.anvil.url(), "--address-book", book]).await?;
        owner.json(&["wallet", "new"]).await?;
        owner.json(&["faucet", "--token", "SPON", "--amount", &STAKE.to_string()]).await?;
        Ok(owner)
    }

    /// Number of orders that the quorum matched.
    ///
    /// # Errors
    /// When the chain does not answer.
    pub async fn matched_by_quorum(&self) -> Result<u64> {
        let (chain, tasks) = (self.anvil.provider(), self.book.match_task_manager);
        let batches = events::all::<IMatchTaskManager::BatchResponded>(chain, tasks).await?;
        Ok(batches.iter().map(|batch| batch.event.matched.to::<u64>()).sum())
    }

    /// A share by which an operator signs a losing bid as an order's winner, with the results that prove it false.
    ///
    /// # Errors
    /// When the chain does not answer, or the order has fewer than two bids.
    pub async fn false_share(&self, liar: &Operator, order: OrderId) -> Result<SignedShare> {
        let (chain, orders) = (self.anvil.provider(), [order]);
        let match_results = MatchResults::lying(chain, &self.book, &orders).await?;
        ensure!(match_results.orders[0].bids.len() > 1, "order {order} has no losing bid");
        Ok(match_results.share(liar.number, &liar.secret_key().await?))
    }
}

impl Operator {
    async fn secret_key(&self) -> Result<SecretKey> {
        let passphrase = std::fs::read_to_string(passphrase_file(&self.key_file))?;
        Ok(bls_keystore::open(&self.key_file, &Passphrase::new(passphrase.trim())).await?)
    }

    /// Sends a share to this operator, and gives the status of the answer.
    ///
    /// # Errors
    /// When the operator does not answer.
    pub async fn post_share(&self, share: &SignedShare) -> Result<u16> {
        let client = iono_http::client_builder().timeout(Duration::from_secs(10)).build()?;
        Ok(client.post(format!("{}/v1/shares", self.endpoint)).json(share).send().await?.status().as_u16())
    }
}

/// Path at which `iono operator key` writes a key's passphrase.
pub(crate) fn passphrase_file(key_file: &std::path::Path) -> PathBuf {
    key_file.with_extension("passphrase")
}
