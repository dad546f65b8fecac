//! Reads logs that only an account's own calls can cause, without a search of all blocks where that would be long.

use alloy::primitives::Address;
use alloy::providers::Provider as _;
use alloy::rpc::types::Filter;
use iono_bindings::account_abstraction::{ACCOUNT_CODE, delegate_in};
use iono_error::{ErrorContext as _, ErrorKind, Result};
use iono_reader::chain::{BlockRanges, History, Limit, LogQuery, SentNotes};

use super::window::Window;
use crate::client::Client;

/// The most requests for ranges of blocks that one read may take. The contracts' state does not have what these logs
/// tell, so the limit is high: a year of two-second blocks in ranges of 1,000.
pub(super) const MAX_RANGES: u64 = 20_000;
/// Up to this number of ranges, all blocks are searched.
const QUICK_RANGES: u64 = 50;

/// An account, and what this machine knows of its transactions.
pub(super) struct Payer {
    pub(super) account: Address,
    pub(super) notes: SentNotes,
}

impl Payer {
    pub(super) fn new(client: &Client, account: Address) -> Self {
        let notes = client
            .key_folder(account)
            .map(|folder| SentNotes { transactions: folder.sent(), operations: folder.operations() });
        Self { account, notes: notes.unwrap_or_default() }
    }

    /// The matching logs since the market's launch. The filter has to name its contracts.
    pub(super) async fn own_logs(&self, filter: Filter, window: &Window<'_>) -> Result<History> {
        let chain = window.chain;
        let all_blocks = chain.book.start_block..=window.head;
        let quick =
            LogQuery { limit: Limit::IfWithin(QUICK_RANGES), ..LogQuery::new(filter.clone(), all_blocks) };
        let history = chain.history(&quick).await?;
        if history.is_complete {
            return Ok(history);
        }
        let blocks = self.blocks_with_calls(&filter, window).await?;
        chain.history(&LogQuery { limit: Limit::IfWithin(MAX_RANGES), ..LogQuery::new(filter, blocks) }).await
    }

    /// The blocks in which the account has called the filter's contracts, or all blocks unless all its transactions are
    /// known. So an account that has never used these contracts reads no logs of them.
    async fn blocks_with_calls(&self, filter: &Filter, window: &Window<'_>) -> Result<BlockRanges> {
        let chain = window.chain;
        let all_blocks = chain.book.start_block..=window.head;
        let code =
            chain.rpc.get_code_at(self.account).await.or_fail(ErrorKind::Rpc, "cannot read the account")?;
        // An account with any other code than that for user operations can also act within the transactions of others.
        // No nonce counts those, so its blocks cannot be listed.
        let sends_operations = chain.book.paymaster.is_some() && delegate_in(&code) == Some(ACCOUNT_CODE);
        if !code.is_empty() && !sends_operations {
            return Ok(all_blocks.into());
        }
        let mut transactions = chain.transactions_of(self.account, all_blocks.clone(), &self.notes).await?;
        if transactions.missing > 0 {
            return Ok(all_blocks.into());
        }
        transactions.found.retain(|one| one.mentions.iter().any(|log| filter.address.matches(&log.contract)));
        Ok(transactions.found.iter().map(|one| one.block).collect())
    }
}
