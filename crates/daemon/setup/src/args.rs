//! The options that every `setup` command has.

use std::path::PathBuf;

use alloy::primitives::Address;
use url::Url;

/// Which market a daemon joins, who owns it, and where others reach it.
#[derive(Debug, Clone, clap::Args)]
pub struct SetupArgs {
    /// RPC of the chain; may be repeated. Without it, that of the configuration: at first http://127.0.0.1:8545.
    #[arg(long, value_name = "URL")]
    pub rpc: Vec<Url>,
    /// The market: the address that deployed it, or the URL or file of its address book. Only the first run needs it.
    #[arg(long, value_name = "ADDRESS|URL|FILE")]
    pub address_book: Option<String>,
    /// The owner's account, and how it signs.
    #[command(flatten)]
    pub owner: OwnerArgs,
    /// Name or IP address at which others reach this machine; its public address when left out.
    #[arg(long, value_parser = crate::network::parse_host)]
    pub host: Option<url::Host>,
}

/// How the owner signs.
#[derive(Debug, Clone, clap::Args)]
pub struct OwnerArgs {
    /// Keystore of the owner's key, which pays and registers. It is read, and never copied.
    #[arg(long, env = "IONO_OWNER_KEY", value_name = "FILE")]
    pub owner_key: Option<PathBuf>,
    /// File with the passphrase of the owner's key; by default the systemd credential `owner-passphrase`.
    #[arg(long, env = "IONO_OWNER_PASSPHRASE_FILE", value_name = "FILE")]
    pub owner_passphrase_file: Option<PathBuf>,
    /// An owner who signs elsewhere, such as a Safe: its transactions are written to a file instead of being sent.
    #[arg(long, value_name = "ADDRESS", value_parser = iono_primitives::parse_address)]
    pub unsigned_for: Option<Address>,
    /// File to which the unsigned transactions are written.
    #[arg(long, value_name = "FILE", default_value = "unsigned.json", requires = "unsigned_for")]
    pub unsigned_file: PathBuf,
}
