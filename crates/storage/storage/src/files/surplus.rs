//! Finds the objects that a folder has no file for.

use std::path::Path;

use futures::TryStreamExt as _;
use iono_client::{Error, ErrorKind, Result};
use iono_vault::ObjectName;

use super::exclusions::Exclusions;
use super::folder_prefix;
use super::plan::{Kind, Plan};
use crate::listing::Entry;
use crate::vault::Vault;

/// The objects below `to` that are neither in the plan nor excluded.
pub(super) async fn find(
    vault: &Vault,
    from: &Path,
    to: &ObjectName,
    plan: &Plan,
    exclusions: &Exclusions,
) -> Result<Vec<Entry>> {
    let folder = folder_prefix(to);
    let mut surplus = Vec::new();
    let mut entries = vault.entries(&format!("{}/{folder}", to.bucket()));
    while let Some(entry) = entries.try_next().await? {
        let key = entry.name.key();
        let relative = Path::new(key[folder.len()..].trim_end_matches('/'));
        if !plan.accounts_for(key) && !exclusions.cover(relative, key.ends_with('/')) {
            surplus.push(entry);
        }
    }
    let has_files = plan.items.iter().any(|item| item.kind != Kind::Folder);
    let surplus_files = surplus.iter().filter(|entry| !entry.is_folder_marker()).count();
    // A disk that is not mounted looks like an empty folder.
    if !has_files && surplus_files > 0 && plan.failed.is_empty() {
        let why = format!("{} has no files, and {surplus_files} objects would be removed", from.display());
        return Err(Error::new(ErrorKind::Usage, why).hint(
            "nothing was changed; see whether its disk is mounted, or remove them with `iono storage rm --recursive`",
        ));
    }
    Ok(surplus)
}
