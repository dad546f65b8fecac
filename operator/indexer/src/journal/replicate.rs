//! Gives commits to holders.

use std::collections::BTreeSet;
use std::sync::Arc;

use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use iono_storage_api::{Acknowledgements, Code, Holder, Refusal};
use iono_vault::{Custody, Head, Signed};

use crate::vault::Vault;

/// A holder that lacks more commits gets them in the next round, so that no client waits for it.
const MAX_LAG_COMMITS: u64 = 1_000;

/// Gives all holders the commit `head`. It returns when a write quorum has synced it and all `awaited` holders have
/// answered, or fails when all holders have answered without that.
pub(super) async fn replicate(
    vault: &Arc<Vault>,
    head: Head,
    mut awaited: BTreeSet<u32>,
) -> Result<Acknowledgements, Refusal> {
    // Holders that are leaving get it too: they may be all that the vault has.
    let providers = vault.members.providers_where(|member| !member.is_silent);
    awaited.retain(|provider| providers.contains(provider));
    let mut sending = FuturesUnordered::new();
    for provider in providers {
        let vault = Arc::clone(vault);
        // A task goes on after the client has its answer.
        sending.push(tokio::spawn(async move { (provider, send(&vault, provider, head).await) }));
    }

    let needed = vault.descriptor().write_quorum();
    let mut statements = Vec::new();
    let mut last_refusal = Code::Unavailable.because("the vault has too few holders");
    while let Some(finished) = sending.next().await {
        let (provider, answer) = finished?;
        awaited.remove(&provider);
        match answer {
            Ok(statement) => statements.push((provider, statement)),
            Err(refusal) => {
                last_refusal =
                    code_for_client(refusal.code).because(format_args!("provider {provider}: {refusal}"));
            }
        }
        if statements.len() >= needed && awaited.is_empty() {
            return Ok(statements);
        }
    }
    let message = format!("{} of {needed} holders have the commit; {last_refusal}", statements.len());
    Err(last_refusal.code.because(message))
}

/// The owner can do something about money and room. Any other code of a holder would be taken for the indexer's own.
fn code_for_client(holders_code: Code) -> Code {
    match holders_code {
        Code::Unpaid | Code::Full => holders_code,
        _ => Code::Unavailable,
    }
}

async fn send(vault: &Vault, provider: u32, head: Head) -> Result<Signed<Custody>, Refusal> {
    let holder = vault.members.holder(provider)?;
    let behind = match push(vault, &holder, head.number, head).await {
        Err(refusal) if refusal.code == Code::Behind => refusal,
        answer => return answer,
    };
    let last_known = holder.state().await?.head.number;
    if last_known.saturating_add(MAX_LAG_COMMITS) < head.number {
        return Err(behind);
    }
    push(vault, &holder, last_known, head).await
}

/// Gives a holder the commits with numbers above `after`, up to `last`, and in any case that one.
pub(crate) async fn push(
    vault: &Vault,
    holder: &Holder,
    after: u64,
    last: Head,
) -> Result<Signed<Custody>, Refusal> {
    let mut after = after.min(last.number.saturating_sub(1));
    loop {
        let page = vault.index.commits.page(after, last.number).await?;
        let statement = holder.append(&page).await?;
        after += page.len() as u64;
        if after >= last.number {
            return Ok(statement);
        }
    }
}
