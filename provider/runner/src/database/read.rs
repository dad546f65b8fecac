//! Answers a read on a connection that is at its position.

use std::time::Instant;

use iono_runner_api::{Call, CallResponse, Failure};
use iono_time::Timestamp;
use rusqlite::Connection;
use rusqlite::types::Value;

use super::query::Request;
use super::sandbox::{Sandbox, Stop};
use super::{proofs, rows};
use crate::outcome::Limits;

pub(super) fn run(
    connection: &Connection,
    call: &Call,
    request: &Request,
    limits: Limits,
) -> anyhow::Result<CallResponse> {
    match request {
        Request::Sql(sql, params) => {
            let deadline = Some(Instant::now() + limits.time);
            let call_time = Timestamp::from_secs(call.time);
            let sandbox = Sandbox::guarding(connection, limits, deadline, call_time, &call.id)?;
            let rows = select(&sandbox, sql, params, call.max_output);
            sandbox.finish(rows)
        }
        Request::Audit(seed) => {
            let sandbox = Sandbox::counting(connection, limits)?;
            sandbox.finish(proofs::audit(connection, seed).map_err(Stop::from))
        }
        Request::Digest => {
            let sandbox = Sandbox::counting(connection, limits)?;
            sandbox.finish(proofs::digest(connection).map_err(Stop::from))
        }
    }
}

fn select(sandbox: &Sandbox<'_>, sql: &str, params: &[Value], max_output: usize) -> Result<Vec<u8>, Stop> {
    let no_query = || Stop::error("a read must be one SELECT; send changes as a write");
    let mut batch = sandbox.batch(sql)?;
    let mut statement = sandbox.next(&mut batch)?.ok_or_else(no_query)?;
    if !statement.readonly() || !sandbox.returns_rows(&statement) || sandbox.next(&mut batch)?.is_some() {
        return Err(no_query());
    }
    let fields =
        rows::fields(&mut statement, params, max_output)?.ok_or(Stop::Failed(Failure::OutputTooLong))?;
    Ok(format!("{{{fields}}}").into())
}
