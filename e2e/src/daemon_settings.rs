//! Changes the configuration of a holder or an indexer.

use anyhow::{Context as _, Result};

use crate::storage::StorageDaemon;

impl StorageDaemon {
    /// Sets `key` or `table.key` to a TOML value, for its next start.
    ///
    /// # Errors
    /// When the value is no TOML, or there is no such table.
    pub fn set(&mut self, key: &str, value: &str) -> Result<()> {
        let file = self.data().with_file_name("config.toml");
        let mut settings: toml::Table = toml::from_str(&std::fs::read_to_string(&file)?)?;
        let (table, key) = match key.split_once('.') {
            Some((name, key)) => {
                (settings.get_mut(name).and_then(toml::Value::as_table_mut).context("no such table")?, key)
            }
            None => (&mut settings, key),
        };
        table.extend(toml::from_str::<toml::Table>(&format!("{key} = {value}"))?);
        Ok(std::fs::write(file, toml::to_string(&settings)?)?)
    }
}
