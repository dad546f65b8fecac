//! Placeholders for folders and ports in the configuration files, jobs and services of a saved market, which are replaced by this
//! machine's when the market is restored.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use iono_testkit::{free_port, free_port_range};

use crate::engine::Engine;
use crate::storage::files_in;

/// Placeholder for the market's folder.
const FOLDER_PLACEHOLDER: &str = "{folder}";
/// The start of the line with the range from which leases get their networks.
const NETWORKS_SETTING: &str = "addresses = ";

/// The description of a job names its output folder, and that of a service the chain and the gateway's port.
const DESCRIPTIONS: [&str; 2] = ["job.json", "description.json"];

/// All configuration files and descriptions below a folder.
fn config_files(folder: &Path) -> Result<Vec<PathBuf>> {
    let mut found = files_in(folder)?;
    let is_description = |file: &Path| DESCRIPTIONS.iter().any(|name| file.ends_with(name));
    found.retain(|file| file.extension().is_some_and(|found| found == "toml") || is_description(file));
    found.sort();
    Ok(found)
}

/// Replaces this machine's folder and ports by placeholders such as `{port 3}` in all configuration files.
pub(super) fn insert(folder: &Path, chain: u16) -> Result<()> {
    let mut ports = BTreeMap::from([(chain.to_string(), "{chain}".to_owned())]);
    let files = config_files(folder)?;
    for file in &files {
        for rest in fs::read_to_string(file)?.split("127.0.0.1:").skip(1) {
            let port: String = rest.chars().take_while(char::is_ascii_digit).collect();
            let name = format!("{{port {}}}", ports.len());
            ports.entry(port).or_insert(name);
        }
    }
    for file in &files {
        let mut text = fs::read_to_string(file)?.replace(&folder.display().to_string(), FOLDER_PLACEHOLDER);
        for (port, name) in &ports {
            text = text.replace(port, name);
        }
        fs::write(file, text)?;
    }
    Ok(())
}

/// Replaces the placeholders by this machine's folder and free ports in all configuration files.
pub(super) fn fill(folder: &Path, chain: u16) -> Result<()> {
    let mut ports: BTreeMap<String, String> = BTreeMap::new();
    for file in config_files(folder)? {
        let text = fs::read_to_string(&file)?.replace(FOLDER_PLACEHOLDER, &folder.display().to_string());
        let mut text = text.replace("{chain}", &chain.to_string());
        while let Some((_, rest)) = text.split_once("{port ") {
            let number = rest.split('}').next().context("a port without an end")?;
            let name = format!("{{port {number}}}");
            let port = match ports.get(&name) {
                Some(port) => port.clone(),
                None => ports.entry(name.clone()).or_insert(free_port()?.to_string()).clone(),
            };
            text = text.replace(&name, &port);
        }
        let mut lines: Vec<String> = text.lines().map(str::to_owned).collect();
        for line in lines.iter_mut().filter(|line| line.starts_with("ports = ")) {
            let first = free_port_range()?;
            *line = format!("ports = \"{first}-{}\"", first + 99);
        }
        for line in lines.iter_mut().filter(|line| line.starts_with(NETWORKS_SETTING)) {
            *line = fresh_networks_setting()?;
        }
        fs::write(file, lines.join("\n") + "\n")?;
    }
    Ok(())
}

/// The light nodes of all records were saved with the same range of networks. Their replays run side by side on one
/// engine, where networks must not overlap.
fn fresh_networks_setting() -> Result<String> {
    let settings = Engine::Docker.settings()?;
    let line = settings.lines().find(|line| line.starts_with(NETWORKS_SETTING));
    Ok(line.context("the engine's settings have no range of networks")?.to_owned())
}
