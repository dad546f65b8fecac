//! What stands behind a version's nodes: their leases, their stakes, and their providers' pledges (SS-6, SS-12).
//!
//! A node is *backed* while it has its lease, and its provider has the version's minimum stake. A *pledge* is a
//! provider's consent to be slashed for a false reveal, which is an answer that does not match the hash that its node
//! committed to.

use alloy::eips::BlockId;
use alloy::primitives::{B256, U256};
use futures::future::try_join_all;
use iono_bindings::{FunctionVersion, IArbiter, IFunctionBook, IFunctionJudge};
use iono_client::chain::{CallContext as _, Chain};
use iono_client::providers::Provider;
use iono_client::{Error, ErrorKind, Result};
use iono_function_protocol::contract::BP;
use iono_rounds::quorum;

use crate::function::{Function, Version};

/// Whether a provider's stake answers for false reveals.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Pledge {
    NeverMade,
    Stands,
    Withdrawn,
}

/// Whether judges can take as much from a provider now as from an untouched stake of `min_stake` whole SPON.
///
/// The `Arbiter` lets judges slash only a fraction of a stake within a window of time. A provider could use that limit
/// up while its stake is small, and then stake more without risk. So the stake counts only by the share of the limit
/// that is left. This is the rule of `NodeChecks.sol`, computed from calls that the arbiters of earlier releases have
/// too.
pub(crate) async fn risks_stake(chain: &Chain, provider: &Provider, min_stake: u32) -> Result<bool> {
    let stake = provider.profile.stake;
    if stake < min_stake {
        return Ok(false);
    }
    let Some(arbiter) = chain.book.arbiter.filter(|_| min_stake != 0) else { return Ok(true) };
    let limit = chain.view_if_present(arbiter, IArbiter::slashLimitCall {}, BlockId::latest()).await?;
    let Some(limit) = limit else { return Ok(true) };

    // Rewards add to both amounts with each second, so they are read in one block.
    let (block, _) = chain.head().await?;
    let id = U256::from(provider.id);
    let slashable = chain.staking().slashableOf(id).block(block.into()).call().await;
    let whole_limit = slashable.or_call("cannot read a provider's stake")? * limit.bp / U256::from(BP);
    let limit_left = chain.arbiter()?.slashableNow(id).block(block.into()).call().await;
    let limit_left = limit_left.or_call("cannot read a provider's slash limit")?;
    Ok(U256::from(stake) * limit_left >= U256::from(min_stake) * whole_limit)
}

impl Function {
    /// The providers of a version's nodes that lose stake for a false reveal: their pledge stands, and they still have
    /// the hot key with which they joined. The judge soon stops slashing for a key that was replaced.
    pub async fn pledged_providers(&self, version: B256) -> Result<Vec<u32>> {
        let record = self.record(version).await?;
        let with_replaced_key = self.providers_with_replaced_key(&record).await?;
        let mut pledged = Vec::new();
        for provider in record.nodes.iter().map(|node| node.provider) {
            if provider != 0
                && !with_replaced_key.contains(&provider)
                && self.pledge_of(provider).await? == Pledge::Stands
            {
                pledged.push(provider);
            }
        }
        Ok(pledged)
    }

    /// Reads a provider's pledge. The judge of an earlier release knows no pledges and slashes every provider, so there
    /// a pledge always stands.
    pub(crate) async fn pledge_of(&self, provider: u32) -> Result<Pledge> {
        let chain = self.client().chain();
        let Some(judge) = chain.book.function_judge else { return Ok(Pledge::NeverMade) };
        let call = IFunctionJudge::pledgedUntilCall { provider: U256::from(provider) };
        let until = chain.view_if_present(judge, call, BlockId::latest()).await?;
        Ok(match until {
            None | Some(U256::MAX) => Pledge::Stands,
            Some(U256::ZERO) => Pledge::NeverMade,
            Some(_) => Pledge::Withdrawn,
        })
    }

    /// The providers that have another hot key than the one with which they have joined this version.
    pub(crate) async fn providers_with_replaced_key(&self, version: &FunctionVersion) -> Result<Vec<u32>> {
        let registry = self.client().chain().registry();
        let mut providers = Vec::new();
        for node in version.nodes.iter().filter(|node| node.provider != 0) {
            let hot_key = registry.hotKeyOf(U256::from(node.provider)).call().await;
            if hot_key.or_call("cannot read a provider's hot key")? != node.key {
                providers.push(node.provider);
            }
        }
        Ok(providers)
    }

    /// Whether a node still has its lease and stake. The book of an earlier release counts every node.
    pub(crate) async fn is_backed(&self, version: B256, node: usize) -> Result<bool> {
        let call = IFunctionBook::isBackedCall { version, node: U256::from(node) };
        let book = *self.functions.book.address();
        Ok(self.client().chain().view_if_present(book, call, BlockId::latest()).await?.unwrap_or(true))
    }

    /// Fails unless enough of the version's nodes are backed for a new call.
    pub(crate) async fn require_backing(&self, version: &Version) -> Result<()> {
        let nodes = version.record.nodes.len();
        let reads: Vec<_> = (0..nodes).map(|node| self.is_backed(version.id, node)).collect();
        let backed = try_join_all(reads).await?.into_iter().filter(|is_backed| *is_backed).count();
        let needed = quorum(nodes);
        if backed >= needed {
            return Ok(());
        }
        let why = format!("{backed} of {nodes} nodes have their lease and stake, and {needed} are needed");
        Err(Error::new(ErrorKind::Provider, why).hint("the owner replaces lost nodes with `iono fn repair`, or with `iono fn deploy` if none has the code"))
    }
}
