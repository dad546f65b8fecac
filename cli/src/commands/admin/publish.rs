//! `iono admin publish`: writes the file with which users join the market.

use std::path::Path;

use iono_client::chain::load_book;
use iono_client::{Error, ErrorKind, Result};
use iono_launch::NetworkFile;
use serde::Serialize;

use crate::args::admin::Publish;
use crate::context::Context;
use crate::output::Report;

#[derive(Serialize)]
struct Published<'a> {
    file: &'a Path,
    dry_run: bool,
    network: &'a NetworkFile,
}

pub(super) async fn run(context: &Context, args: &Publish) -> Result<Report> {
    let Some(book_file) = context.address_book() else {
        return Err(Error::new(ErrorKind::Usage, "say which market with --address-book FILE"));
    };
    let mut network =
        NetworkFile::new(args.endpoints.clone(), args.starter_image.clone(), load_book(book_file)?)?;
    // What would fail for users fails here first, at the endpoints that they get.
    network.address_book = iono_launch::inspect(&network.rpc, &network.address_book).await?.book;
    if network.address_book.paymaster.is_none() {
        context.output.note("the address book names no paymaster, so users need ether for gas");
    }
    let dry_run = context.global.dry_run;
    let text = if dry_run {
        "dry run: nothing was written".to_owned()
    } else {
        iono_launch::write_network(&args.out, &network)?;
        format!("wrote {}: serve it over HTTPS, and users join with `iono init URL`", args.out.display())
    };
    Ok(Report::new(&Published { file: &args.out, dry_run, network: &network }, text))
}
