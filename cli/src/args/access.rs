//! Arguments for working in a lease: SSH, forwarded ports and usage.

use clap::{Args, Subcommand};

/// Join leases of different providers in a private network
#[derive(Debug, Subcommand)]
pub(crate) enum Network {
    /// Join leases, in place of the networks that they are in; the first gets 100.96.0.1, the second 100.96.1.1
    #[command(after_help = "Examples:\n  iono network join 12 13 14")]
    Join {
        /// The leases to join, by number or name
        #[arg(required = true, num_args = 2..)]
        leases: Vec<String>,
    },
    /// A lease's addresses, and the peers that do not answer
    #[command(after_help = "Examples:\n  iono network show 12")]
    Show {
        /// The lease, by number or name
        lease: String,
    },
    /// Take a lease out of its network
    #[command(after_help = "Examples:\n  iono network leave 12")]
    Leave {
        /// The lease, by number or name
        lease: String,
    },
}

/// Log in with OpenSSH; the lease needs neither a public port nor sshd
///
/// After --config, ssh, scp, rsync and editors know the host `iono-LEASE`.
#[cfg(feature = "ssh")]
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  iono ssh 12
  iono ssh 12 --user root -- apt-get install -y rsync
  iono ssh 12 -- -N -L 8888:localhost:8888
  iono ssh 12 --config && rsync -a data/ iono-12:/data/")]
pub(crate) struct Ssh {
    /// The lease, by number or name
    pub(crate) lease: String,
    #[command(flatten)]
    pub(crate) place: Place,
    /// Run commands as this user, by name or id; the image's user if left out
    #[arg(long)]
    pub(crate) user: Option<String>,
    /// Write an entry for the lease, and include it in ~/.ssh/config
    #[arg(long, conflicts_with = "arguments")]
    pub(crate) config: bool,
    /// Serve SSH on standard input and output; the entry's ProxyCommand does this
    #[arg(long, conflicts_with_all = ["config", "user", "arguments"])]
    pub(crate) stdio: bool,
    /// Options of ssh, and a command
    #[arg(last = true, value_name = "ARGS")]
    pub(crate) arguments: Vec<String>,
}

/// The options that choose one replica of a lease.
#[derive(Debug, Args)]
pub(crate) struct Place {
    /// The service; may be left out when there is one
    #[arg(long)]
    pub(crate) service: Option<String>,
    /// Which replica, from 0; the first that serves if left out
    #[arg(long, value_name = "N")]
    pub(crate) replica: Option<u32>,
}

/// Reach TCP ports of a service at localhost; they need not be exposed
///
/// It runs until you interrupt it or the lease ends.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  iono port-forward 12 8888
  iono port-forward 12 --service db 15432:5432
  iono port-forward 12 :8888 --json")]
pub(crate) struct PortForward {
    /// The lease, by number or name
    pub(crate) lease: String,
    /// PORT, LOCAL:PORT, or :PORT for any free local port
    #[arg(required = true, value_name = "PORT", value_parser = ports)]
    pub(crate) ports: Vec<(u16, u16)>,
    #[command(flatten)]
    pub(crate) place: Place,
}

/// Parses a port mapping into the local port, 0 for any, and the remote one.
pub(super) fn ports(text: &str) -> Result<(u16, u16), String> {
    let (local, remote) = text.split_once(':').unwrap_or((text, text));
    match (if local.is_empty() { Ok(0) } else { local.parse() }, remote.parse()) {
        (Ok(local), Ok(remote @ 1..)) => Ok((local, remote)),
        _ => Err("write PORT or LOCAL:PORT, with numbers from 1 to 65535".into()),
    }
}

/// Who has used a lease or has tried to, and when
#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  iono accesses 12\n  iono accesses 12 --json")]
pub(crate) struct Accesses {
    /// The lease, by number or name
    pub(crate) lease: String,
}

/// CPU, memory, disk, network and GPU in use: live on a terminal, else once
#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  iono stats 12\n  iono stats 12 --json --follow")]
pub(crate) struct Stats {
    /// The lease, by number or name
    pub(crate) lease: String,
    /// Go on measuring, also without a terminal
    #[arg(long, short)]
    pub(crate) follow: bool,
    /// Measure once, also on a terminal
    #[arg(long, conflicts_with = "follow")]
    pub(crate) once: bool,
}

#[cfg(test)]
mod tests {
    #[test]
    fn ports_are_written_as_for_kubectl() {
        let read = ["80", "8080:80", ":80", "0", "80:", "a", "1:2:3"].map(|text| super::ports(text).ok());
        assert_eq!(read, [Some((80, 80)), Some((8_080, 80)), Some((0, 80)), None, None, None, None]);
    }
}
