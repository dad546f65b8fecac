//! A vault under management: its descriptor and its holders.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::SeqCst};
use std::time::Instant;

use alloy::primitives::B256;
use iono_chain::Sender;
use iono_storage_api::{Code, Dialer, Holder, HolderHealth, HolderInfo, Market, Refusal, VaultState};
use iono_vault::{Descriptor, SignedDescriptor, SigningKey, decode, encode};
use parking_lot::Mutex;
use sqlx::{Any, AnyPool, Transaction};
use tokio::sync::{Notify, Semaphore};

use crate::account::Account;
use crate::config::Settings;
use crate::database;
use crate::member::Member;
use crate::open_audit::OpenAudit;

/// What all vaults share.
pub(crate) struct Parts {
    pub(crate) settings: Settings,
    pub(crate) gas_key: alloy::signers::local::PrivateKeySigner,
    pub(crate) key: SigningKey,
    pub(crate) dialer: Dialer,
    pub(crate) market: Market,
    pub(crate) sender: Sender,
    pub(crate) database: AnyPool,
    /// Bounds the memory of repairs.
    pub(crate) copies: Semaphore,
}

pub(crate) struct Vault {
    pub(crate) id: B256,
    pub(crate) parts: Arc<Parts>,
    pub(crate) signed: Mutex<SignedDescriptor>,
    /// Held while the journal grows. True once it has what the holders have; a backup may have been restored.
    pub(crate) is_caught_up: tokio::sync::Mutex<bool>,
    /// The registration after which the last whole round began; `registrations` counts them.
    pub(crate) settled: AtomicU64,
    pub(crate) registrations: AtomicU64,
    pub(crate) registered_at: Mutex<Instant>,
    /// The fund has another manager.
    pub(crate) is_dismissed: AtomicBool,
    /// Its last repair has left slices with too few copies.
    pub(crate) is_degraded: AtomicBool,
    /// The fund was short of its deposit when it was last read.
    pub(crate) lacks_deposit: AtomicBool,
    /// Holders that have shown which unused pieces they still keep.
    pub(crate) checked_unused: Mutex<BTreeSet<u32>>,
    /// The audits that holders have left unanswered.
    pub(crate) open_audits: Mutex<BTreeMap<u32, OpenAudit>>,
    /// The chain's time, for a standby.
    pub(crate) requested_rent_at: AtomicU64,
    /// The indexer's own.
    pub(crate) fee: Mutex<Account>,
    /// Holders that have failed since their last heartbeat.
    pub(crate) failing: Mutex<BTreeSet<u32>>,
    pub(crate) problem: Mutex<Option<String>>,
    /// Begins a round with an audit.
    pub(crate) wake: Notify,
    /// Only the vault's round changes them.
    members: Mutex<BTreeMap<u32, Member>>,
    connections: Mutex<BTreeMap<u32, Holder>>,
}

pub(crate) async fn load_members(database: &AnyPool, vault: B256) -> Result<BTreeMap<u32, Member>, Refusal> {
    let rows = sqlx::query_as("SELECT provider, record FROM index_holders WHERE vault = $1").bind(&vault[..]);
    let rows: Vec<(i64, Vec<u8>)> = rows.fetch_all(database).await?;
    rows.into_iter().map(|(provider, record)| Ok((provider as u32, decode(&record)?))).collect()
}

impl Vault {
    pub(crate) async fn load(parts: Arc<Parts>, signed: SignedDescriptor) -> Result<Self, Refusal> {
        let id = signed.descriptor.vault;
        let fee = sqlx::query_scalar("SELECT fee FROM index_vaults WHERE vault = $1").bind(&id[..]);
        let fee: Vec<u8> = fee.fetch_one(&parts.database).await?;
        Ok(Self {
            id,
            members: load_members(&parts.database, id).await?.into(),
            fee: Mutex::new(decode(&fee)?),
            registered_at: Instant::now().into(),
            is_dismissed: false.into(),
            is_degraded: false.into(),
            lacks_deposit: false.into(),
            checked_unused: Mutex::default(),
            open_audits: Mutex::default(),
            requested_rent_at: 0.into(),
            failing: Mutex::default(),
            parts,
            signed: signed.into(),
            is_caught_up: false.into(),
            settled: 0.into(),
            registrations: 1.into(),
            problem: Mutex::default(),
            wake: Notify::new(),
            connections: Mutex::default(),
        })
    }

    pub(crate) fn database(&self) -> &AnyPool {
        &self.parts.database
    }

    pub(crate) fn descriptor(&self) -> Descriptor {
        self.signed.lock().descriptor.clone()
    }

    pub(crate) fn members(&self) -> BTreeMap<u32, Member> {
        self.members.lock().clone()
    }

    /// The holders whose copies count.
    pub(crate) fn counted(&self) -> Vec<u32> {
        self.providers(HolderHealth::counts)
    }

    pub(crate) fn healthy(&self) -> Vec<u32> {
        self.providers(|health| health == HolderHealth::Healthy)
    }

    fn providers(&self, is_wanted: fn(HolderHealth) -> bool) -> Vec<u32> {
        self.members
            .lock()
            .iter()
            .filter(|(_, member)| is_wanted(member.health()))
            .map(|(provider, _)| *provider)
            .collect()
    }

    /// Changes a member or adds one, durably.
    pub(crate) async fn update(
        &self,
        provider: u32,
        change: impl FnOnce(&mut Member),
    ) -> Result<Member, Refusal> {
        let before = self.members.lock().get(&provider).cloned();
        let mut member = before.clone().unwrap_or_default();
        change(&mut member);
        if before.map(|before| encode(&before)) != Some(encode(&member)) {
            self.save(database::write(self.database()).await?, [(provider, member.clone())].into()).await?;
        }
        Ok(member)
    }

    /// Writes members, and ends the transaction.
    pub(crate) async fn save(
        &self,
        mut writing: Transaction<'static, Any>,
        changed: BTreeMap<u32, Member>,
    ) -> Result<(), Refusal> {
        for (provider, member) in &changed {
            let standing =
                i64::from(member.health().counts()) + i64::from(member.health() == HolderHealth::Healthy);
            let save = sqlx::query(
                "INSERT INTO index_holders VALUES ($1, $2, $3, $4) ON CONFLICT (vault, provider) DO UPDATE SET standing = $3, record = $4",
            );
            save.bind(&self.id[..])
                .bind(i64::from(*provider))
                .bind(standing)
                .bind(encode(member))
                .execute(&mut *writing)
                .await?;
        }
        writing.commit().await?;
        self.members.lock().extend(changed);
        Ok(())
    }

    pub(crate) async fn remove(&self, provider: u32) -> Result<(), Refusal> {
        for statement in [
            "DELETE FROM index_copies WHERE vault = $1 AND provider = $2",
            "DELETE FROM index_holders WHERE vault = $1 AND provider = $2",
        ] {
            sqlx::query(statement)
                .bind(&self.id[..])
                .bind(i64::from(provider))
                .execute(self.database())
                .await?;
        }
        self.members.lock().remove(&provider);
        self.connections.lock().remove(&provider);
        self.open_audits.lock().remove(&provider);
        Ok(())
    }

    pub(crate) fn holder(&self, provider: u32) -> Result<Holder, Refusal> {
        let endpoint = self.members.lock().get(&provider).and_then(|member| member.endpoint.clone());
        let endpoint =
            endpoint.ok_or_else(|| Code::Unavailable.because("its provider has not said where it is"))?;
        let mut connections = self.connections.lock();
        if connections.get(&provider).is_none_or(|holder| holder.endpoint != endpoint) {
            connections.insert(provider, Holder::new(&self.parts.dialer, endpoint, self.id)?);
        }
        Ok(connections[&provider].clone())
    }

    pub(crate) async fn state(&self) -> Result<VaultState, Refusal> {
        let is_settled = self.settled.load(SeqCst) == self.registrations.load(SeqCst);
        let holders = self.members().into_iter().map(|(provider, member)| HolderInfo {
            provider,
            health: member.health(),
            prices: member.prices,
            bytes: member.bytes,
            free: member.free,
            signed: member.account.signed,
            traffic: member.account.traffic,
        });
        let (holders, problem, signed_fee) =
            (holders.collect(), self.problem.lock().clone(), self.fee.lock().signed);
        Ok(VaultState {
            head: self.head().await?,
            holders,
            fee: self.parts.settings.fee,
            signed_fee,
            is_settled,
            problem,
        })
    }
}
