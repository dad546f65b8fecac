//! A database is a function whose requests are its writes (SS-4).
//!
//! The contract gives each request a *nonce*: a hash over all requests so far, with their count in the low 48 bits.
//! [`Call::count_of`] extracts that count, which is also the request's own number.

use alloy::primitives::Address;
use iono_bindings::IFunctionBook;
use iono_client::chain::CallContext as _;
use iono_client::{Error, ErrorKind, Result};
use iono_function_protocol::definition::Code;
pub use iono_function_protocol::query::Query;
use iono_rounds::Call;
use serde::Serialize;

use crate::caller::Caller;
use crate::function::Function;
use crate::result::CallResult;

/// An entry of a database's log.
#[derive(Debug, Clone, Serialize)]
pub struct Write {
    /// The write's place in the log, counted from 1.
    pub number: u64,
    /// The time of its block, in unix seconds.
    pub time: u64,
    /// The account or contract that sent the write.
    pub caller: Address,
    /// The write's SQL statements.
    pub sql: String,
}

impl Function {
    /// Fails unless the function is a database. Returns the confirmations that its writes need.
    pub async fn require_database(&self) -> Result<u32> {
        let definition = self.version(self.info.latest).await?.definition;
        if definition.code == Code::Database {
            return Ok(definition.confirmations);
        }
        Err(Error::new(ErrorKind::Usage, format!("{} is no database", self.name()))
            .hint("call it with `iono fn call`"))
    }

    /// All writes, oldest first, also those that failed.
    pub async fn writes(&self) -> Result<Vec<Write>> {
        let no_topic_filter = None;
        let events = self.events::<IFunctionBook::Requested>(no_topic_filter, self.info.createdIn).await?;
        let write = |event: IFunctionBook::Requested| Write {
            number: Call::count_of(event.details.nonce),
            time: event.details.time,
            caller: event.details.caller,
            sql: String::from_utf8_lossy(&event.input).into_owned(),
        };
        Ok(events.into_iter().map(|logged| write(logged.event)).collect())
    }
}

impl Caller {
    /// Reads the database after all confirmed writes. The chain names their number, so no node can hide one.
    pub async fn query(&self, query: &Query) -> Result<CallResult> {
        let function = self.function();
        let confirmations = function.require_database().await?;
        let newest_block = function.client().chain().block_number().await?;
        let confirmed_block = (newest_block + 1).saturating_sub(confirmations.into());
        let read = function.functions.book.functionOf(function.id).block(confirmed_block.into());
        // The contract's field `log` is the nonce of the last request.
        let last_nonce = read.call().await.or_call("cannot read the database's log")?.log;
        let confirmed_writes = Call::count_of(last_nonce);
        self.call(query.input(confirmed_writes).into()).await
    }
}
