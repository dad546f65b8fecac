//! The holder's parts, and its vaults.

use std::collections::HashSet;
use std::path::Path;
use std::time::Duration;

use alloy::primitives::aliases::U160;
use alloy::primitives::{Address, B256};
use iono_chain::Sender;
use iono_storage_api::server::Caller;
use iono_storage_api::{Attach, Code, Dialer, HolderState, Market, Offer, Refusal, database, is_lasting};
use iono_vault::{
    Descriptor, Head, MAX_PIECE_BYTES, Piece, Prices, PublicKey, SignedDescriptor, SigningKey, decode, encode,
};
use sqlx::{SqliteExecutor, SqlitePool};
use tokio::sync::{Mutex, Semaphore};

use crate::account::Account;
use crate::config::Storage;
use crate::files::PieceFiles;
use crate::unreceipted::Unreceipted;

/// Least time between two requests that make it read the chain, since strangers can send them.
const CHAIN_PAUSE: Duration = Duration::from_millis(100);

pub(crate) struct Node {
    pub(crate) settings: Storage,
    pub(crate) prices: Prices,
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
    pub(crate) unreceipted: Unreceipted,
    /// The vaults whose rent this process has counted. Held while an account is read and written.
    pub(crate) accounts: Mutex<HashSet<B256>>,
    pub(crate) chain_turn: Mutex<()>,
}

/// A row of `vaults`.
pub(crate) struct Vault {
    pub(crate) id: B256,
    pub(crate) signed: SignedDescriptor,
    pub(crate) prices: Prices,
    manager: Address,
    /// Billed.
    pub(crate) bytes: u64,
    live_pieces: u64,
    pub(crate) sent: u64,
    pub(crate) account: Account,
}

pub(crate) async fn open_database(data_dir: &Path) -> Result<SqlitePool, Refusal> {
    database::open(&data_dir.join("vaults.db"), include_str!("schema.sql")).await
}

/// Of a vault's journal.
pub(crate) async fn head(database: impl SqliteExecutor<'_>, vault: B256) -> Result<Head, Refusal> {
    let last =
        sqlx::query_as("SELECT number, hash FROM commits WHERE vault = ? ORDER BY number DESC LIMIT 1");
    let last: Option<(u64, Vec<u8>)> = last.bind(&vault[..]).fetch_optional(database).await?;
    last.map_or(Ok(Head::default()), |(number, bytes)| Ok(Head { number, hash: database::hash(&bytes)? }))
}

impl Vault {
    pub(crate) async fn all(database: &SqlitePool) -> Result<Vec<B256>, Refusal> {
        let ids: Vec<Vec<u8>> = sqlx::query_scalar("SELECT vault FROM vaults").fetch_all(database).await?;
        ids.iter().map(|id| database::hash(id)).collect()
    }

    pub(crate) async fn load(database: impl SqliteExecutor<'_>, id: B256) -> Result<Self, Refusal> {
        Ok(Self::load_with_piece(database, id, B256::ZERO).await?.0)
    }

    /// Also the piece with this root, if the holder has it. One query, since a query is much of a small read's work.
    pub(crate) async fn load_with_piece(
        database: impl SqliteExecutor<'_>,
        id: B256,
        root: B256,
    ) -> Result<(Self, Option<Piece>), Refusal> {
        type Row = (Vec<u8>, Vec<u8>, Vec<u8>, Vec<u8>, u64, u64, u64, Option<u32>);
        let row = sqlx::query_as(
            "SELECT descriptor, prices, manager, account, journal_bytes + piece_bytes, live_pieces, sent,
             (SELECT size FROM pieces WHERE vault = ?1 AND root = ?2) FROM vaults WHERE vault = ?1",
        );
        let row: Option<Row> = row.bind(&id[..]).bind(&root[..]).fetch_optional(database).await?;
        let (signed, prices, manager, account, bytes, live_pieces, sent, size) =
            row.ok_or_else(|| Code::UnknownVault.because("the holder has no such vault"))?;
        let (signed, prices, manager, account) =
            (decode(&signed)?, decode(&prices)?, decode(&manager)?, decode(&account)?);
        let vault = Self { id, signed, prices, manager, bytes, live_pieces, sent, account };
        Ok((vault, size.map(|size| Piece { root, size })))
    }

    /// Refuses all but the vault itself and its indexer.
    pub(crate) fn require_access(&self, caller: Caller) -> Result<(), Refusal> {
        caller.require(&[self.descriptor().key, self.indexer_key()])
    }

    pub(crate) fn indexer_key(&self) -> PublicKey {
        self.descriptor().active(self.manager).key
    }

    pub(crate) fn descriptor(&self) -> &Descriptor {
        &self.signed.descriptor
    }

    pub(crate) fn require_paid(&self) -> Result<(), Refusal> {
        if self.account.is_unpaid() {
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
        vault.require_access(caller)?;
        Ok(vault)
    }

    pub(crate) fn offer(&self) -> Result<Offer, Refusal> {
        let free = self.files.available()?.saturating_sub(self.settings.reserve_mib.saturating_mul(1 << 20));
        Ok(Offer { provider: self.settings.provider, prices: self.prices, free })
    }

    pub(crate) async fn wait_for_chain_turn(&self) {
        let _turn = self.chain_turn.lock().await;
        tokio::time::sleep(CHAIN_PAUSE).await;
    }

    /// A new vault needs a channel with money, and accepts today's prices for good.
    pub(crate) async fn attach(
        &self,
        caller: Caller,
        id: B256,
        attach: Attach,
    ) -> Result<HolderState, Refusal> {
        let descriptor = &attach.descriptor.descriptor;
        caller.require(&descriptor.keys())?;
        self.wait_for_chain_turn().await;
        let usage = self.market.usage().await?;
        let (fund, (_, now)) = (usage.fund(id).await?, self.market.client().await?.chain().head().await?);
        attach.descriptor.verify(id, fund.owner, self.market.book)?;
        match Vault::load(&self.database, id).await {
            Ok(known) if !descriptor.continues(known.descriptor()) => {
                return Err(Code::Invalid.because("a vault keeps its key and its redundancy"));
            }
            // An indexer that begins with the vault pays no more than the debt that it is told.
            Ok(_) => _ = self.count(id, &self.market.fund(id).await?, None).await?,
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
                } else if !self.prices.is_within(descriptor.ceiling) {
                    return Err(Code::Unpaid.because(format_args!("the holder asks for {}", self.prices)));
                } else if self.offer()?.free < MAX_PIECE_BYTES.into() {
                    return Err(Code::Full.because("the holder is full"));
                }
            }
            Err(refusal) => return Err(refusal),
        }
        let save = sqlx::query(
            "INSERT INTO vaults (vault, descriptor, revision, prices, manager, account) VALUES (?1, ?2, ?3, ?4, ?5, ?6)
             ON CONFLICT DO UPDATE SET descriptor = IIF(?3 > revision, ?2, descriptor), revision = MAX(?3, revision), manager = ?5",
        );
        let save =
            save.bind(&id[..]).bind(encode(&attach.descriptor)).bind(database::integer(descriptor.revision));
        let save = save.bind(encode(&self.prices)).bind(encode(&fund.settings.manager));
        save.bind(encode(&Account::opened_at(now))).execute(&self.database).await?;
        // A descriptor that has been replaced gives no rights.
        self.vault_for(caller, id).await?;
        self.state(id).await
    }

    pub(crate) async fn state(&self, id: B256) -> Result<HolderState, Refusal> {
        let mut reading = self.database.begin().await?;
        let (vault, head) = (Vault::load(&mut *reading, id).await?, head(&mut *reading, id).await?);
        Ok(HolderState {
            descriptor: vault.signed,
            head,
            prices: vault.prices,
            free: self.offer()?.free,
            pieces: vault.live_pieces,
            bytes: vault.bytes,
            sent: vault.sent,
            voucher: vault.account.vouchers.last().cloned(),
            paid_at: vault.account.paid_at,
            debt: vault.account.owed.saturating_sub(vault.account.paid),
            counted_at: vault.account.counted_at,
            is_unpaid: vault.account.is_unpaid(),
        })
    }
}
