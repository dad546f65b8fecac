//! Replaces the ports that the manual names by free ones, so that any number of pages can run at once.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use anyhow::Result;
use regex::{Captures, Regex};

use crate::free_port;

/// The port at which the manual expects a local chain.
pub(super) const CHAIN_PORT: u16 = 8545;
/// The port at which the guide to S3 keys serves other machines.
const S3_TLS_PORT: u16 = 7431;

/// A command that listens at a usual port unless an option names another.
struct Server {
    command: &'static str,
    usual_port: u16,
    /// The option's name, and what stands before the port in its value.
    option: (&'static str, &'static str),
}

const SERVERS: [Server; 5] = [
    Server { command: "iono storage serve", usual_port: 7430, option: ("--port", "") },
    Server { command: "iono portal", usual_port: 7460, option: ("--port", "") },
    Server { command: "iono serve", usual_port: 7461, option: ("--port", "") },
    Server { command: "iono fn serve", usual_port: 8090, option: ("--port", "") },
    Server { command: "iono vpn socks", usual_port: 1080, option: ("--listen", "127.0.0.1:") },
];

static LOCAL_ADDRESS: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r"(127\.0\.0\.1|localhost):([0-9]+)").expect("the pattern is valid"));

/// The real port for each port of the page.
pub(super) struct Ports(BTreeMap<u16, u16>);

impl Ports {
    pub(super) fn new() -> Result<Self> {
        let mut ports = Self(BTreeMap::new());
        let of_servers = SERVERS.iter().map(|server| server.usual_port);
        for page_port in of_servers.chain([CHAIN_PORT, S3_TLS_PORT]) {
            ports.set(page_port, free_port()?);
        }
        Ok(ports)
    }

    pub(super) fn set(&mut self, page_port: u16, real_port: u16) {
        self.0.insert(page_port, real_port);
    }

    pub(super) fn real(&self, page_port: u16) -> u16 {
        self.0.get(&page_port).copied().unwrap_or(page_port)
    }

    /// The commands with the real ports in their addresses, and with an option that gives each server its real port.
    pub(super) fn apply(&self, commands: &str) -> String {
        let moved = LOCAL_ADDRESS.replace_all(commands, |address: &Captures<'_>| match address[2].parse() {
            Ok(page_port) => format!("{}:{}", &address[1], self.real(page_port)),
            Err(_) => address[0].to_owned(),
        });
        moved.split_inclusive('\n').map(|line| self.add_option(line)).collect()
    }

    fn add_option(&self, line: &str) -> String {
        for Server { command, usual_port, option: (name, host) } in SERVERS {
            // The space keeps `iono serve` from matching a longer word.
            let command = format!("{command} ");
            if line.contains(&command) && !line.contains(name) {
                return line.replace(&command, &format!("{command}{name} {host}{} ", self.real(usual_port)));
            }
        }
        line.to_owned()
    }
}

#[cfg(test)]
mod tests;
