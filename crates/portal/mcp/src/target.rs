//! The lease, job or service that a tool acts on. A tool gets one only if the tools have created it.

use iono_client::{Error, ErrorKind, Result};
use iono_operations::Operations;
use serde_json::{Value, json};

/// What a tool acts on.
pub(crate) trait Target: Sized {
    /// The name and the schema of the argument that names the target.
    fn argument() -> Option<(&'static str, Value)>;
    /// Reads the target from its argument, which is `null` if it is missing.
    fn read(argument: &Value, operations: &Operations) -> Result<Self>;
}

impl Target for () {
    fn argument() -> Option<(&'static str, Value)> {
        None
    }

    fn read(_: &Value, _: &Operations) -> Result<Self> {
        Ok(())
    }
}

pub(crate) struct OwnLease(pub(crate) u64);

impl Target for OwnLease {
    fn argument() -> Option<(&'static str, Value)> {
        Some(("lease", json!({"type": "integer", "description": "The number of a lease from rent_lease."})))
    }

    fn read(argument: &Value, operations: &Operations) -> Result<Self> {
        let lease =
            argument.as_u64().ok_or_else(|| Error::new(ErrorKind::Usage, "`lease` needs a number"))?;
        operations.has_created_lease(lease).then_some(Self(lease)).ok_or_else(|| not_own("lease", lease))
    }
}

pub(crate) struct OwnJob(pub(crate) String);

impl Target for OwnJob {
    fn argument() -> Option<(&'static str, Value)> {
        Some(("job", json!({"type": "string", "description": "The id of a job from run_job."})))
    }

    fn read(argument: &Value, operations: &Operations) -> Result<Self> {
        let id = text(argument, "job")?;
        if operations.has_created_job(&id) { Ok(Self(id)) } else { Err(not_own("job", id)) }
    }
}

/// The name of any service, which need not exist.
pub(crate) struct AnyService(pub(crate) String);

impl Target for AnyService {
    fn argument() -> Option<(&'static str, Value)> {
        Some(("name", json!({"type": "string", "description": "The service's name, of at most 24 letters."})))
    }

    fn read(argument: &Value, _: &Operations) -> Result<Self> {
        text(argument, "name").map(Self)
    }
}

pub(crate) struct OwnService(pub(crate) String);

impl Target for OwnService {
    fn argument() -> Option<(&'static str, Value)> {
        AnyService::argument()
    }

    fn read(argument: &Value, operations: &Operations) -> Result<Self> {
        let name = text(argument, "name")?;
        if operations.has_created_service(&name) { Ok(Self(name)) } else { Err(not_own("service", name)) }
    }
}

fn text(argument: &Value, name: &str) -> Result<String> {
    argument
        .as_str()
        .map(str::to_owned)
        .ok_or_else(|| Error::new(ErrorKind::Usage, format!("`{name}` needs a text")))
}

pub(crate) fn not_own(kind: &str, name: impl std::fmt::Display) -> Error {
    Error::new(ErrorKind::Usage, format!("{kind} {name} was not created by these tools since their start"))
        .hint("only the user can reach it, with `iono`")
}
