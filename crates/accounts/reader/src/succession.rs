//! Reads which market succeeds this one. `docs/guides/next-market.md` is the manual.

pub use iono_chain::succession::{READ_INTERVAL, Succession, SuccessionStatus, spon_of_market};
use iono_error::{Error, ErrorKind, Result};

use crate::chain::{CallContext as _, Chain};

impl Chain {
    /// The successor that this market's governance has named, if any.
    pub async fn succession(&self) -> Result<Option<Succession>> {
        Succession::read(&self.rpc, &self.book).await.or_call("cannot read the market's successor")
    }

    /// The successor, if it is verified and has the authority over SPON; otherwise an error, since nothing can move to
    /// the next market before that.
    pub async fn open_succession(&self) -> Result<Succession> {
        match self.succession().await? {
            Some(succession) if succession.status == SuccessionStatus::Open => Ok(succession),
            Some(succession) => {
                Err(Error::new(ErrorKind::Refused, format!("nothing can move: {succession}")))
            }
            None => Err(Error::new(ErrorKind::NotFound, "this market has no successor")
                .hint("if you have moved already, this is the next market")),
        }
    }
}
