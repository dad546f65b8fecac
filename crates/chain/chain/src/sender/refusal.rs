//! Why a node refused a transaction, recognised by parts of its message: nodes differ more in codes than in
//! messages.

use alloy::transports::TransportError;

/// Parts of the error messages with which a node says that it has this very transaction.
pub const ALREADY_KNOWN: &[&str] = &[
    "already known",
    "already imported",
    "alreadyknown",
    "known transaction",
    "existing txn with same hash",
    "already in mempool",
    "already exists",
];
/// Parts of the error messages with which a node says that a mined transaction, this one or another, has used the
/// nonce.
pub const NONCE_USED: &[&str] = &[
    "nonce too low",
    "nonce is too low",
    "oldnonce",
    "nonce has already been used",
    "invalid nonce",
    "invalidnonce",
];
/// Parts of the error messages with which a node says that the transaction pays too little to replace a pending one
/// with its nonce.
pub const UNDERPRICED: &[&str] =
    &["replacement transaction underpriced", "replacementnotallowed", "replacement fee too low"];
/// Parts of the error messages with which a node says that the account cannot pay for gas and value.
pub const INSUFFICIENT_FUNDS: &[&str] = &["insufficient funds", "insufficient balance", "out of gas money"];

/// Whether a node's error message contains one of these phrases.
#[must_use]
pub fn message_contains(error: &TransportError, phrases: &[&str]) -> bool {
    let Some(payload) = error.as_error_resp() else { return false };
    let message = payload.message.to_ascii_lowercase();
    phrases.iter().any(|phrase| message.contains(phrase))
}
