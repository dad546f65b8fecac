//! Finds the order of a stored deployment. Its number can change in a re-org, and is unknown after a crash before the
//! receipt. Anyone can copy its manifest hash into an order for another provider, who would then get the secrets. So an
//! order counts only if the account placed it.

use std::collections::HashSet;

use alloy::primitives::{Address, B256, U256};
use alloy::providers::Provider as _;
use alloy::rpc::types::Log;
use alloy::sol_types::SolEvent as _;
use iono_bindings::IEscrow::WalletCreated;
use iono_bindings::IOrderBook::OrderCreated;
use iono_bindings::ISpendingKey::{self, Counted};
use iono_bindings::account_abstraction::{ACCOUNT_CODE, BundledOperation, delegate_in};
use iono_error::{Error, ErrorContext as _, ErrorKind, Result};
use iono_primitives::OrderState;
use iono_reader::chain::{BlockRanges, CallContext as _, Chain, LogQuery, creation_blocks, filter, topic};
use serde::Deserialize;

use super::terms;
use crate::funds::holdings::orders_of;
use crate::funds::wallets_of;
use crate::leases::order_words;
use crate::spending_keys::{contract_of, wallets_open_to};
use crate::store::DeploymentRecord;

/// Endpoints limit the values of a topic.
const ORDERS_IN_FILTER: usize = 100;

/// The number of a record's order; `None` if it is in no block. The stored number is checked against the chain,
/// because a re-org may have changed it, and an update may never have been mined.
pub(crate) async fn order_of(chain: &Chain, record: &DeploymentRecord) -> Result<Option<u64>> {
    if let Some(order) = record.order {
        match terms::load(chain, order).await {
            Ok(terms) => {
                if terms.manifest_hash == record.hash
                    && is_placed_by(chain, record.account, U256::from(terms.wallet), &terms.order_log).await?
                {
                    return Ok(Some(order));
                }
            }
            Err(failure) if failure.kind != ErrorKind::NotFound => return Err(failure),
            Err(_) if order_words(chain, order).await?.order_state() != Some(OrderState::None) => {
                return Err(behind(format!("order {order} exists, but the RPC gives no logs of it")));
            }
            Err(_) => {}
        }
    }
    let mut wallets = wallets_of(chain, record.account).await?;
    wallets.extend(wallets_open_to(chain, record.account).await?);
    let orders = orders_of(chain, &wallets).await?;
    let head = chain.block_number().await?;
    for some in orders.rchunks(ORDERS_IN_FILTER) {
        let blocks: BlockRanges = some.iter().map(|(_, words)| creation_blocks(words)).collect();
        let topics: Vec<B256> = some.iter().filter_map(|(order, _)| topic(*order)).collect();
        let of_orders = filter::<OrderCreated>(chain.book.order_book, [None; 3]).topic1(topics);
        let query = LogQuery::new(of_orders, blocks.within(&(0..=head)));
        let logged = chain.history(&query).await?.events::<OrderCreated>()?;
        for (event, log) in &logged {
            if event.spec.manifestHash == record.hash
                && is_placed_by(chain, record.account, event.wallet, log).await?
            {
                return Ok(Some(event.order.saturating_to()));
            }
        }
        // Otherwise a missing log would prove nothing.
        let logged: HashSet<u64> = logged.iter().map(|(event, _)| event.order.saturating_to()).collect();
        if let Some((order, _)) = some.iter().find(|(order, _)| !logged.contains(order)) {
            chain.forget_history(&query.filter);
            return Err(behind(format!("order {order} exists, but the RPC gives no logs of it")));
        }
    }
    Ok(None)
}

/// The fields that the receipts of all chains have.
#[derive(Debug, Deserialize)]
struct Receipt {
    from: Address,
    to: Option<Address>,
    logs: Vec<Log>,
}

/// Whether the account placed the order of this log. The answer rests on what the RPC has, never on what it lacks: a
/// stranger can give his wallet to the account afterwards, and the log of that may be late.
pub(crate) async fn is_placed_by(chain: &Chain, account: Address, wallet: U256, order: &Log) -> Result<bool> {
    let (unread, hash) = ("cannot read who placed the order", order.transaction_hash.unwrap_or_default());
    let receipt =
        chain.rpc.raw_request::<_, Option<Receipt>>("eth_getTransactionReceipt".into(), [hash]).await;
    let receipt = receipt.or_fail(ErrorKind::Rpc, unread)?;
    let receipt = receipt.ok_or_else(|| behind(format!("{unread}: the RPC lacks transaction {hash}")))?;
    if receipt.from == account && receipt.to == Some(chain.book.order_book) {
        return Ok(true);
    }
    let key = contract_of(chain, wallet.saturating_to()).await?;
    if receipt.from == account && key.is_some() && receipt.to == key {
        return Ok(true);
    }
    // A bundle can have the operations of strangers too, and the EntryPoint logs whose each one is.
    let has_order =
        |operation: &BundledOperation<'_>| operation.logs.iter().any(|log| log.inner == order.inner);
    let operation = BundledOperation::all_in(&receipt.logs).into_iter().find(has_order);
    if operation.is_some_and(|operation| operation.outcome.sender == account) {
        return Ok(true);
    }
    // Otherwise only a contract account orders in the transaction of another. It had the wallet before, or got it new there.
    let code = chain.rpc.get_code_at(account).await.or_fail(ErrorKind::Rpc, unread)?;
    if code.is_empty() || delegate_in(&code) == Some(ACCOUNT_CODE) {
        return Ok(false);
    }
    let of_escrow = receipt.logs.iter().filter(|log| log.address() == chain.book.escrow);
    let mut created = of_escrow.filter_map(|log| WalletCreated::decode_log(&log.inner).ok());
    if let Some(created) = created.find(|created| created.wallet == wallet) {
        return Ok(created.owner == account);
    }
    let before = order.block_number.unwrap_or_default().saturating_sub(1);
    let holder = chain.escrow().ownerOf(wallet).block(before.into()).call().await.or_call(unread)?;
    if Some(holder) != key {
        return Ok(holder == account);
    }
    // A spending key counts every order but its owner's.
    let mut of_key = receipt.logs.iter().filter(|log| log.address() == holder);
    let is_counted = of_key.any(|log| Counted::decode_log(&log.inner).is_ok());
    let info = ISpendingKey::new(holder, &chain.rpc).info().call().await.or_call(unread)?;
    Ok(info.owner == account && !is_counted)
}

/// The error of an RPC whose state and logs disagree.
fn behind(message: String) -> Error {
    Error::new(ErrorKind::Rpc, message).hint("try again, or name another --rpc")
}
