//! What `iono watch` has told one tenant, who runs it from cron with the default options.

use std::collections::BTreeSet;

use anyhow::{Result, ensure};
use iono_e2e::Iono;
use iono_e2e::cli::text;
use iono_time::MINUTE;
use serde_json::Value;

/// The default of `--patience`: how long most troubles have to last before they are reported.
pub(super) const PATIENCE_SECONDS: u64 = 5 * MINUTE;
/// The exit codes of a look that has worked. All but 0 stand for findings.
const CODES_OF_A_LOOK: [i32; 5] = [0, 4, 6, 8, 12];

pub(super) struct Alerts {
    tenant: Iono,
    /// The findings that were reported, and have not ended since.
    pub(super) open: BTreeSet<String>,
}

impl Alerts {
    pub(super) fn of(tenant: &Iono) -> Self {
        Self { tenant: tenant.clone(), open: BTreeSet::new() }
    }

    /// Lets the watcher look once, and prints its messages.
    pub(super) async fn look(&mut self) -> Result<()> {
        let output = self.tenant.output(&["watch", "--once", "--json"]).await?;
        let has_looked = output.status.code().is_some_and(|code| CODES_OF_A_LOOK.contains(&code));
        ensure!(has_looked, "iono watch has failed: {output:?}");
        for line in String::from_utf8(output.stdout)?.lines() {
            let message: Value = serde_json::from_str(line)?;
            let change = text(&message, "/change")?;
            let finding = text(&message, "/finding")?;
            println!("    watch: {change} {finding}: {}", text(&message, "/text")?);
            match change.as_str() {
                "new" | "worse" | "reminder" => self.open.insert(finding),
                _ => self.open.remove(&finding),
            };
        }
        Ok(())
    }
}
