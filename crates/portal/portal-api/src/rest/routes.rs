//! All requests of `iono serve`. Most answers are those of the commands with `--json`.

mod jobs;
mod leases;
mod services;
mod snapshots;

use axum::http::Method;
use iono_jobs::Template;
use iono_operations::MarketFilter;
use schemars::JsonSchema;
use serde::Deserialize;

use super::answer::Json;
use super::api::Api;
use super::input::{Body, Query};

/// Which entries a list has.
#[derive(Deserialize, JsonSchema)]
struct Listing {
    /// Whether the list also has entries that have ended.
    #[serde(default)]
    all: bool,
}

pub(super) fn all() -> Api {
    let mut api = Api::default();
    add_market_and_money(&mut api);
    leases::add(&mut api);
    snapshots::add(&mut api);
    jobs::add(&mut api);
    services::add(&mut api);
    api
}

fn add_market_and_money(api: &mut Api) {
    api.add_keyless(
        (Method::GET, "/v1/market"),
        "getMarket",
        "Providers, their free capacity, and prices",
        |client, Query::<MarketFilter>(filter)| async move { filter.read(&client).await.map(Json) },
    );
    api.add(
        (Method::GET, "/v1/templates"),
        "listTemplates",
        "The templates of jobs, leases and services",
        |_, ()| async { Ok(Json(Template::all())) },
    );
    api.add(
        (Method::POST, "/v1/quotes"),
        "getQuote",
        "What a lease would cost; nothing is ordered",
        |operations, Body(request)| async move { operations.quote(request).await.map(Json) },
    );
    api.add(
        (Method::GET, "/v1/spending"),
        "getSpending",
        "What is left of the server's limit",
        |operations, ()| async move { Ok(Json(operations.spending())) },
    );
    api.add(
        (Method::GET, "/v1/costs"),
        "getCosts",
        "All that the key has paid in a period",
        |operations, Query(query)| async move { operations.costs(query).await.map(Json) },
    );
}
