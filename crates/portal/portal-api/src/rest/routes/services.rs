//! The requests about services.

use axum::http::Method;

use super::Listing;
use crate::rest::answer::{Json, Lines};
use crate::rest::api::Api;
use crate::rest::input::{Body, Label, Query, Service};

pub(super) fn add(api: &mut Api) {
    add_life(api);
    add_logs_and_keys(api);
}

fn add_life(api: &mut Api) {
    api.add(
        (Method::GET, "/v1/services"),
        "listServices",
        "The key's services",
        |operations, Query(Listing { all })| async move { operations.services(all).await.map(Json) },
    );
    api.add(
        (Method::PUT, "/v1/services/{service}"),
        "startService",
        "Start or update a service, and wait for its replicas",
        |operations, (Service(name), Body(request))| async move {
            operations.start_service(&name, request).await.map(Json)
        },
    );
    api.add(
        (Method::GET, "/v1/services/{service}"),
        "getService",
        "How a service is doing",
        |operations, Service(name)| async move { operations.service(&name).await.map(Json) },
    );
    api.add(
        (Method::PUT, "/v1/services/{service}/replicas"),
        "scaleService",
        "Change the number of replicas",
        |operations, (Service(name), Body(request))| async move {
            operations.scale_service(&name, request).await.map(Json)
        },
    );
    api.add(
        (Method::DELETE, "/v1/services/{service}"),
        "endService",
        "Close all that a service has, and return its money",
        |operations, (Service(name), Query(options))| async move {
            operations.end_service(&name, options).await.map(Json)
        },
    );
}

fn add_logs_and_keys(api: &mut Api) {
    api.add(
        (Method::GET, "/v1/services/{service}/logs"),
        "getServiceLogs",
        "What the replicas have written",
        |operations, (Service(name), Query(options))| async move {
            operations.service_log(&name, options).await.map(Json)
        },
    );
    api.add(
        (Method::GET, "/v1/services/{service}/logs/stream"),
        "streamServiceLogs",
        "The log, with new lines and new replicas",
        |operations, (Service(name), Query(options))| async move {
            operations.follow_service_log(&name, options).await.map(Lines)
        },
    );
    api.add(
        (Method::GET, "/v1/services/{service}/api-keys"),
        "listApiKeys",
        "The labels of the gateway's API keys",
        |operations, Service(name)| async move { operations.api_keys(&name).await.map(Json) },
    );
    api.add(
        (Method::POST, "/v1/services/{service}/api-keys"),
        "createApiKey",
        "Make an API key",
        |operations, (Service(name), Body(request))| async move {
            operations.add_api_key(&name, request).await.map(Json)
        },
    );
    api.add(
        (Method::DELETE, "/v1/services/{service}/api-keys/{label}"),
        "removeApiKey",
        "Remove an API key",
        |operations, (Service(name), Label(label))| async move {
            operations.remove_api_key(&name, &label).await.map(Json)
        },
    );
}
