//! The configuration of a daemon on a local network: the shipped file, the listed [deviations], and what the caller sets.

use std::path::Path;

use anyhow::{Context as _, Result};
use toml::{Table, Value};

use crate::deviations::{self, Subject};
use crate::program::{Program, Setup};

/// The content of a configuration file.
#[derive(Debug, Clone)]
pub struct Settings(Table);

impl Settings {
    /// The program's shipped file, with the deviations that are listed for this setup.
    ///
    /// # Errors
    /// When the file or a deviation is no TOML.
    pub fn new(program: Program, setup: Setup) -> Result<Self> {
        let mut settings = Self(Table::new()).with(program.shipped_file())?;
        for deviation in deviations::all() {
            if let Subject::Setting { key, programs, setups } = deviation.subject
                && programs.contains(&program)
                && setups.contains(&setup)
            {
                settings = settings.with(&format!("{key} = {}", deviation.value))?;
            }
        }
        Ok(settings)
    }

    /// Changes the keys that this TOML has in a file, and keeps the others.
    ///
    /// # Errors
    /// When the file cannot be read or written, or either is no TOML.
    pub fn edit(file: &Path, changes: &str) -> Result<()> {
        let text =
            std::fs::read_to_string(file).with_context(|| format!("cannot read {}", file.display()))?;
        Self(Table::new()).with(&text)?.with(changes)?.write(file)
    }

    /// Changes the keys that this TOML has, and keeps the others.
    ///
    /// # Errors
    /// When it is no TOML.
    pub fn with(mut self, changes: &str) -> Result<Self> {
        let table = toml::from_str(changes).with_context(|| format!("no TOML:\n{changes}"))?;
        merge(&mut self.0, table);
        Ok(self)
    }

    /// The content of the file.
    ///
    /// # Errors
    /// When a value cannot be written in TOML.
    pub fn to_toml(&self) -> Result<String> {
        Ok(toml::to_string(&self.0)?)
    }

    /// Writes the file.
    ///
    /// # Errors
    /// When it cannot be written.
    pub fn write(&self, file: &Path) -> Result<()> {
        let text = self.to_toml()?;
        std::fs::write(file, text).with_context(|| format!("cannot write {}", file.display()))
    }
}

fn merge(into: &mut Table, from: Table) {
    for (key, value) in from {
        match (into.get_mut(&key), value) {
            (Some(Value::Table(present)), Value::Table(table)) => merge(present, table),
            (_, value) => _ = into.insert(key, value),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_keeps_the_shipped_values_and_the_deviations_of_its_setup() {
        let settings = Settings::new(Program::Provider, Setup::Network).unwrap();
        let Settings(table) = settings.with("reserve.gpus = 1").unwrap();

        assert_eq!(table["reserve"]["gpus"].as_integer(), Some(1));
        assert_eq!(table["reserve"]["cpu"].as_str(), Some("0.05"));
        assert_eq!(table["leases"]["reconcile_every"].as_str(), Some("5s"));
    }

    #[test]
    fn every_listed_setting_is_a_shipped_key_with_another_value() {
        for deviation in deviations::all() {
            let Subject::Setting { key, programs, .. } = deviation.subject else { continue };
            let name = key.rsplit('.').next().unwrap();
            for program in programs {
                let shipped = Settings(Table::new()).with(program.shipped_file()).unwrap();
                let changed = shipped.clone().with(&format!("{key} = {}", deviation.value)).unwrap();
                assert_ne!(changed.0, shipped.0, "{deviation}");
                assert!(program.shipped_file().contains(name), "{deviation}");
            }
        }
    }
}
