//! The tools of services.

use iono_client::{ErrorKind, Result};
use iono_operations::{DownOptions, Operations};
use serde_json::json;

use super::Nothing;
use crate::effect::Effect;
use crate::reply::{Reply, Subject};
use crate::target::{AnyService, OwnService, not_own};
use crate::tool::Tool;

pub(super) fn all() -> Vec<Tool> {
    vec![
        Tool::with_progress(
            "start_service",
            Effect::Spends,
            "Keeps replicas of a web server at several providers behind one address, or updates them. The service \
             goes on after these tools have ended, and its whole deposit counts against the limit. Times are in \
             seconds, and amounts in whole tokens.",
            |operations, AnyService(name), request, progress| async move {
                require_new_or_own(&operations, &name).await?;
                let note_key = |api_key: Option<&str>| {
                    let facts = json!({"name": name, "state": "starting", "api_key": api_key});
                    progress.start(Subject::Service(name.clone()), facts);
                };
                Reply::untrusted(operations.start_service_with_progress(&name, request, note_key).await?)
            },
        ),
        Tool::new(
            "get_service",
            Effect::Reads,
            "How a service is doing.",
            |operations, AnyService(name), Nothing {}| async move {
                Reply::untrusted(operations.service(&name).await?)
            },
        ),
        Tool::new(
            "scale_service",
            Effect::Spends,
            "Changes a service's number of replicas.",
            |operations, OwnService(name), request| async move {
                Reply::untrusted(operations.scale_service(&name, request).await?)
            },
        ),
        Tool::new(
            "end_service",
            Effect::Destroys,
            "Closes all that a service has, and returns its money.",
            |operations, OwnService(name), Nothing {}| async move {
                let ended = operations.end_service(&name, DownOptions::default()).await?;
                Ok(Reply::new(ended)?.showing_end_of(Subject::Service(name)))
            },
        ),
    ]
}

/// Refuses an existing service that these tools have not started. An update could replace the user's own service by any
/// image.
async fn require_new_or_own(operations: &Operations, name: &str) -> Result<()> {
    if operations.has_created_service(name) {
        return Ok(());
    }
    match operations.service(name).await {
        Ok(_) => Err(not_own("service", name).hint("take another name")),
        Err(failure) if failure.kind == ErrorKind::NotFound => Ok(()),
        Err(failure) => Err(failure),
    }
}
