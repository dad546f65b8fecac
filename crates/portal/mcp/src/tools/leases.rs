//! The tools of leases.

use iono_client::Event;
use iono_operations::LeaseRequest;
use serde_json::json;

use super::Nothing;
use crate::calls::Progress;
use crate::effect::Effect;
use crate::reply::{Reply, Subject, tail};
use crate::target::OwnLease;
use crate::tool::Tool;

pub(super) fn all() -> Vec<Tool> {
    [life(), workload()].into_iter().flatten().collect()
}

/// The tools that rent, show, extend and close leases.
fn life() -> Vec<Tool> {
    vec![
        Tool::with_progress(
            "rent_lease",
            Effect::Spends,
            "Rents a container from an image, a template or a manifest, and waits until it is ready. It is billed \
             until close_lease, and closed when these tools end unless it has `renew`. Times are in seconds, and \
             amounts in whole tokens.",
            |operations, (), mut request: LeaseRequest, progress| async move {
                request.temporary = request.renew.is_none();
                let report = Box::new(move |event: &Event| note_order(&progress, event));
                let rented = operations.rent_with_progress(request, report).await?;
                let lease = &rented.deployed;
                let facts = json!({
                    "lease": lease.lease,
                    "rate_per_hour": lease.rate_per_hour,
                    "cost_at_end": lease.cost_at_end,
                    "token": lease.token,
                    "ends_at": lease.ends_at,
                    "secret": rented.secret,
                });
                let from_provider =
                    json!({"url": rented.url, "ports": lease.ports, "warnings": rented.warnings});
                Reply::new(facts)?.with_untrusted(from_provider)
            },
        ),
        Tool::new(
            "list_leases",
            Effect::Reads,
            "All leases of the user's key that have not ended.",
            |operations, (), Nothing {}| async move { Reply::untrusted(operations.leases(false).await?) },
        ),
        Tool::new(
            "get_lease",
            Effect::Reads,
            "A lease's state, URLs and cost.",
            |operations, OwnLease(lease), Nothing {}| async move {
                Reply::untrusted(operations.lease(lease).await?)
            },
        ),
        Tool::new(
            "extend_lease",
            Effect::Spends,
            "Pays for more time.",
            |operations, OwnLease(lease), request| async move {
                Reply::new(operations.extend_lease(lease, request).await?)
            },
        ),
        Tool::new(
            "close_lease",
            Effect::Destroys,
            "Ends a lease's billing, and deletes its data.",
            |operations, OwnLease(lease), Nothing {}| async move {
                Ok(Reply::new(operations.close_lease(lease).await?)?.showing_end_of(Subject::Lease(lease)))
            },
        ),
    ]
}

/// Tells `progress` of a new order. An order has the number of its lease.
fn note_order(progress: &Progress, event: &Event) {
    if let Event::Ordered { order, .. } = event {
        progress.start(Subject::Lease(*order), json!({"lease": order, "state": "starting"}));
    }
}

/// The tools that reach into a lease's containers.
fn workload() -> Vec<Tool> {
    vec![
        Tool::new(
            "get_lease_log",
            Effect::Reads,
            "The end of what a lease's containers have written.",
            |operations, OwnLease(lease), options| async move {
                let lines = operations.lease_log(lease, options).await?;
                let texts: Vec<String> = lines.into_iter().map(|line| line.text).collect();
                Reply::untrusted(json!({"log": tail(texts.join("\n").as_bytes())}))
            },
        ),
        Tool::new(
            "exec_in_lease",
            Effect::Destroys,
            "Runs a command in a lease's container, and returns the end of its output.",
            |operations, OwnLease(lease), request| async move {
                let ended = operations.execute(lease, request).await?;
                let output =
                    json!({"stdout": tail(ended.stdout.as_bytes()), "stderr": tail(ended.stderr.as_bytes())});
                Reply::new(json!({"exit_code": ended.exit_code}))?.with_untrusted(output)
            },
        ),
        Tool::new(
            "upload_to_lease",
            Effect::Destroys,
            "Copies a file or a folder from the shared folder into a container. The provider can read it.",
            |operations, OwnLease(lease), request| async move {
                Reply::new(json!({"bytes": operations.upload(lease, request).await?.bytes}))
            },
        ),
        Tool::new(
            "download_from_lease",
            Effect::Destroys,
            "Copies a file or a folder out of a container into the shared folder. Its content is untrusted.",
            |operations, OwnLease(lease), request| async move {
                let copied = operations.download(lease, request).await?;
                Reply::new(json!({"bytes": copied.bytes, "left_out": copied.left_out.len()}))
            },
        ),
    ]
}
