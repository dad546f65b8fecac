//! Reads what `iono manifest get` prints, also after it was indented or edited.

use serde_json::Value;

use crate::deployment::DeploymentService;
use crate::diagnostic::Diagnostic;
use crate::lease::LeaseManifest;
use crate::limits::MAX_FILE_BYTES;
use crate::project::Project;
use crate::usual_terms;
use crate::yaml::Position;

/// The JSON of the lease manifest in a text; `None` for another kind of file. Only in a lease manifest is `services` a
/// list, and not a map.
pub(crate) fn document(text: &str) -> Option<Value> {
    if text.len() > MAX_FILE_BYTES {
        return None;
    }
    let mut document: Value = serde_json::from_str(text.trim_start_matches('\u{feff}')).ok()?;
    // With `--json`, the manifest stands beside its salt and hash.
    if let Some(inner) = document.get_mut("manifest") {
        document = inner.take();
    }
    document["services"].is_array().then_some(document)
}

pub(crate) fn read(document: Value) -> Result<Project, Diagnostic> {
    let manifest: LeaseManifest = serde_json::from_value(document).map_err(|error| malformed(&error))?;
    let services =
        manifest.services.into_iter().map(|service| DeploymentService { service, secrets: Vec::new() });
    let deployment = usual_terms::deployment(services.collect(), manifest.endpoints)
        .map_err(|why| Position::START.error(why))?;
    Ok(Project { deployment, builds: Vec::new(), architecture: None })
}

/// The diagnostic for JSON that is no lease manifest. The parser's messages about a value quote it, and it may be a
/// secret, so only those about keys are passed on.
fn malformed(error: &serde_json::Error) -> Diagnostic {
    let message = error.to_string();
    let is_about_key = message.starts_with("missing field") || message.starts_with("unknown field");
    let why = if is_about_key { message.as_str() } else { "a value has the wrong type" };
    Position::START.error(format!("this is not a lease's manifest as `iono manifest get` prints it: {why}"))
}
