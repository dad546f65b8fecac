//! Writes `target/faults.json`, a table of daemons that were killed at fail-points and of the state found
//! afterwards. Test processes share the file.

use std::fs::{self, File};
use std::path::Path;

use anyhow::{Context, Result};
use fs4::FileExt;
use serde_json::{Value, json};

use crate::repo_root;

/// Adds a row after a daemon has recovered from a kill, and replaces an older row for the same daemon and
/// fail-point. `found` is the state that the test found afterwards, such as `{"leases": 1}`.
///
/// # Errors
/// When the file cannot be read or written.
pub fn record(daemon: &str, fail_point: &str, found: &Value) -> Result<()> {
    let folder = repo_root()?.join("target");
    fs::create_dir_all(&folder)?;
    let lock = File::create(folder.join("faults.lock"))?;
    FileExt::lock(&lock)?;
    write(&folder.join("faults.json"), daemon, fail_point, found)
}

fn write(path: &Path, daemon: &str, fail_point: &str, found: &Value) -> Result<()> {
    let mut rows: Vec<Value> = match fs::read(path) {
        Ok(text) => serde_json::from_slice(&text).with_context(|| path.display().to_string())?,
        Err(_) => Vec::new(),
    };
    rows.retain(|row| row["daemon"] != daemon || row["fail_point"] != fail_point);
    rows.push(json!({ "daemon": daemon, "fail_point": fail_point, "killed_by": "SIGKILL", "found": found }));
    rows.sort_by_key(|row| (row["daemon"].to_string(), row["fail_point"].to_string()));
    Ok(fs::write(path, serde_json::to_string_pretty(&rows)? + "\n")?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_row_replaces_the_older_one_for_the_same_fail_point() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("faults.json");
        for (daemon, point, leases) in [("b", "x", 1), ("a", "y", 1), ("b", "x", 2)] {
            write(&path, daemon, point, &json!({ "leases": leases })).unwrap();
        }
        let rows: Value = serde_json::from_slice(&fs::read(&path).unwrap()).unwrap();
        assert_eq!(rows.as_array().unwrap().len(), 2);
        assert_eq!((&rows[0]["daemon"], &rows[1]["found"]["leases"]), (&json!("a"), &json!(2)));
    }
}
