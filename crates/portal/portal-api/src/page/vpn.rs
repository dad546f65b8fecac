//! The VPN. The wallet pays for passes; their keys are files of this machine, which `iono vpn` uses too.

use std::sync::Arc;

use axum::extract::{Query, State};
use axum::routing::{get, post};
use axum::{Json, Router};
use futures::future::try_join_all;
use iono_client::{Client, Level, Result};
use iono_primitives::Region;
use iono_vpn::{Exit, LocatedExit, Mode, Pass, PassReport, Profile, Protocol, Purchase};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::job::Job;
use super::portal::{Portal, Reader, document};
use crate::handler_error::Answered;

pub(super) fn routes() -> Router<Arc<Portal>> {
    Router::new()
        .route("/api/vpn/exits", get(exits))
        .route("/api/vpn/passes", get(passes))
        .route("/api/vpn/profile", get(profile))
        .route("/api/vpn/add", post(add))
        .route("/api/vpn/remove", post(remove))
}

#[derive(Serialize, JsonSchema)]
pub(super) struct ShownProfile {
    name: String,
    file_name: String,
    text: String,
    /// The profile's QR code as an SVG image, unless the protocol's clients read none.
    qr: Option<String>,
}

#[derive(Deserialize)]
struct Named {
    pass: String,
    name: String,
}

#[derive(Deserialize)]
struct NewDevice {
    pass: String,
    name: String,
    protocol: Protocol,
}

/// The choices of `iono vpn buy`.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct BuyPass {
    provider: u32,
    limit: String,
    token: Option<String>,
    mode: Mode,
    /// The price that the page has shown.
    max_price: String,
}

impl BuyPass {
    pub(super) async fn run(self, portal: &Portal, client: &Client) -> Result<Value> {
        let Self { provider, limit, token, mode, max_price } = self;
        let vpn = portal.machine.vpn(client)?;
        let purchase =
            Purchase { provider, limit: &limit, token: token.as_deref(), mode, max_price: &max_price };
        document(vpn.buy(&purchase).await?)
    }
}

pub(super) fn find(portal: &Portal, client: &Client, pass: &str) -> Result<Pass> {
    portal.machine.vpn(client)?.find(Some(pass))
}

pub(super) async fn top_up(pass: &Pass, amount: &str, job: &Job) -> Result<Value> {
    let raised = pass.top_up(amount).await?;
    if let Some(reason) = raised.status.reason.clone() {
        job.say(Level::Warning, reason);
    }
    document(raised)
}

pub(super) async fn close(pass: &Pass, job: &Job) -> Result<Value> {
    let closed = pass.close().await?;
    job.say(Level::Note, format!("{} are back", closed.withdrawn));
    if closed.repeat_at.is_some() {
        job.say(
            Level::Warning,
            format!("{} stay reserved until the exit has billed, or for three days", closed.reserved),
        );
    }
    document(closed)
}

async fn exits(Reader(client): Reader) -> Answered<Vec<LocatedExit>> {
    Ok(Json(Exit::locate(&client, Region::ANY, None).await?))
}

async fn passes(State(portal): State<Arc<Portal>>, Reader(client): Reader) -> Answered<Vec<PassReport>> {
    let passes = portal.machine.vpn(&client)?.passes()?;
    let statuses = try_join_all(passes.iter().map(Pass::status).collect::<Vec<_>>()).await?;
    Ok(Json(statuses.into_iter().map(PassReport::from).collect()))
}

async fn profile(
    State(portal): State<Arc<Portal>>,
    Reader(client): Reader,
    Query(named): Query<Named>,
) -> Answered<ShownProfile> {
    Ok(Json(find(&portal, &client, &named.pass)?.profile(&named.name)?.into()))
}

async fn add(
    State(portal): State<Arc<Portal>>,
    Reader(client): Reader,
    Json(new): Json<NewDevice>,
) -> Answered<ShownProfile> {
    Ok(Json(find(&portal, &client, &new.pass)?.add_device(&new.name, new.protocol).await?.into()))
}

async fn remove(
    State(portal): State<Arc<Portal>>,
    Reader(client): Reader,
    Json(named): Json<Named>,
) -> Answered<()> {
    Ok(Json(find(&portal, &client, &named.pass)?.remove_device(&named.name).await?))
}

impl From<Profile> for ShownProfile {
    fn from(profile: Profile) -> Self {
        Self {
            file_name: profile.file_name(),
            qr: profile.qr_as_svg().ok(),
            name: profile.name,
            text: profile.text,
        }
    }
}
