//! The Solidity package with which contracts call functions. Foundry and npm take the same folder.

use std::io;
use std::path::Path;

use iono_client::{Error, ErrorContext as _, ErrorKind, Result};
use serde_json::json;

/// The package's place in a project. Foundry finds it there without a remapping, as `ionosphere/`.
pub const FOLDER: &str = "lib/ionosphere";
const NPM_MANIFEST: &str = "package.json";

struct File {
    path: &'static str,
    text: &'static str,
}

/// Embeds a Solidity source with its path. A source keeps its path below `contracts/src`, so its relative imports hold
/// in both places.
macro_rules! source {
    ($path:literal) => {
        File { path: $path, text: include_str!(concat!("../../../../contracts/src/", $path)) }
    };
}

const FILES: [File; 7] = [
    source!("functions/client/FunctionClient.sol"),
    source!("functions/client/MockFunctionBook.sol"),
    source!("functions/client/PriceConsumer.sol"),
    source!("functions/client/ReportAdapter.sol"),
    source!("functions/client/TriggerReceiver.sol"),
    source!("interfaces/IFunctionBook.sol"),
    File { path: "LICENSE", text: include_str!("../../../../LICENSE") },
];

/// Whether the folder is the root of a Foundry or npm project.
#[must_use]
pub fn is_project_root(folder: &Path) -> bool {
    ["foundry.toml", NPM_MANIFEST].iter().any(|file| folder.join(file).exists())
}

/// Writes the package into a folder, or replaces it there, and returns the paths of its files.
///
/// It refuses a folder that has something else, such as a clone of the repository.
pub fn write(folder: &Path) -> Result<Vec<&'static str>> {
    let failed = format!("cannot write to {}", folder.display());
    std::fs::create_dir_all(folder).or_fail(ErrorKind::Failed, &failed)?;
    if let Some(name) = foreign_entry(folder).or_fail(ErrorKind::Failed, &failed)? {
        let why = format!("{} has `{name}`, which is no part of the package", folder.display());
        return Err(Error::new(ErrorKind::Usage, why)
            .hint("move it away; `forge remove ionosphere` removes a clone of the repository"));
    }
    write_files(folder).or_fail(ErrorKind::Failed, &failed)?;
    Ok(paths().collect())
}

fn paths() -> impl Iterator<Item = &'static str> {
    FILES.iter().map(|file| file.path).chain([NPM_MANIFEST])
}

fn foreign_entry(folder: &Path) -> io::Result<Option<String>> {
    for entry in std::fs::read_dir(folder)? {
        let name = entry?.file_name();
        if !paths().any(|path| Path::new(path).starts_with(&name)) {
            return Ok(Some(name.to_string_lossy().into_owned()));
        }
    }
    Ok(None)
}

fn write_files(folder: &Path) -> io::Result<()> {
    for file in &FILES {
        let path = folder.join(file.path);
        std::fs::create_dir_all(path.parent().unwrap_or(folder))?;
        std::fs::write(path, file.text)?;
    }
    let manifest = json!({
        "name": "ionosphere",
        "version": env!("CARGO_PKG_VERSION"),
        "description": "Solidity contracts that call functions on Ionosphere",
        "license": env!("CARGO_PKG_LICENSE"),
    });
    std::fs::write(folder.join(NPM_MANIFEST), format!("{manifest:#}\n"))
}
