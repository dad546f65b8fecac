//! Finds the market that a daemon joins, and stores its address book where the configuration says.

use anyhow::{Context as _, Result, bail, ensure};
use iono_bindings::AddressBook;
use iono_chain::ChainConfig;
use iono_reader::chain::Chain;

use crate::report::print_done;

/// The market's address book. `named` is the value of `--address-book`.
pub(crate) async fn find(config: &ChainConfig, named: Option<&str>) -> Result<AddressBook> {
    let file = &config.address_book;
    let stored = file.exists().then(|| config.address_book()).transpose()?;
    let Some(named) = named else {
        return stored.context(
            "say which market with --address-book: the address that deployed it, or the URL or file of its address book",
        );
    };
    let book = match iono_launch::find_book(&config.rpc, named).await? {
        Some(book) => book,
        None => AddressBook::load(named)?,
    };
    if let Some(stored) = stored {
        // A stored address book is never replaced, since other daemons of this machine may use the file.
        let is_same = stored.chain_id == book.chain_id && stored.escrow == book.escrow;
        ensure!(
            is_same,
            "{} is the address book of another market; remove it, or choose another folder with --config",
            file.display()
        );
        return Ok(stored);
    }

    let mut chain = Chain::connect(&config.rpc, book).await?;
    if let Err(error) = chain.require_contracts().await {
        bail!("{error}; is the RPC that of the market's chain?");
    }
    chain.verify_start_block().await;
    iono_launch::write_book(file, &chain.book)?;
    print_done(&format!("wrote {}", file.display()));
    Ok(chain.book)
}
