//! Admits providers: their proposals are approved or rejected one by one, or all are approved at once.

use std::collections::BTreeMap;

use alloy::primitives::{Address, U256};
use iono_bindings::IProviderRegistry::{self, ProposalRejected, ProviderProposed, ProviderRegistered};
use iono_client::chain::{CallContext as _, Chain};
use iono_client::tx::{Step, StepReceipt};
use iono_client::{Client, Result};
use iono_primitives::Region;
use serde::Serialize;

/// A provider's proposal that was neither approved nor rejected.
#[derive(Debug, Clone, Serialize)]
pub struct PendingProposal {
    /// The proposal's number.
    pub proposal: u64,
    /// Who would own the provider.
    pub owner: Address,
    /// The key of the provider's daemon.
    pub hot_key: Address,
    /// Where the provider's lease API answers.
    pub endpoint: String,
    /// The proposal's region, as people write it.
    pub region: String,
}

/// A proposal that has become a provider.
#[derive(Debug, Clone, Serialize)]
pub struct Approved {
    /// The proposal's number.
    pub proposal: u64,
    /// The number of the new provider.
    pub provider: u32,
    /// The transactions that were sent.
    pub transactions: Vec<StepReceipt>,
}

/// Whether proposals are approved at once.
pub async fn auto_approval(chain: &Chain) -> Result<bool> {
    chain.registry().autoApproval().call().await.or_call("cannot read auto-approval")
}

/// Lets proposals be approved at once, or wait for approval.
pub async fn set_auto_approval(client: &Client, on: bool) -> Result<StepReceipt> {
    let registry = client.chain().book.provider_registry;
    let call = IProviderRegistry::setAutoApprovalCall { on };
    client.send(Step::new("set_auto_approval", "switch auto-approval", registry, &call)).await
}

/// The proposals that wait, oldest first.
pub async fn pending(chain: &Chain) -> Result<Vec<PendingProposal>> {
    let registry = chain.book.provider_registry;
    let any_topics = [None, None, None];
    let (proposed, rejected, registered) = tokio::try_join!(
        chain.all_events::<ProviderProposed>(registry, any_topics),
        chain.all_events::<ProposalRejected>(registry, any_topics),
        chain.all_events::<ProviderRegistered>(registry, any_topics),
    )?;
    let mut waiting = BTreeMap::new();
    for (event, _) in proposed {
        let pending = PendingProposal {
            proposal: event.proposal.saturating_to(),
            owner: event.owner,
            hot_key: event.record.hotKey,
            endpoint: event.record.endpoint,
            region: Region(event.record.region).to_string(),
        };
        waiting.insert(pending.proposal, pending);
    }
    for (event, _) in rejected {
        waiting.remove(&event.proposal.saturating_to::<u64>());
    }
    for (event, _) in registered {
        waiting.remove(&event.proposal.saturating_to::<u64>());
    }
    Ok(waiting.into_values().collect())
}

/// Makes a provider of a proposal.
pub async fn approve(client: &Client, proposal: u64) -> Result<Approved> {
    let registry = client.chain().book.provider_registry;
    let call = IProviderRegistry::approveCall { proposal: U256::from(proposal) };
    let doing = format!("approve proposal {proposal}");
    let receipt = client.send(Step::new("approve", doing, registry, &call)).await?;
    let provider = receipt.event::<ProviderRegistered>().map_or(0, |event| event.provider.saturating_to());
    Ok(Approved { proposal, provider, transactions: vec![receipt] })
}

/// Ends a proposal.
pub async fn reject(client: &Client, proposal: u64) -> Result<StepReceipt> {
    let registry = client.chain().book.provider_registry;
    let call = IProviderRegistry::rejectCall { proposal: U256::from(proposal) };
    client.send(Step::new("reject", format!("reject proposal {proposal}"), registry, &call)).await
}
