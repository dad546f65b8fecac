//! Why a node refused a transaction, recognised by parts of its message: nodes differ more in codes than in
//! messages.

use alloy::transports::TransportError;

/// The node has this very transaction.
pub const ALREADY_KNOWN: &[&str] = &[
    "already known",
    "already imported",
    "alreadyknown",
    "known transaction",
    "existing txn with same hash",
    "already in mempool",
    "already exists",
];
/// A mined transaction used this nonce: this one, or another.
pub const NONCE_USED: &[&str] = &[
    "nonce too low",
    "nonce is too low",
    "oldnonce",
    "nonce has already been used",
    "invalid nonce",
    "invalidnonce",
];
/// Another pending transaction has this nonce, and this one does not pay enough to replace it.
pub const UNDERPRICED: &[&str] =
    &["replacement transaction underpriced", "replacementnotallowed", "replacement fee too low"];
/// The account cannot pay for gas and value.
pub const INSUFFICIENT_FUNDS: &[&str] = &["insufficient funds", "insufficient balance", "out of gas money"];

/// Whether a node's error message contains one of these phrases.
#[must_use]
pub fn message_contains(error: &TransportError, phrases: &[&str]) -> bool {
    let Some(payload) = error.as_error_resp() else { return false };
    let message = payload.message.to_ascii_lowercase();
    phrases.iter().any(|phrase| message.contains(phrase))
}
