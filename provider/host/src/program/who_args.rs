//! The options of `provider who` and `fizz who`.

use std::net::Ipv4Addr;

use clap::{ArgGroup, Args};
use iono_runtime::traffic::ConnectionQuery;
use iono_time::Timestamp;

use crate::utc;
use crate::values::Seconds;

/// What a complaint says of a connection.
#[derive(Debug, Args)]
#[command(group(ArgGroup::new("connection").args(["port", "to"]).required(true).multiple(true)))]
pub struct WhoArgs {
    /// Time of the connection: in UTC, or with an offset such as +0100.
    #[arg(long, value_name = "TIME", value_parser = utc::parse)]
    at: Timestamp,
    /// Source port of the connection at this machine.
    #[arg(long)]
    port: Option<u16>,
    /// The address that the connection went to.
    #[arg(long, value_name = "ADDRESS")]
    to: Option<Ipv4Addr>,
    /// How far from the given time to look. A connection that stays open is noted every five minutes.
    #[arg(long, value_name = "DURATION", default_value = "5m")]
    within: Seconds,
}

impl WhoArgs {
    /// What to search the record for.
    #[must_use]
    pub fn query(&self) -> ConnectionQuery {
        let within = self.within.whole();
        ConnectionQuery { at: self.at, within, source_port: self.port, destination: self.to }
    }
}
