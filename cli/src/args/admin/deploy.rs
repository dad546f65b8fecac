//! Arguments for deploying the contracts and publishing their sources.

use std::path::PathBuf;

use clap::Args;
use url::Url;

/// Deploy all contracts to a chain and write its address book
///
/// Checks the chain, shows the cost, and sends what is missing, so it can be run again at any point. Addresses depend on
/// the deployer alone. It needs Foundry's `forge`. With --dry-run it shows every value that the market would get.
///
/// `iono admin plan` prints a plan, and docs/reference/plan.md has all keys. Without a plan, parameters come from the
/// environment, under the same names in capitals.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  iono admin deploy --rpc http://127.0.0.1:8545 --out addresses.json --dev
  iono admin deploy --rpc https://rpc.example.org --plan network.toml --out addresses.json --dry-run")]
pub(crate) struct Deploy {
    /// The network: roles, first balances, tokens, the sale of licenses, delays
    #[arg(long, value_name = "FILE")]
    pub(crate) plan: Option<PathBuf>,
    /// Where the address book is written; the global --address-book if left out
    #[arg(long, value_name = "FILE")]
    pub(crate) out: Option<PathBuf>,
    /// A devnet: a test dollar with a faucet, and SPON for the deployer
    #[arg(long)]
    pub(crate) dev: bool,
    /// Compile the contracts of this checkout [default: the built-in ones, or those of a changed checkout around here]
    #[arg(long, value_name = "DIR")]
    pub(crate) repository: Option<PathBuf>,
    /// Hex key file of the deployer, instead of one in the keystore
    #[arg(long, value_name = "FILE")]
    pub(crate) private_key_file: Option<PathBuf>,
}

/// Write the file with which users join: endpoints, address book and paymaster
///
/// Checks the market through these endpoints, as `iono init` will. The file is public, so they must contain no key.
/// Run it again when the endpoints or the paymaster have changed.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  iono admin publish https://rpc.example.org --out network.json
  iono admin publish https://rpc.example.org https://spare.example.org --address-book addresses.json --out network.json")]
pub(crate) struct Publish {
    /// RPC endpoints for users, in the order in which they are tried
    #[arg(value_name = "URL", required = true)]
    pub(crate) endpoints: Vec<Url>,
    /// Where the network file is written
    #[arg(long, value_name = "FILE")]
    pub(crate) out: PathBuf,
    /// Image of a user's first manifest, a web server on port 8080 [default: nginxinc/nginx-unprivileged:alpine]
    #[arg(long, value_name = "IMAGE")]
    pub(crate) starter_image: Option<String>,
}

/// Write the contracts' sources as standard JSON for Sourcify and Etherscan
///
/// Compares the code on the chain with the contracts that are built into iono. `contracts.json` lists each contract with its address,
/// compiler and the arguments of its constructor.
#[derive(Debug, Args)]
#[command(
    after_help = "Examples:\n  iono admin verify --out sources\n  iono admin verify escrow --out sources"
)]
pub(crate) struct Verify {
    /// Contracts as the address book names them; all if left out
    #[arg(value_name = "NAME")]
    pub(crate) names: Vec<String>,
    /// The folder for the files
    #[arg(long, value_name = "DIR")]
    pub(crate) out: PathBuf,
    /// Compile the contracts of this checkout [default: the built-in ones, or those of a changed checkout around here]
    #[arg(long, value_name = "DIR")]
    pub(crate) repository: Option<PathBuf>,
}
