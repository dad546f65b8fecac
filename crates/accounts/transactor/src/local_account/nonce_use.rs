//! Finds out which transaction has a nonce that the RPC calls used.
//!
//! A step may be signed again with the next nonce only if its first transaction can never be mined. The RPC's word is not
//! enough for that: a payee who runs the RPC could forward each transaction, deny having it, and be paid several times. So
//! the RPC has to show another transaction with this nonce and the key's own signature, which it cannot forge.
//!
//! That proves that at most one of the two is mined, but not which. An RPC that has kept an earlier transaction back can show
//! it in an invented block, just as it can invent a receipt. Only proofs of the chain or a second RPC would expose either.

use std::time::Duration;

use alloy::consensus::{Transaction as _, TxEnvelope};
use alloy::primitives::{Address, B256};
use alloy::providers::Provider as _;
use iono_chain::transaction_with_nonce;
use iono_reader::chain::Chain;
use iono_tasks::Backoff;
use tokio::time::Instant;

/// Time in which every node behind an endpoint learns of a transaction or of its block.
pub(super) const PROPAGATION_TIME: Duration = Duration::from_secs(4);
/// Time in which a transaction leaves the pool, also on a chain with blocks of twelve seconds.
pub(super) const MINING_TIME: Duration = Duration::from_secs(60);
/// The answer usually comes at once. A long wait asks seldom, since each look takes several requests of the RPC's allowance.
const POLLING: Backoff = Backoff::doubling(Duration::from_millis(200), Duration::from_secs(2));

/// The transaction that has a nonce.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum NonceUser {
    /// The transaction that was just sent. It has arrived, and only the answer was lost.
    ThisTransaction,
    /// Another transaction of the same key.
    AnotherTransaction,
}

/// Asks the RPC until it shows which transaction has the nonce of `sent`; `None` if it has not after `timeout`.
pub(super) async fn find_user(
    chain: &Chain,
    account: Address,
    sent: &TxEnvelope,
    timeout: Duration,
) -> Option<NonceUser> {
    let deadline = Instant::now() + timeout;
    let mut polls = POLLING.start();
    loop {
        if lookup(chain, *sent.tx_hash()).await.is_some() {
            return Some(NonceUser::ThisTransaction);
        }
        if let Some(user) = mined_user(chain, account, sent).await {
            return Some(user);
        }
        if Instant::now() >= deadline {
            return None;
        }
        polls.wait().await;
    }
}

/// `None` while no block has the nonce, and when the RPC fails or shows no proof.
async fn mined_user(chain: &Chain, account: Address, sent: &TxEnvelope) -> Option<NonceUser> {
    let head = chain.block_number().await.ok()?;
    let mined_hash = transaction_with_nonce(&chain.rpc, account, sent.nonce(), head).await.ok()??;
    if mined_hash == *sent.tx_hash() {
        return Some(NonceUser::ThisTransaction);
    }
    let mined = lookup(chain, mined_hash).await?;
    excludes(&mined, sent, account).then_some(NonceUser::AnotherTransaction)
}

async fn lookup(chain: &Chain, hash: B256) -> Option<TxEnvelope> {
    let found = chain.rpc.get_transaction_by_hash(hash).await.ok()??;
    Some(found.into_inner())
}

/// Whether `account` has signed `other` as a different transaction with the nonce of `sent`, so that at most one of them is
/// mined. The hash and the sender that the RPC names are not believed.
fn excludes(other: &TxEnvelope, sent: &TxEnvelope, account: Address) -> bool {
    let signed_content = other.signature_hash();
    let signer = other.signature().recover_address_from_prehash(&signed_content);
    let is_by_account = signer.is_ok_and(|signer| signer == account);
    let has_same_nonce = other.nonce() == sent.nonce() && other.chain_id() == sent.chain_id();
    is_by_account && has_same_nonce && signed_content != sent.signature_hash()
}

#[cfg(test)]
mod tests {
    use alloy::consensus::{SignableTransaction as _, Signed, TxEip1559};
    use alloy::primitives::U256;
    use alloy::signers::SignerSync as _;
    use alloy::signers::local::PrivateKeySigner;

    use super::*;

    /// The transaction as an RPC may show it: under any hash.
    fn signed(key: &PrivateKeySigner, transaction: TxEip1559) -> TxEnvelope {
        let signature = key.sign_hash_sync(&transaction.signature_hash()).unwrap();
        Signed::new_unchecked(transaction, signature, B256::random()).into()
    }

    #[test]
    fn only_another_transaction_of_the_key_with_the_same_nonce_excludes_one() {
        let key = PrivateKeySigner::random();
        let stranger = PrivateKeySigner::random();
        let payment = TxEip1559 { chain_id: 8_453, nonce: 7, value: U256::from(1), ..TxEip1559::default() };
        let other = TxEip1559 { value: U256::from(2), ..payment.clone() };
        let sent = signed(&key, payment.clone());
        let cases = [
            ("another transaction of the key", signed(&key, other.clone()), true),
            ("the same transaction under another hash", signed(&key, payment), false),
            ("a stranger's transaction", signed(&stranger, other.clone()), false),
            ("an earlier transaction", signed(&key, TxEip1559 { nonce: 6, ..other.clone() }), false),
            ("a transaction of another chain", signed(&key, TxEip1559 { chain_id: 1, ..other }), false),
        ];
        for (name, shown, expected) in cases {
            assert_eq!(excludes(&shown, &sent, key.address()), expected, "{name}");
        }
    }
}
