//! `iono portal` and `iono serve`: start a server of `iono-portal-api`, and print where it listens.

mod browser_link;
mod machine;

use std::net::SocketAddr;
use std::path::Path;

use iono_client::Result;
use iono_portal_api::page::PageServer;
use iono_portal_api::rest::{RestServer, RestSettings};
use serde::Serialize;

use self::machine::ThisMachine;
use crate::args::portal::{Portal, Serve};
use crate::commands::wait_for_signal;
use crate::context::Context;
use crate::output::{Output, Report, write_out};

#[derive(Serialize)]
struct PortalLocation<'a> {
    url: &'a str,
    address: SocketAddr,
}

#[derive(Serialize)]
struct RestLocation<'a> {
    url: &'a str,
    token_file: &'a Path,
}

pub(crate) async fn serve_page(context: &Context, args: &Portal) -> Result<Report> {
    // A page without a chain would be of no use.
    context.chain().await?;
    let output = context.output.clone();
    let show_link = move |link: &str| output.note(&format!("for another browser: {link}"));
    let server = PageServer::bind(args.port, show_link).await?;
    let link = server.link();
    print_location(&context.output, &link, &PortalLocation { url: &link, address: server.address() })?;
    if !args.no_open {
        browser_link::open(context, &link).await;
    }
    context.output.note("the link works once, on this machine only; Ctrl-C ends the portal, leases continue");
    let machine = Box::new(ThisMachine { global: context.global.clone() });
    tokio::select! {
        ended = server.serve(machine) => ended?,
        _ = tokio::signal::ctrl_c() => {}
    }
    Ok(Report::streamed(0))
}

pub(crate) async fn serve_rest(context: &Context, args: &Serve) -> Result<Report> {
    let client = context.client_with(drop).await?;
    // A key that cannot sign is reported now, and not at the first request.
    context.signer().await?;
    let settings = RestSettings {
        port: args.port,
        payment_token: args.token.as_deref(),
        limit: &args.limit,
        folder: context.home.root().join("serve"),
        jobs: context.home.jobs(),
    };
    let server = RestServer::bind(client, settings).await?;
    let url = server.url();
    let token_file = server.token_file();
    print_location(&context.output, &url, &RestLocation { url: &url, token_file })?;
    context.output.note(&format!("requests need the bearer token in {}", token_file.display()));
    let stop = async {
        wait_for_signal().await;
        context.output.note("closing the leases of running jobs; other leases continue");
    };
    server.serve(stop).await?;
    Ok(Report::streamed(0))
}

fn print_location(output: &Output, url: &str, document: &impl Serialize) -> Result<()> {
    if output.json { output.document(document, false) } else { write_out(url.as_bytes(), true) }
}
