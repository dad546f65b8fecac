//! Decides whether an order that seemed to fail exists. Its receipt can be false, or from a block that a re-org
//! replaced, and logs can be late. An order is sent again only when the chain's state rules out the first one.
//!
//! That a log is absent proves nothing by itself. But orders are numbered without gaps, so the number of orders before
//! the sending, the *checkpoint*, and their number now tell which logs there must be.

use std::collections::HashSet;
use std::time::Duration;

use alloy::eips::BlockId;
use alloy::primitives::{Address, B256};
use alloy::providers::Provider as _;
use iono_bindings::IOrderBook::OrderCreated;
use iono_error::{Error, ErrorContext as _, ErrorKind, Result};
use iono_reader::chain::Chain;
use iono_transactor::account::Nonce;
use iono_transactor::paymaster::next_operation_nonce;

use crate::lease::find_order::is_placed_by;
use crate::lease::terms::log_position;
use crate::leases::order_count;
use crate::store::DeploymentRecord;

/// Number of attempts while the RPC is behind, and the time between them.
const ATTEMPTS: (u32, Duration) = (10, Duration::from_millis(500));

/// The order book before an order is sent.
#[derive(Debug, Clone, Copy)]
pub(super) struct Checkpoint {
    block: u64,
    hash: B256,
    /// Orders with higher numbers are in later blocks.
    order_count: u64,
}

impl Checkpoint {
    pub(super) async fn read(chain: &Chain) -> Result<Self> {
        let head = block(chain, BlockId::latest()).await?;
        let (block, hash) =
            head.ok_or_else(|| Error::new(ErrorKind::Rpc, "the RPC gives no newest block"))?;
        Ok(Self { block, hash, order_count: order_count(chain, block.into()).await? })
    }

    /// Number and block of a record's order, if it was placed after the checkpoint. `nonce` is that of its last
    /// transaction. The answer is `None` only if that nonce is used, and the logs show every order since.
    pub(super) async fn order_since(
        self,
        chain: &Chain,
        record: &DeploymentRecord,
        nonce: Option<Nonce>,
    ) -> Result<Option<(u64, u64)>> {
        let mut doubt = "";
        for _ in 0..ATTEMPTS.0 {
            let head = chain.block_number().await?;
            let newest = order_count(chain, head.into()).await?;
            let is_pending = match nonce {
                Some(nonce) => !is_used(chain, record.account, nonce, head).await?,
                None => false,
            };
            let orders = chain.events::<OrderCreated>(chain.book.order_book, [None; 3], self.block).await?;
            for (event, log) in &orders {
                if event.spec.manifestHash == record.hash
                    && is_placed_by(chain, record.account, event.wallet, log).await?
                {
                    return Ok(Some((event.order.saturating_to(), log_position(log).0)));
                }
            }
            let logged: HashSet<u64> = orders.iter().map(|(event, _)| event.order.saturating_to()).collect();
            doubt = if is_pending {
                "its transaction is in no block, and may still be mined"
            } else if !(self.order_count..newest).all(|before| logged.contains(&(before + 1))) {
                "the RPC gives no logs of the newest orders"
            } else if block(chain, self.block.into()).await? != Some((self.block, self.hash)) {
                "a re-org has replaced blocks"
            } else {
                return Ok(None);
            };
            tokio::time::sleep(ATTEMPTS.1).await;
        }
        Err(Error::new(ErrorKind::Rpc, format!("cannot tell whether the order was placed: {doubt}"))
            .hint("before you order again, run `iono deploy --resume`"))
    }
}

async fn is_used(chain: &Chain, account: Address, nonce: Nonce, block: u64) -> Result<bool> {
    match nonce {
        Nonce::Transaction(nonce) => {
            let next_nonce = chain.rpc.get_transaction_count(account).block_id(block.into()).await;
            Ok(nonce < next_nonce.or_fail(ErrorKind::Rpc, "cannot read the key's nonce")?)
        }
        Nonce::Operation(nonce) => Ok(nonce < next_operation_nonce(chain, account, block).await?),
    }
}

/// A block's number and hash.
pub(super) async fn block(chain: &Chain, id: BlockId) -> Result<Option<(u64, B256)>> {
    let block =
        chain.rpc.get_block(id).await.or_fail(ErrorKind::Rpc, format_args!("cannot read block {id}"))?;
    Ok(block.map(|block| (block.header.number, block.header.hash)))
}
