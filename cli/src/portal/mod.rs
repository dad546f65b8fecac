//! `iono portal`: serves the page on this machine. The page shows what the client reads, runs actions as jobs,
//! and asks the browser's wallet to sign.

mod action;
mod browser_account;
mod browser_link;
mod economy;
#[cfg(feature = "functions")]
mod functions;
mod job;
mod job_files;
mod logs;
mod manifest_input;
mod network;
pub(crate) mod rest;
mod routes;
mod runs;
mod server;
mod shell;
#[cfg(feature = "storage")]
mod storage;
mod templates;
#[cfg(all(test, feature = "functions", feature = "storage", feature = "vpn"))]
mod typescript;
#[cfg(feature = "vpn")]
mod vpn;

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;

use iono_client::{Error, ErrorContext, ErrorKind, Result};
use iono_portal::Sessions;
use serde::Serialize;
use tokio::net::TcpListener;

use crate::args::portal::Portal;
use crate::context::Context;
use crate::output::{Report, write_out};

/// Where the portal is, for `--json`.
#[derive(Serialize)]
struct Listening<'a> {
    url: &'a str,
    address: SocketAddr,
}

pub(crate) async fn run(context: &Context, args: &Portal) -> Result<Report> {
    // A page without a chain would be of no use.
    context.chain().await?;
    let (listener, address) = listen(args.port).await?;
    let link = move |key: &str| format!("http://{address}/#key={key}");
    let output = context.output.clone();
    let announce = move |key: &str| output.note(&format!("for another browser: {}", link(key)));
    let sessions = Arc::new(Sessions::new(announce));
    let first = link(&sessions.key());
    if context.output.json {
        context.output.document(&Listening { url: &first, address }, false)?;
    } else {
        write_out(first.as_bytes(), true)?;
    }
    if !args.no_open {
        browser_link::open(context, &first).await;
    }
    context.output.note("the link works once, on this machine only; Ctrl-C ends the portal, leases continue");
    let router = iono_portal::router(address, sessions, routes::api(context.global.clone()));
    let server = axum::serve(listener, router);
    tokio::select! {
        ended = server.into_future() => ended.or_fail(ErrorKind::Failed, "the portal has ended")?,
        _ = tokio::signal::ctrl_c() => {}
    }
    Ok(Report::streamed(0))
}

async fn listen(port: u16) -> Result<(TcpListener, SocketAddr)> {
    let wanted = SocketAddr::from((Ipv4Addr::LOCALHOST, port));
    let listener = TcpListener::bind(wanted).await.map_err(|error| {
        Error::new(ErrorKind::Setup, format!("cannot listen on {wanted}: {error}"))
            .hint("is another `iono portal` or `iono serve` running? --port takes another port")
    })?;
    let address = listener.local_addr().or_fail(ErrorKind::Failed, "cannot read the server's address")?;
    Ok((listener, address))
}
