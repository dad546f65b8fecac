//! The requests about leases.

use axum::http::Method;
use iono_operations::{lease_events, lease_usage};

use super::Listing;
use crate::rest::answer::{Binary, Json, Lines};
use crate::rest::api::Api;
use crate::rest::input::{Body, Content, Lease, Query};

pub(super) fn add(api: &mut Api) {
    add_life(api);
    add_changes(api);
    add_reports(api);
    add_workload(api);
}

fn add_life(api: &mut Api) {
    api.add(
        (Method::GET, "/v1/leases"),
        "listLeases",
        "The key's leases and orders",
        |operations, Query(Listing { all })| async move { operations.leases(all).await.map(Json) },
    );
    api.add(
        (Method::POST, "/v1/leases"),
        "createLease",
        "Order a lease, and wait until its workload is ready",
        |operations, Body(request)| async move { operations.rent(request).await.map(Json) },
    );
    api.add(
        (Method::GET, "/v1/leases/{lease}"),
        "getLease",
        "A lease's state, URLs and cost",
        |operations, Lease(lease)| async move { operations.lease(lease).await.map(Json) },
    );
    api.add(
        (Method::DELETE, "/v1/leases/{lease}"),
        "closeLease",
        "Close a lease, which deletes its data",
        |operations, Lease(lease)| async move { operations.close_lease(lease).await.map(Json) },
    );
}

fn add_changes(api: &mut Api) {
    api.add(
        (Method::PUT, "/v1/leases/{lease}/manifest"),
        "updateLease",
        "Replace the manifest, and wait until the provider runs it",
        |operations, (Lease(lease), Body(request))| async move {
            operations.update_lease(lease, request).await.map(Json)
        },
    );
    api.add(
        (Method::POST, "/v1/leases/{lease}/extend"),
        "extendLease",
        "Pay for more time",
        |operations, (Lease(lease), Body(request))| async move {
            operations.extend_lease(lease, request).await.map(Json)
        },
    );
    api.add(
        (Method::GET, "/v1/leases/{lease}/renewal"),
        "getLeaseRenewal",
        "Whether a lease renews",
        |operations, Lease(lease)| async move { operations.lease_renewal(lease).await.map(Json) },
    );
    api.add(
        (Method::PUT, "/v1/leases/{lease}/renewal"),
        "renewLease",
        "Let the provider renew a lease that a spending key pays",
        |operations, (Lease(lease), Body(request))| async move {
            operations.renew_lease(lease, request).await.map(Json)
        },
    );
    api.add(
        (Method::DELETE, "/v1/leases/{lease}/renewal"),
        "endLeaseRenewal",
        "Let a lease end with its paid time",
        |operations, Lease(lease)| async move { operations.end_renewal(lease).await.map(Json) },
    );
    api.add(
        (Method::POST, "/v1/leases/{lease}/restart"),
        "restartLease",
        "Restart containers",
        |operations, (Lease(lease), Body(request))| async move {
            operations.restart_lease(lease, request).await.map(Json)
        },
    );
    api.add(
        (Method::PUT, "/v1/leases/{lease}/rating"),
        "rateLease",
        "Rate the lease's provider",
        |operations, (Lease(lease), Body(request))| async move {
            operations.rate_lease(lease, request).await.map(Json)
        },
    );
}

fn add_reports(api: &mut Api) {
    api.add_keyless(
        (Method::GET, "/v1/leases/{lease}/stats"),
        "getLeaseStats",
        "The resources in use",
        |client, Lease(lease)| async move { lease_usage(&client, lease).await.map(Json) },
    );
    api.add(
        (Method::GET, "/v1/leases/{lease}/logs"),
        "getLeaseLogs",
        "What the containers have written",
        |operations, (Lease(lease), Query(options))| async move {
            operations.lease_log(lease, options).await.map(Json)
        },
    );
    api.add(
        (Method::GET, "/v1/leases/{lease}/logs/stream"),
        "streamLeaseLogs",
        "The log, with new lines until the lease ends",
        |operations, (Lease(lease), Query(options))| async move {
            operations.follow_lease_log(lease, options).await.map(Lines)
        },
    );
    api.add_keyless(
        (Method::GET, "/v1/leases/{lease}/events"),
        "getLeaseEvents",
        "What has happened to the containers",
        |client, Lease(lease)| async move { lease_events(&client, lease).await.map(Json) },
    );
    api.add(
        (Method::GET, "/v1/leases/{lease}/events/stream"),
        "streamLeaseEvents",
        "The events, with new ones until the lease ends",
        |operations, Lease(lease)| async move { operations.follow_lease_events(lease).await.map(Lines) },
    );
}

fn add_workload(api: &mut Api) {
    api.add(
        (Method::POST, "/v1/leases/{lease}/exec"),
        "execInLease",
        "Run a command in a container, and wait for its end",
        |operations, (Lease(lease), Body(request))| async move {
            operations.execute(lease, request).await.map(Json)
        },
    );
    api.add(
        (Method::GET, "/v1/leases/{lease}/file"),
        "readLeaseFile",
        "Read a file of at most 32 MiB in a container",
        |operations, (Lease(lease), Query(file))| async move {
            Ok(Binary(operations.read_file(lease, file).await?.into()))
        },
    );
    api.add(
        (Method::PUT, "/v1/leases/{lease}/file"),
        "writeLeaseFile",
        "Write a file of at most 32 MiB in a container",
        |operations, (Lease(lease), (Query(file), Content(content)))| async move {
            operations.write_file(lease, file, &content).await.map(Json)
        },
    );
    api.add(
        (Method::POST, "/v1/leases/{lease}/upload"),
        "uploadToLease",
        "Copy a file or a folder of this machine into a container",
        |operations, (Lease(lease), Body(request))| async move {
            operations.upload(lease, request).await.map(Json)
        },
    );
    api.add(
        (Method::POST, "/v1/leases/{lease}/download"),
        "downloadFromLease",
        "Copy a file or a folder out of a container to this machine",
        |operations, (Lease(lease), Body(request))| async move {
            operations.download(lease, request).await.map(Json)
        },
    );
}
