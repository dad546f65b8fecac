//! Refuses valid manifests that Kubernetes cannot run, before anything is created.

use iono_runtime::{RuntimeError, Service};

/// Maximum length of a variable's name. Environment variables are stored as keys of a Secret, which have this limit.
const MAX_VARIABLE_NAME: usize = 253;

/// Refuses a service that no cluster can run.
pub(super) fn check(service: &Service) -> Result<(), RuntimeError> {
    let name = &service.name;
    let refused =
        |why: String| Err(RuntimeError::Refused(format!("service `{name}` cannot be on Kubernetes: {why}")));
    let is_invalid =
        |name: &&String| name.as_str() == "." || name.starts_with("..") || name.len() > MAX_VARIABLE_NAME;
    if let Some(variable) = service.env.keys().find(is_invalid) {
        return refused(format!(
            "an environment variable has at most {MAX_VARIABLE_NAME} characters, is not `.` and does not begin with `..`; \
             rename `{variable}`"
        ));
    }
    Ok(())
}
