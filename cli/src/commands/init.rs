//! `iono init`: writes the configuration, after checking that the chain and its contracts exist.
//!
//! A market is named by its address book, a JSON file with the addresses of its contracts. This file has the form with
//! `--rpc` and `--address-book`; the module `network` has the form with a network's published file.

mod network;
mod trust;

use std::path::{Path, PathBuf};

use iono_client::chain::{Chain, load_book};
use iono_client::token::Tokens;
use iono_client::{Error, ErrorContext, ErrorKind, Result};
use serde::Serialize;
use url::Url;

use crate::args::setup::Init;
use crate::context::Context;
use crate::home::Config;
use crate::output::{Report, format_pairs};

#[derive(Serialize)]
struct Configured<'a> {
    config: &'a Path,
    address_book: &'a Path,
    chain_id: u64,
    rpc: &'a Url,
    tokens: &'a [&'a str],
}

pub(crate) async fn run(context: &Context, args: &Init) -> Result<Report> {
    match &args.network {
        Some(name) => network::run(context, args, name).await,
        None => with_address_book(context, args).await,
    }
}

/// `iono init` without a network's file: the user names the market by `--rpc` and `--address-book`.
async fn with_address_book(context: &Context, args: &Init) -> Result<Report> {
    let rpc = context.rpc();
    let Some(book_source) = context.address_book().filter(|_| !rpc.is_empty()) else {
        return Err(Error::new(ErrorKind::Usage, "a network is needed, or --rpc and --address-book")
            .hint("a network's operator publishes its URL; `iono devnet` starts one on this machine, and needs none"));
    };

    // `--address-book` is a deployer's address or a URL, from which the book is fetched, or else a file.
    let fetched_book = iono_launch::find_book(rpc, &book_source.to_string_lossy()).await?;
    // A copy of the book is written to `--out`, or into the home if it was fetched. The user's own file needs none.
    let copy_file = match (&args.out, &fetched_book) {
        (Some(out), _) => Some(out.clone()),
        (None, Some(book)) => Some(context.home.address_book(book)),
        (None, None) => None,
    };
    let book = match fetched_book {
        Some(book) => book,
        None => load_book(book_source)?,
    };
    let mut chain = Chain::connect(rpc, book).await?;
    chain.require_contracts().await?;
    let book_file = std::path::absolute(copy_file.as_deref().unwrap_or(book_source));
    let book_file = book_file.or_fail(ErrorKind::Setup, "cannot find the address book")?;

    // The default escrow account stays only if the market does. Telling that needs the former address book, so it comes
    // before the book is written.
    let wallet = args.wallet.or_else(|| context.configured_wallet(&chain.book));
    // Reads of logs begin at the book's start block, so a wrong one is corrected from the chain.
    let is_start_block_corrected = chain.verify_start_block().await;
    let tokens = Tokens::load(&chain).await?;
    if let Some(token) = &args.token {
        tokens.find(token)?;
    }

    // All is checked: write the address book and the configuration.
    if context.global.dry_run {
        context.output.note("dry run: nothing was written");
    } else {
        if copy_file.is_some() {
            iono_launch::write_book(&book_file, &chain.book)?;
            context.output.note(&format!("wrote {}", book_file.display()));
        } else if is_start_block_corrected {
            context.keep_start_block(&book_file, chain.book.start_block);
        }
        let token = args.token.clone().or_else(|| context.config.token.clone());
        save_config(context, &book_file, wallet, token)?;
        if context.key().is_err() {
            context.output.note("next: `iono key new` makes a key");
        }
    }

    let path = context.home.config_file();
    let symbols: Vec<&str> =
        tokens.0.iter().filter(|token| token.enabled).map(|token| token.symbol.as_str()).collect();
    let result = Configured {
        config: &path,
        address_book: &book_file,
        chain_id: chain.book.chain_id,
        rpc: &chain.url,
        tokens: &symbols,
    };
    let text = format_pairs(&[
        ("chain", chain.book.chain_id.to_string()),
        ("rpc", chain.url.to_string()),
        ("tokens", symbols.join(", ")),
        ("config", path.display().to_string()),
    ]);
    Ok(Report::new(&result, text))
}

/// Writes the configuration with the context's RPCs, and returns its file. `wallet` and `token` are the default escrow
/// account and payment token.
fn save_config(
    context: &Context,
    book: &Path,
    wallet: Option<u64>,
    token: Option<String>,
) -> Result<PathBuf> {
    let config = Config {
        rpc: context.rpc().to_vec(),
        address_book: Some(book.to_owned()),
        keystore: context.config.keystore.clone(),
        wallet,
        token,
    };
    context.home.save(&config)?;
    let path = context.home.config_file();
    context.output.note(&format!("wrote {}", path.display()));
    if let Some(former) = context.config.wallet.filter(|_| wallet.is_none()) {
        context.output.note(&format!(
            "escrow account {former} is no longer the default: it was set for another market"
        ));
    }
    Ok(path)
}
