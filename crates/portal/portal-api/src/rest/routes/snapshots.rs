//! The requests about snapshots of leases.

use axum::http::Method;

use crate::rest::answer::Json;
use crate::rest::api::Api;
use crate::rest::input::{Body, Lease, Query, Series, SnapshotNumber};

pub(super) fn add(api: &mut Api) {
    api.add(
        (Method::POST, "/v1/leases/{lease}/snapshots"),
        "takeSnapshot",
        "Copy the lease's persistent volumes into a vault",
        |operations, (Lease(lease), Body(request))| async move {
            operations.take_snapshot(lease, request).await.map(Json)
        },
    );
    api.add(
        (Method::GET, "/v1/snapshots"),
        "listSnapshots",
        "The snapshots in a vault",
        |operations, Query(vault)| async move { operations.snapshots(vault).await.map(Json) },
    );
    api.add(
        (Method::DELETE, "/v1/snapshots/{series}/{number}"),
        "removeSnapshot",
        "Remove one snapshot",
        |operations, (Series(series), (SnapshotNumber(number), Query(vault)))| async move {
            operations.remove_snapshot(&series, number, vault).await.map(Json)
        },
    );
}
