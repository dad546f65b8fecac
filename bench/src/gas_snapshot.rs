//! Gas of whole transactions, measured by the contracts' tests, which also check its bounds.

use std::collections::BTreeMap;

use anyhow::{Context as _, Result, ensure};
use iono_testkit::repo_root;
use tokio::process::Command;

use crate::figure::Figure;

/// Runs a test contract. Each row has the figure's name, its name in the snapshot, and what is measured.
pub(crate) async fn measure(
    contract: &str,
    snapshot: &str,
    rows: &[(&'static str, &str, &str)],
) -> Result<Vec<Figure>> {
    let root = repo_root()?;
    let mut test = Command::new("forge");
    test.args(["test", "--match-contract", contract]).current_dir(&root);
    let output = test.env("FORGE_SNAPSHOT_CHECK", "true").output().await.context("cannot run forge")?;
    ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stdout));
    let measured: BTreeMap<String, String> =
        serde_json::from_slice(&std::fs::read(root.join(format!("snapshots/{snapshot}.json")))?)?;
    let figure = |&(name, key, what): &(&'static str, &str, &str)| {
        Ok(Figure::new(name, what, measured.get(key).context("no such measurement")?.parse()?, "gas"))
    };
    rows.iter().map(figure).collect()
}
