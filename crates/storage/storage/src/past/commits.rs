//! Reads the commits of one holder in their order.

use std::ops::ControlFlow;

use iono_storage_api::{Code, Holder, ServiceError};
use iono_vault::{Change, Commit, Head, Signed, Snapshot, VaultKeys};

use crate::holders::HolderResponse;

/// The snapshot at which the holder's journal begins, or `None` if it begins at the first commit. A snapshot states the
/// whole vault again. Once it is older than the undo time, holders may delete the commits before it.
pub(crate) async fn origin(holder: &Holder, keys: &VaultKeys) -> Result<Option<Snapshot>, ServiceError> {
    let signed = holder.snapshots().await?.and_then(|known| known.origin);
    Ok(signed.map(|signed| signed.verify(&keys.signing.public())).transpose()?)
}

/// Calls `visit` with the number and the changes of each commit that follows `start`, until it breaks. The changes are
/// `None` if they cannot be decrypted or decoded.
pub(super) async fn visit_after(
    source: &HolderResponse,
    keys: &VaultKeys,
    start: Head,
    mut visit: impl FnMut(u64, Option<Vec<Change>>) -> ControlFlow<()>,
) -> Result<(), ServiceError> {
    let last_number = source.state.head.number;
    let mut reached = start;
    while reached.number < last_number {
        for signed in page(&source.holder, reached.number, last_number).await? {
            let (commit, head) = signed.check(&keys.signing.public())?;
            // A holder could otherwise end a search early, with a commit from further on.
            if commit.previous != reached {
                return Err(Code::Invalid.because("its commits do not follow each other"));
            }
            reached = head;
            if visit(head.number, commit.changes(keys).ok()).is_break() {
                return Ok(());
            }
        }
    }
    Ok(())
}

/// At least one of the commits after a number, and none beyond the last.
pub(crate) async fn page(
    holder: &Holder,
    after: u64,
    last_number: u64,
) -> Result<Vec<Signed<Commit>>, ServiceError> {
    let mut commits = holder.commits(after).await?;
    commits.truncate((last_number - after) as usize);
    if commits.is_empty() { Err(Code::Invalid.because("it lacks commits")) } else { Ok(commits) }
}
