//! Errors that several parties of a vault make in the same way.

use iono_metered::{Code, ServiceError};
use iono_vault::UndoTime;

/// Turns a holder's claim of a conflict into a mere failure. A conflict means that the vault's journal has forked. The
/// holder's word does not prove that; only a commit with the vault's signature does.
pub fn unproven(refusal: ServiceError) -> ServiceError {
    if refusal.code == Code::Conflict { Code::Unavailable.because(refusal) } else { refusal }
}

/// Refuses a request of the vault's own keys while its owner has locked them out.
pub fn require_unlocked(time: UndoTime) -> Result<(), ServiceError> {
    if time.is_locked {
        return Err(Code::Forbidden.because("the vault is locked; only its owner reads it, with `get --at`"));
    }
    Ok(())
}
