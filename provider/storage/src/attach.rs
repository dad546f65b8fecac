//! Takes a vault or its new descriptor, and tells a vault's state.
//!
//! The *descriptor* is the owner's signed record of the vault's key, indexer, redundancy and highest prices. Anybody
//! can send one, so the holder checks it against the fund's owner on the chain, and takes a new vault only if a channel
//! reserves money for it.

use std::time::Instant;

use alloy::primitives::B256;
use iono_storage_api::database::integer;
use iono_storage_api::server::Caller;
use iono_storage_api::{Attach, Channel, Code, HolderState, ServiceError};
use iono_storage_rules::money::ledger::Account;
use iono_time::Timestamp;
use iono_usage::{FromAbi as _, ToAbi as _};
use iono_vault::{MAX_PIECE_BYTES, encode};

use crate::admission::{self, Application};
use crate::journal;
use crate::parts::Parts;
use crate::rent::Ledger;
use crate::vault::Vault;

/// Takes a vault. A new vault gets today's prices for good. A known one gets the descriptor if that has a higher
/// revision.
pub(crate) async fn attach(
    parts: &Parts,
    ledger: &Ledger,
    caller: Caller,
    id: B256,
    request: Attach,
) -> Result<HolderState, ServiceError> {
    let descriptor = &request.descriptor.descriptor;
    caller.require(&descriptor.keys())?;
    parts.wait_for_chain_turn().await;
    let usage_book = parts.market.usage().await?;
    let fund = usage_book.fund(id).await?;
    let (_block_number, now) = parts.market.transactor().await?.chain().head().await?;
    request.descriptor.verify(id, fund.owner, parts.market.book)?;

    match Vault::load(&parts.database, id).await {
        Ok(known) => {
            if !descriptor.continues(known.descriptor()) {
                return Err(Code::Invalid.because("a vault keeps its key and its redundancy"));
            }
            // A new indexer attaches each holder first, and pays no more than the debt in this answer. So the rent is
            // counted up to now.
            let read_at = Instant::now();
            let view = parts.market.fund(id).await?;
            ledger.count(id, &view, read_at, None).await?;
        }
        Err(error) if error.code == Code::UnknownVault => {
            let channel = usage_book.channel(&request.channel.to_abi()).await?.map(Channel::from_abi);
            let application =
                Application { vault: id, channel: channel.as_ref(), ceiling: descriptor.ceiling };
            admission::admit_vault(&application, parts.settings.provider, parts.prices)?;
            admission::require_room(parts.free_bytes()?, MAX_PIECE_BYTES)?;
        }
        Err(error) => return Err(error),
    }

    // The fund's *manager* is the indexer's account. For a known vault this statement leaves it as `ledger.count` has
    // just saved it. `fund` was read before that, so after a change of indexers it may still name the former one, which
    // would lock the new one out.
    sqlx::query(
        "INSERT INTO vaults (vault, descriptor, revision, prices, manager, account) VALUES (?1, ?2, ?3, ?4, ?5, ?6)
         ON CONFLICT DO UPDATE
         SET descriptor = IIF(?3 > revision, ?2, descriptor), revision = MAX(?3, revision)",
    )
    .bind(&id[..])
    .bind(encode(&request.descriptor))
    .bind(integer(descriptor.revision))
    .bind(encode(&parts.prices))
    .bind(encode(&fund.settings.manager))
    .bind(encode(&Account::opened_at(Timestamp::from_secs(now))))
    .execute(&parts.database)
    .await?;
    // The caller may have shown a descriptor that has been replaced, and that gives no rights.
    Vault::load_for(&parts.database, caller, id).await?;
    state(parts, id).await
}

pub(crate) async fn state(parts: &Parts, id: B256) -> Result<HolderState, ServiceError> {
    // In one transaction, the number of pieces fits the journal's head. An audit compares both.
    let mut reading = parts.database.begin().await?;
    let vault = Vault::load(&mut *reading, id).await?;
    let head = journal::head(&mut reading, id).await?;
    let account = &vault.account;
    Ok(HolderState {
        descriptor: vault.signed,
        head,
        prices: vault.prices,
        free: parts.stated_bytes()?,
        pieces: vault.live_pieces,
        bytes: vault.billed_bytes,
        sent: vault.sent_bytes,
        voucher: account.last_voucher().cloned(),
        paid_at: account.paid_at,
        debt: account.debt(),
        counted_at: account.counted_at,
        is_unpaid: account.is_unpaid(),
    })
}
