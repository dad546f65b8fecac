//! Remembers that a launch has begun with a plan. The chain does not show that, and a run without the plan would finish
//! the market with defaults that nobody can change, such as no first balances and other delays.

use std::path::{Path, PathBuf};

use iono_bindings::AddressBook;
use iono_error::{Error, ErrorKind, Result};

use crate::book_file::write_book;

/// A file with the future address book. It exists from the first transaction of a plan until the last one.
pub(crate) struct UnfinishedLaunch {
    file: PathBuf,
}

impl UnfinishedLaunch {
    pub(crate) fn beside(address_book: &Path) -> Self {
        Self { file: address_book.with_extension("unfinished.json") }
    }

    pub(crate) fn record(&self, market: &AddressBook) -> Result<()> {
        write_book(&self.file, market)
    }

    /// A file that stays does no harm, since it is not read for a market that is launched.
    pub(crate) fn remove(&self) {
        let _ = std::fs::remove_file(&self.file);
    }

    pub(crate) fn refuse_run_without_plan(&self, market: &AddressBook) -> Result<()> {
        if AddressBook::load(&self.file).is_ok_and(|begun| begun.is_same_market(market)) {
            let message =
                "this launch has begun with a plan, and would end with defaults that cannot be changed";
            return Err(Error::new(ErrorKind::Usage, message)
                .hint("nothing was sent; repeat the command with its --plan FILE"));
        }
        Ok(())
    }
}
