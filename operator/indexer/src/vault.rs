//! A vault under management: its descriptor and its holders.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::SeqCst};

use alloy::primitives::B256;
use alloy::primitives::aliases::{U96, U160};
use iono_chain::Sender;
use iono_storage_api::{
    Code, Dialer, Holder, HolderHealth, HolderInfo, Market, Refusal, SliceCount, VaultState, database,
};
use iono_usage::ChannelKey;
use iono_vault::{Descriptor, SignedDescriptor, SigningKey, decode, encode};
use parking_lot::Mutex;
use sqlx::SqlitePool;
use tokio::sync::{Notify, Semaphore};

use crate::config::Settings;
use crate::member::Member;

/// What all vaults share.
pub(crate) struct Parts {
    pub(crate) settings: Settings,
    pub(crate) gas_key: alloy::signers::local::PrivateKeySigner,
    pub(crate) key: SigningKey,
    pub(crate) dialer: Dialer,
    pub(crate) market: Market,
    pub(crate) sender: Sender,
    pub(crate) database: SqlitePool,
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
    pub(crate) problem: Mutex<Option<String>>,
    /// Begins a round with an audit.
    pub(crate) wake: Notify,
    /// Only the vault's round changes them.
    members: Mutex<BTreeMap<u32, Member>>,
    connections: Mutex<BTreeMap<u32, Holder>>,
}

pub(crate) async fn load_members(
    database: &SqlitePool,
    vault: B256,
) -> Result<BTreeMap<u32, Member>, Refusal> {
    let rows = sqlx::query_as("SELECT provider, record FROM holders WHERE vault = ?").bind(&vault[..]);
    let rows: Vec<(u32, Vec<u8>)> = rows.fetch_all(database).await?;
    rows.into_iter().map(|(provider, record)| Ok((provider, decode(&record)?))).collect()
}

/// Replicas count at the holders in `counted`.
pub(crate) async fn count_slices(
    database: &SqlitePool,
    vault: B256,
    counted: &[u32],
) -> Result<SliceCount, Refusal> {
    let count = sqlx::query_as(
        "SELECT COUNT(*), COALESCE(SUM(size), 0),
                MIN((SELECT COUNT(*) FROM replicas WHERE slice = slices.id AND provider IN (SELECT value FROM json_each(?))))
         FROM slices WHERE vault = ? AND NOT is_freed",
    );
    let (slices, bytes, min_replicas) =
        count.bind(format!("{counted:?}")).bind(&vault[..]).fetch_one(database).await?;
    Ok(SliceCount { slices, bytes, min_replicas })
}

/// The holders whose replicas count.
pub(crate) fn counted(members: &BTreeMap<u32, Member>, settings: &Settings) -> Vec<u32> {
    let counts = |member: &Member| {
        matches!(
            member.health(settings.silence_seconds.get()),
            HolderHealth::Healthy | HolderHealth::Unreachable
        )
    };
    members.iter().filter(|(_, member)| counts(member)).map(|(provider, _)| *provider).collect()
}

impl Vault {
    pub(crate) async fn load(parts: Arc<Parts>, signed: SignedDescriptor) -> Result<Self, Refusal> {
        let id = signed.descriptor.vault;
        Ok(Self {
            id,
            members: load_members(&parts.database, id).await?.into(),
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

    pub(crate) fn database(&self) -> &SqlitePool {
        &self.parts.database
    }

    pub(crate) fn descriptor(&self) -> Descriptor {
        self.signed.lock().descriptor.clone()
    }

    pub(crate) fn members(&self) -> BTreeMap<u32, Member> {
        self.members.lock().clone()
    }

    pub(crate) fn health(&self, member: &Member) -> HolderHealth {
        member.health(self.parts.settings.silence_seconds.get())
    }

    pub(crate) fn counted(&self) -> Vec<u32> {
        counted(&self.members.lock(), &self.parts.settings)
    }

    pub(crate) fn healthy(&self) -> Vec<u32> {
        let is_healthy = |member: &Member| self.health(member) == HolderHealth::Healthy;
        self.members
            .lock()
            .iter()
            .filter(|(_, member)| is_healthy(member))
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
        let record = encode(&member);
        if before.map(|before| encode(&before)).as_ref() != Some(&record) {
            let save = sqlx::query(
                "INSERT INTO holders VALUES (?, ?, ?) ON CONFLICT DO UPDATE SET record = excluded.record",
            );
            save.bind(&self.id[..]).bind(provider).bind(record).execute(self.database()).await?;
            self.members.lock().insert(provider, member.clone());
        }
        Ok(member)
    }

    pub(crate) async fn remove(&self, provider: u32) -> Result<(), Refusal> {
        let remove = sqlx::query(
            "DELETE FROM replicas WHERE provider = ?2 AND slice IN (SELECT id FROM slices WHERE vault = ?1);
             DELETE FROM holders WHERE vault = ?1 AND provider = ?2",
        );
        remove.bind(&self.id[..]).bind(provider).execute(self.database()).await?;
        self.members.lock().remove(&provider);
        self.connections.lock().remove(&provider);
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

    pub(crate) fn channel_key(&self, provider: u32, salt: U96) -> ChannelKey {
        ChannelKey { fund: self.id, payee: U160::from(provider), salt }
    }

    pub(crate) async fn state(&self) -> Result<VaultState, Refusal> {
        let is_settled = self.settled.load(SeqCst) == self.registrations.load(SeqCst);
        let holders = self.members().into_iter().map(|(provider, member)| HolderInfo {
            provider,
            health: self.health(&member),
            price: member.price,
            bytes: member.bytes,
            free: member.free,
            signed: member.signed,
        });
        let (holders, problem) = (holders.collect(), self.problem.lock().clone());
        Ok(VaultState { head: database::head(self.database(), self.id).await?, holders, is_settled, problem })
    }
}
