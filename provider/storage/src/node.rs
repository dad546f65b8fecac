//! The holder's parts, and its vaults.

use std::path::Path;
use std::time::Duration;

use alloy::primitives::B256;
use alloy::primitives::aliases::U160;
use iono_chain::Sender;
use iono_storage_api::server::Caller;
use iono_storage_api::{Attach, Code, Dialer, HolderState, Market, Offer, Refusal, database, is_lasting};
use iono_vault::{Descriptor, MAX_PIECE_BYTES, Price, SignedDescriptor, SigningKey, decode, encode};
use sqlx::SqlitePool;
use tokio::sync::{Mutex, Semaphore};

use crate::config::Storage;
use crate::files::PieceFiles;
use crate::rent::Account;

/// Least time between two requests that make it read the chain, since strangers can send them.
const CHAIN_PAUSE: Duration = Duration::from_millis(100);

pub(crate) struct Node {
    pub(crate) settings: Storage,
    pub(crate) price: Price,
    pub(crate) key: SigningKey,
    pub(crate) dialer: Dialer,
    pub(crate) market: Market,
    pub(crate) sender: Sender,
    pub(crate) database: SqlitePool,
    pub(crate) files: PieceFiles,
    /// Bounds the threads and the memory of uploads.
    pub(crate) uploads: Semaphore,
    pub(crate) uploads_of_vault: iono_net::Counts<B256>,
    pub(crate) reads: Semaphore,
    /// Held while an account is read and written.
    pub(crate) accounts: Mutex<()>,
    pub(crate) chain_turn: Mutex<()>,
}

/// A row of `vaults`.
pub(crate) struct Vault {
    pub(crate) id: B256,
    pub(crate) signed: SignedDescriptor,
    pub(crate) price: Price,
    pub(crate) is_unpaid: bool,
    pub(crate) account: Account,
}

pub(crate) async fn open_database(data_dir: &Path) -> Result<SqlitePool, Refusal> {
    database::open(&data_dir.join("vaults.db"), include_str!("schema.sql")).await
}

impl Vault {
    pub(crate) async fn all(database: &SqlitePool) -> Result<Vec<B256>, Refusal> {
        let ids: Vec<Vec<u8>> = sqlx::query_scalar("SELECT vault FROM vaults").fetch_all(database).await?;
        ids.iter().map(|id| database::hash(id)).collect()
    }

    pub(crate) async fn load(database: &SqlitePool, id: B256) -> Result<Self, Refusal> {
        let row = sqlx::query_as("SELECT descriptor, price, is_unpaid, account FROM vaults WHERE vault = ?");
        let row: Option<(Vec<u8>, u64, bool, Vec<u8>)> = row.bind(&id[..]).fetch_optional(database).await?;
        let (signed, price, is_unpaid, account) =
            row.ok_or_else(|| Code::UnknownVault.because("the holder has no such vault"))?;
        let account = if account.is_empty() { Account::default() } else { decode(&account)? };
        Ok(Self { id, signed: decode(&signed)?, price: Price(price), is_unpaid, account })
    }

    pub(crate) fn descriptor(&self) -> &Descriptor {
        &self.signed.descriptor
    }

    pub(crate) fn require_paid(&self) -> Result<(), Refusal> {
        if self.is_unpaid {
            Err(Code::Unpaid.because("the vault owes rent, or its channel is closed"))
        } else {
            Ok(())
        }
    }
}

impl Node {
    /// For the vault itself and its indexer.
    pub(crate) async fn vault_for(&self, caller: Caller, id: B256) -> Result<Vault, Refusal> {
        let vault = Vault::load(&self.database, id).await?;
        caller.require(&[vault.descriptor().key, vault.descriptor().indexer.key])?;
        Ok(vault)
    }

    pub(crate) fn offer(&self) -> Result<Offer, Refusal> {
        let free = self.files.available()?.saturating_sub(self.settings.reserve_mib.saturating_mul(1 << 20));
        Ok(Offer { provider: self.settings.provider, price: self.price, free })
    }

    pub(crate) async fn wait_for_chain_turn(&self) {
        let _turn = self.chain_turn.lock().await;
        tokio::time::sleep(CHAIN_PAUSE).await;
    }

    /// A new vault needs a channel with money, and accepts today's price for good.
    pub(crate) async fn attach(
        &self,
        caller: Caller,
        id: B256,
        attach: Attach,
    ) -> Result<HolderState, Refusal> {
        let descriptor = &attach.descriptor.descriptor;
        caller.require(&[descriptor.key, descriptor.indexer.key])?;
        self.wait_for_chain_turn().await;
        let usage = self.market.usage().await?;
        attach.descriptor.verify(id, usage.fund(id).await?.owner, self.market.book)?;
        match Vault::load(&self.database, id).await {
            Ok(known) if known.descriptor().key != descriptor.key => {
                return Err(Code::Invalid.because("a vault keeps its key"));
            }
            Ok(_) => {}
            Err(refusal) if refusal.code == Code::UnknownVault => {
                let is_ours =
                    attach.channel.fund == id && attach.channel.payee == U160::from(self.settings.provider);
                let channel = usage.channel(&attach.channel).await?;
                if !channel
                    .is_some_and(|channel| is_ours && is_lasting(&channel) && channel.paid < channel.limit)
                {
                    return Err(
                        Code::Unpaid.because("the holder sees no channel with money for its provider")
                    );
                } else if descriptor.max_price < self.price {
                    return Err(Code::Unpaid.because(format_args!("the holder asks for {}", self.price)));
                } else if self.offer()?.free < MAX_PIECE_BYTES.into() {
                    return Err(Code::Full.because("the holder is full"));
                }
            }
            Err(refusal) => return Err(refusal),
        }
        let save = sqlx::query(
            "INSERT INTO vaults (vault, descriptor, revision, price) VALUES (?, ?, ?, ?)
             ON CONFLICT DO UPDATE SET descriptor = excluded.descriptor, revision = excluded.revision WHERE excluded.revision > revision",
        );
        let save =
            save.bind(&id[..]).bind(encode(&attach.descriptor)).bind(database::integer(descriptor.revision));
        save.bind(database::integer(self.price.0)).execute(&self.database).await?;
        self.state(self.vault_for(caller, id).await?).await
    }

    pub(crate) async fn state(&self, vault: Vault) -> Result<HolderState, Refusal> {
        let mut reading = self.database.begin().await?;
        let head = database::head(&mut *reading, vault.id).await?;
        let pieces = sqlx::query_scalar("SELECT live FROM piece_counts WHERE vault = ?").bind(&vault.id[..]);
        let pieces = pieces.fetch_optional(&mut *reading).await?.unwrap_or(0);
        let voucher = vault.account.vouchers.last().map(|voucher| (voucher.clone(), vault.account.paid_at));
        Ok(HolderState {
            descriptor: vault.signed,
            head,
            price: vault.price,
            free: self.offer()?.free,
            pieces,
            voucher,
        })
    }
}
