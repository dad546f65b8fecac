//! All vaults of the indexer, each with a task for its rounds.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use alloy::primitives::B256;
use iono_storage_api::server::Caller;
use iono_storage_api::{Code, Refusal};
use iono_telemetry::Shutdown;
use iono_vault::{SignedDescriptor, decode, encode};
use parking_lot::Mutex;
use sqlx::AnyPool;

use crate::account::Account;
use crate::vault::{Parts, Vault};

/// Between two registrations, since strangers can make it read the chain with them.
const REGISTRATION_PAUSE: Duration = Duration::from_millis(100);

pub(crate) struct Node {
    pub(crate) parts: Arc<Parts>,
    shutdown: Shutdown,
    vaults: Mutex<BTreeMap<B256, Arc<Vault>>>,
    registering: tokio::sync::Mutex<()>,
}

pub(crate) async fn descriptors(database: &AnyPool) -> Result<Vec<SignedDescriptor>, Refusal> {
    let rows: Vec<Vec<u8>> =
        sqlx::query_scalar("SELECT descriptor FROM index_vaults").fetch_all(database).await?;
    Ok(rows.iter().map(|row| decode(row)).collect::<Result<_, _>>()?)
}

impl Node {
    pub(crate) async fn start(parts: Parts, shutdown: Shutdown) -> Result<Self, Refusal> {
        let node = Self {
            parts: Arc::new(parts),
            shutdown,
            vaults: Mutex::default(),
            registering: Default::default(),
        };
        for signed in descriptors(&node.parts.database).await? {
            node.manage(signed).await?;
        }
        Ok(node)
    }

    pub(crate) fn vault(&self, id: B256) -> Result<Arc<Vault>, Refusal> {
        self.vaults
            .lock()
            .get(&id)
            .cloned()
            .ok_or_else(|| Code::UnknownVault.because("the indexer has no such vault"))
    }

    /// For the vault's own key.
    pub(crate) fn vault_for(&self, caller: Caller, id: B256) -> Result<Arc<Vault>, Refusal> {
        let vault = self.vault(id)?;
        caller.require(&[vault.descriptor().key])?;
        Ok(vault)
    }

    pub(crate) async fn register(
        &self,
        caller: Caller,
        id: B256,
        signed: SignedDescriptor,
    ) -> Result<(), Refusal> {
        caller.require(&[signed.descriptor.key])?;
        let (_one, parts) = (self.registering.lock().await, &self.parts);
        tokio::time::sleep(REGISTRATION_PAUSE).await;
        let fund = parts.market.usage().await?.fund(id).await?;
        signed.verify(id, fund.owner, parts.market.book)?;
        if !parts.settings.accepts(fund.owner) || !signed.descriptor.keys().contains(&parts.key.public()) {
            return Err(Code::Forbidden.because(format_args!("the indexer does not work for {}", fund.owner)));
        }
        let known = self.vault(id).ok();
        if known.is_none() && (fund.free + fund.reserved).is_zero() {
            return Err(Code::Invalid.because("the fund has no money"));
        }
        if let Some(old) = known.as_ref().map(|vault| vault.descriptor())
            && (!signed.descriptor.continues(&old) || old.revision > signed.descriptor.revision)
        {
            return Err(Code::Conflict
                .because("the indexer has a newer descriptor, or one with another key or redundancy"));
        }
        let save = sqlx::query(
            "INSERT INTO index_vaults (vault, descriptor, fee) VALUES ($1, $2, $3) ON CONFLICT (vault) DO UPDATE SET descriptor = $2",
        );
        save.bind(&id[..])
            .bind(encode(&signed))
            .bind(encode(&Account::default()))
            .execute(&parts.database)
            .await?;
        let Some(vault) = known else { return self.manage(signed).await };
        (*vault.signed.lock(), *vault.problem.lock(), *vault.registered_at.lock()) =
            (signed, None, Instant::now());
        // Another indexer may have managed it meanwhile.
        *vault.is_caught_up.lock().await = false;
        vault.registrations.fetch_add(1, std::sync::atomic::Ordering::SeqCst);
        vault.wake.notify_one();
        Ok(())
    }

    async fn manage(&self, signed: SignedDescriptor) -> Result<(), Refusal> {
        let (vault, token) =
            (Arc::new(Vault::load(Arc::clone(&self.parts), signed).await?), self.shutdown.token());
        self.vaults.lock().insert(vault.id, Arc::clone(&vault));
        metrics::gauge!("iono_indexer_vaults").increment(1);
        self.shutdown
            .spawn("vault", async move { token.run_until_cancelled(vault.run()).await.unwrap_or_default() });
        Ok(())
    }
}
