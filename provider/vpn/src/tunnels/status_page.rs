//! The web page that shows a device the state of its pass, for phones and others that have no `iono`.
//!
//! The tunnel proves the device's address. Every app of the device can read the page, so it does not name the pass,
//! whose id leads to its owner's account.

#[cfg(test)]
mod tests;

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::State;
use axum::http::header::{CACHE_CONTROL, HOST};
use axum::http::{HeaderMap, StatusCode};
use axum::response::{Html, IntoResponse as _, Response};
use axum::routing::get;
use axum::{Extension, Router};
use iono_http::{Connection, Http1, Protocol, Server};
use iono_primitives::size::format_bytes;
use iono_vpn_protocol::wire::{STATUS_PAGE, Usage};

use super::addresses::number_of;
use crate::exit::Exit;
use crate::pass::Pass;

const PROTOCOL: Protocol =
    Protocol::Http1(Http1 { header_timeout: Duration::from_secs(10), max_buffer_bytes: Some(16 << 10) });
/// An open page loads itself anew after so many seconds.
const REFRESH_SECONDS: u32 = 60;

pub(super) async fn serve(mut server: Server, exit: Arc<Exit>) {
    let routes: Router = Router::new().route("/", get(page)).with_state(exit);
    let serve_device = move |connection: Connection| {
        let device = connection.peer.ip().to_canonical();
        connection.serve(routes.clone().layer(Extension(device)), PROTOCOL)
    };
    server.serve_with(serve_device).await;
}

async fn page(
    State(exit): State<Arc<Exit>>,
    Extension(device): Extension<IpAddr>,
    headers: HeaderMap,
) -> Response {
    // Otherwise a site could read the page, by pointing a name of its own at this address.
    if headers.get(HOST).is_none_or(|host| *host != STATUS_PAGE.to_string()) {
        return StatusCode::MISDIRECTED_REQUEST.into_response();
    }
    let Some(pass) = pass_of(&exit, device) else {
        return StatusCode::NOT_FOUND.into_response();
    };
    ([(CACHE_CONTROL, "no-store")], Html(render(&exit.usage(&pass)))).into_response()
}

fn pass_of(exit: &Exit, address: IpAddr) -> Option<Arc<Pass>> {
    let IpAddr::V4(address) = address else { return None };
    let number = number_of(address);
    exit.all_passes()
        .into_iter()
        .find(|pass| pass.record().devices.iter().any(|device| device.number == number))
}

/// Renders the status page as HTML. Nothing is escaped, since the page has only numbers and this program's own words.
fn render(usage: &Usage) -> String {
    let notice = match (usage.state.reason(), usage.warning()) {
        (Some(reason), _) => format!("No traffic flows, because {reason}."),
        (None, Some(warning)) => format!("Traffic flows, but {warning}."),
        (None, None) => "Traffic flows.".to_owned(),
    };
    let Usage { used, limit, .. } = *usage;
    let left = format_bytes(limit.saturating_sub(used));
    let bought = format_bytes(limit);
    format!(
        "<!doctype html>\n\
         <html lang=\"en\">\n\
         <meta name=\"viewport\" content=\"width=device-width\">\n\
         <meta name=\"color-scheme\" content=\"light dark\">\n\
         <meta http-equiv=\"refresh\" content=\"{REFRESH_SECONDS}\">\n\
         <title>VPN: {left} left</title>\n\
         <h1>{left} of {bought} left</h1>\n\
         <p>{notice}</p>\n\
         <p>You manage the pass on the computer that bought it. This page costs nothing.</p>\n\
         </html>\n"
    )
}
