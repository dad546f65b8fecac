//! The runner's own table in a database: position and answer of the latest writes.
//!
//! A write's *position* is its number, a hash over all writes so far, and its block. The answer is kept so that a write
//! which is sent again gets the same answer, and is not applied twice.

use iono_runner_api::{CallResponse, Position};
use rusqlite::config::DbConfig;
use rusqlite::{Connection, OptionalExtension, params};

/// The prefix of the runner's own tables. Callers cannot touch tables whose name starts with this.
pub(super) const OWN_PREFIX: &str = "_iono_";
const KEPT_WRITES: i64 = 4_096;

pub(super) fn create(connection: &Connection) -> rusqlite::Result<()> {
    connection.execute_batch(
        "CREATE TABLE IF NOT EXISTS _iono_writes(count INTEGER PRIMARY KEY, hash BLOB, block INTEGER, answer BLOB)",
    )
}

pub(super) fn position(connection: &Connection) -> rusqlite::Result<Position> {
    let sql = "SELECT count, hash, block FROM _iono_writes ORDER BY count DESC LIMIT 1";
    let last = connection.query_row(sql, [], |row| {
        let count: i64 = row.get(0)?;
        let block: i64 = row.get(2)?;
        Ok(Position { count: count.cast_unsigned(), hash: row.get(1)?, block: block.cast_unsigned() })
    });
    Ok(last.optional()?.unwrap_or_default())
}

/// The answer of the write with this count and hash, if it is among the latest.
pub(super) fn answer(connection: &Connection, write: &Position) -> anyhow::Result<Option<CallResponse>> {
    let sql = "SELECT answer FROM _iono_writes WHERE count = ? AND hash = ?";
    let stored: Option<Vec<u8>> = connection
        .query_row(sql, params![write.count.cast_signed(), write.hash], |row| row.get(0))
        .optional()?;
    Ok(stored.map(|bytes| postcard::from_bytes(&bytes)).transpose()?)
}

/// Records a write in the open transaction, and commits it.
pub(super) fn commit(connection: &Connection, write: &Position, answer: &CallResponse) -> anyhow::Result<()> {
    // A caller's table may have a foreign key to this one, and must not stop the removal of old rows.
    connection.set_db_config(DbConfig::SQLITE_DBCONFIG_ENABLE_FKEY, false)?;
    let count = write.count.cast_signed();
    connection.execute("DELETE FROM _iono_writes WHERE count <= ?", [count - KEPT_WRITES])?;
    connection.execute(
        "INSERT INTO _iono_writes VALUES (?, ?, ?, ?)",
        params![count, write.hash, write.block.cast_signed(), postcard::to_vec(answer)?],
    )?;
    Ok(connection.execute_batch("COMMIT")?)
}
