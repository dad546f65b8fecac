//! Makes a market look as if others had used it for long, by raising its counters. The skipped ids have no records.

use alloy::primitives::{Address, U256};
use alloy::providers::ext::AnvilApi as _;
use anyhow::{Result, ensure};
use iono_bindings::{IEscrow, IOrderBook};

use crate::Devnet;

/// The storage slot of `OrderBook.orderCount`.
const ORDER_COUNT_SLOT: u8 = 3;
/// The storage slot of `Escrow.walletCount`.
const WALLET_COUNT_SLOT: u8 = 5;

impl Devnet {
    /// Leaves out so many numbers of orders.
    ///
    /// # Errors
    /// When the contract's storage has another layout.
    pub async fn skip_orders(&self, count: u64) -> Result<()> {
        let order_book = IOrderBook::new(self.book.order_book, self.anvil.provider());
        let raised = order_book.orderCount().call().await? + U256::from(count);
        self.set_slot(self.book.order_book, ORDER_COUNT_SLOT, raised).await?;
        ensure!(order_book.orderCount().call().await? == raised, "`orderCount` has moved to another slot");
        Ok(())
    }

    /// Leaves out so many numbers of wallets.
    ///
    /// # Errors
    /// When the contract's storage has another layout.
    pub async fn skip_wallets(&self, count: u64) -> Result<()> {
        let escrow = IEscrow::new(self.book.escrow, self.anvil.provider());
        let raised = escrow.walletCount().call().await? + U256::from(count);
        self.set_slot(self.book.escrow, WALLET_COUNT_SLOT, raised).await?;
        ensure!(escrow.walletCount().call().await? == raised, "`walletCount` has moved to another slot");
        Ok(())
    }

    async fn set_slot(&self, contract: Address, slot: u8, value: U256) -> Result<()> {
        self.anvil.provider().anvil_set_storage_at(contract, U256::from(slot), value.into()).await?;
        Ok(())
    }
}
