//! `iono portal`: starts the page's server, and prints where it listens.

mod browser_link;
mod machine;

use std::net::SocketAddr;

use iono_client::Result;
use iono_operations::LocalAccess;
use iono_portal_api::page::PageServer;
use serde::Serialize;

use self::machine::ThisMachine;
use crate::args::portal::{Limit, Portal};
use crate::context::Context;
use crate::output::Report;
use crate::serve::{operations, print_location, serve_until_signal};

#[derive(Serialize)]
struct PortalLocation<'a> {
    url: &'a str,
    address: SocketAddr,
}

pub(crate) async fn serve_page(context: &Context, args: &Portal) -> Result<Report> {
    // A page without a chain would be of no use.
    context.chain().await?;
    // With `--limit`, the page can rent with the user's key. Without it, a browser wallet signs.
    let operations = match args.limit.clone() {
        Some(limit) => {
            let limit = Limit { limit, token: args.token.clone() };
            Some(operations(context, &limit, LocalAccess::Vaults).await?)
        }
        None => None,
    };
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
    let serving = server.serve(machine, operations.clone());
    if let Some(operations) = &operations {
        return serve_until_signal(context, operations, serving).await;
    }
    tokio::select! {
        ended = serving => ended?,
        _ = tokio::signal::ctrl_c() => {}
    }
    Ok(Report::streamed(0))
}
