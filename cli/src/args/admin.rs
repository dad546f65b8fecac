//! Arguments for the governance of a deployment.

use std::path::PathBuf;

use alloy::primitives::Address;
use clap::{Args, Subcommand};
use iono_client::governance::ROLES;
use iono_primitives::parse_address;

use super::committees::{AdminCommittee, AdminCouncil};
use super::gov::Guardian;
use super::rewards::{Attest, Emission, Punish, Rules, percent};
use super::slark::AdminSlark;
use super::swap::AdminReserve;

/// Deploy the contracts and govern them
#[derive(Debug, Subcommand)]
pub(crate) enum Admin {
    /// Print a plan for a market, to edit and to deploy
    ///
    /// Its `chain_id` is that of the RPC, or Sepolia's if there is none. Base and Base Sepolia get plans with their USDC,
    /// and any other chain that of a testnet. docs/reference/plan.md has all keys.
    #[command(after_help = "Example:\n  iono admin plan --rpc https://rpc.example.org > network.toml")]
    Plan,
    Deploy(Deploy),
    /// What the market lacks, and who holds which role
    ///
    /// Exits with 3 if something cannot work.
    #[command(after_help = "Examples:\n  iono admin check\n  iono admin check --json")]
    Check,
    Verify(Verify),
    /// Create SPON, within the mint limit (minter, or a vote)
    #[command(after_help = "\
Examples:
  iono admin mint 5000 --to 0x70997970C51812dc3A010C7d01b50e0d17dc79C8
  iono admin mint 0.5 --to 0x70997970C51812dc3A010C7d01b50e0d17dc79C8 --dry-run")]
    Mint {
        /// Whole SPON
        amount: String,
        /// Who gets them
        #[arg(long, value_name = "ADDRESS", value_parser = parse_address)]
        to: Address,
    },
    /// Payment tokens: enable, disable, price, list
    #[command(subcommand)]
    Token(Token),
    #[command(subcommand)]
    Feed(Feed),
    /// Switch auto-approval of providers on or off
    #[command(after_help = "Examples:\n  iono admin auto-approval on\n  iono admin auto-approval off")]
    AutoApproval {
        /// on or off; shows the present state if left out
        #[arg(value_parser = ["on", "off"])]
        state: Option<String>,
    },
    /// Matching weights: versions never change, new ones are added
    #[command(subcommand)]
    Policy(Policy),
    /// The market's terms for new orders: fees, bid window, bracket, penalty
    #[command(subcommand)]
    Terms(Terms),
    /// Stake that each trust tier asks for
    ///
    /// Without arguments the present stakes.
    #[command(after_help = "Examples:\n  iono admin tier-stake\n  iono admin tier-stake 3 30000")]
    TierStake {
        /// The tier, 1 (best) to 7
        #[arg(value_parser = clap::value_parser!(u8).range(1..=7), requires = "amount")]
        tier: Option<u8>,
        /// Whole SPON
        amount: Option<String>,
    },
    /// A provider's trust tier, audits and misconduct
    #[command(subcommand)]
    Provider(Provider),
    /// The foundation's account, and what it delegates to newcomers
    #[command(subcommand)]
    Foundation(Foundation),
    /// Who may pause, refund and punish for faults that it proves
    #[command(subcommand)]
    Judge(Judge),
    #[command(subcommand)]
    Slark(AdminSlark),
    #[command(subcommand)]
    Rules(Rules),
    #[command(subcommand)]
    Emission(Emission),
    #[command(subcommand)]
    Guardian(Guardian),
    /// SPON that all minters together can create in 30 days; a raise counts after 30 days
    #[command(after_help = "Examples:\n  iono admin mint-limit\n  iono admin mint-limit 2500000")]
    MintLimit {
        /// Whole SPON; shows the limit if left out
        amount: Option<String>,
    },
    /// Oldest version of the providers' software that earns rewards; a change counts after 14 eras
    #[command(after_help = "Examples:\n  iono admin min-version\n  iono admin min-version 3")]
    MinVersion {
        /// 0 for any; shows the minimum if left out
        #[arg(value_name = "VERSION")]
        minimum: Option<u32>,
    },
    /// Version of the rules by which Slark nodes check providers
    #[command(subcommand)]
    ChallengeRules(ChallengeRules),
    /// The split of call fees, for new versions of functions
    ///
    /// Seven percentages of a payment: the stablecoin's margin with its parts for the node and the reserve, and SPON's margin with
    /// its parts for the node, the burn and network support. Seven zeros end the split.
    #[command(after_help = "Examples:\n  iono admin split\n  iono admin split 10 5 5 40 20 10 10")]
    Split {
        /// Shows the split if left out
        #[arg(num_args = 7, value_name = "PERCENT", value_parser = percent)]
        parts: Vec<u16>,
    },
    /// All SPON, and the allocations that are locked
    #[command(after_help = "Examples:\n  iono admin supply\n  iono admin supply --release")]
    Supply {
        /// Pay their owners what is released (anyone)
        #[arg(long)]
        release: bool,
    },
    #[command(subcommand)]
    Reserve(AdminReserve),
    #[command(subcommand)]
    Committee(AdminCommittee),
    #[command(subcommand)]
    Council(AdminCouncil),
    /// Give a role to an account, or take it away
    #[command(
        after_help = "Examples:\n  iono admin role minter 0x70997970C51812dc3A010C7d01b50e0d17dc79C8\n  iono admin role administrator 0x70997970C51812dc3A010C7d01b50e0d17dc79C8 --revoke"
    )]
    Role {
        /// The role
        #[arg(value_parser = ROLES, ignore_case = true)]
        role: String,
        /// The account or contract
        #[arg(value_parser = parse_address)]
        account: Address,
        /// Take it away
        #[arg(long)]
        revoke: bool,
    },
    /// Give the votes of staked SPON all rights of the administrator
    #[command(after_help = "Examples:\n  iono admin hand-over\n  iono admin hand-over --renounce")]
    HandOver {
        /// Also give up your own roles; only a vote can return them. The guardian stays the same
        #[arg(long)]
        renounce: bool,
        /// Hand over although proposals have not ended; they can then be executed with these rights
        #[arg(long)]
        keep_proposals: bool,
    },
    /// Collect the market's fees and send them to the foundation (anyone)
    ///
    /// Fees wait on the ledgers of the providers whose leases were paid.
    #[command(
        after_help = "Examples:\n  iono admin collect-fees\n  iono admin collect-fees --token SPON --json"
    )]
    CollectFees {
        /// Symbol, number or address; the default token if left out
        #[arg(long)]
        token: Option<String>,
    },
}

/// Contracts that prove providers' faults; they act through the arbiter.
#[derive(Debug, Subcommand)]
pub(crate) enum Judge {
    /// Appoint a judge; it may act after the deployment's delay (governance)
    #[command(
        after_help = "Examples:\n  iono admin judge appoint 0x5FbDB2315678afecb367f032d93F642f64180aa3"
    )]
    Appoint {
        /// The contract or account
        #[arg(value_parser = parse_address)]
        judge: Address,
    },
    /// Take a judge's power away at once (governance)
    #[command(
        after_help = "Examples:\n  iono admin judge dismiss 0x5FbDB2315678afecb367f032d93F642f64180aa3"
    )]
    Dismiss {
        /// The contract or account
        #[arg(value_parser = parse_address)]
        judge: Address,
    },
    /// Stop a judge, and the release of what it has seized (guardian)
    #[command(after_help = "Examples:\n  iono admin judge freeze 0x5FbDB2315678afecb367f032d93F642f64180aa3")]
    Freeze {
        /// The contract or account
        #[arg(value_parser = parse_address)]
        judge: Address,
    },
    /// Let a frozen judge act again (governance, or the guardian for its own freeze)
    #[command(
        after_help = "Examples:\n  iono admin judge unfreeze 0x5FbDB2315678afecb367f032d93F642f64180aa3"
    )]
    Unfreeze {
        /// The contract or account
        #[arg(value_parser = parse_address)]
        judge: Address,
    },
    /// Part of a stake that all judges together can take in ten days, by default; a raise counts after that time
    #[command(after_help = "Examples:\n  iono admin judge limit\n  iono admin judge limit 15")]
    Limit {
        /// Shows the limit if left out
        #[arg(value_name = "PERCENT", value_parser = percent)]
        bp: Option<u16>,
    },
    /// Seized stake that was not released yet
    #[command(after_help = "Examples:\n  iono admin judge seizures\n  iono admin judge seizures --json")]
    Seizures,
    /// Let stakers claim seized stake back with `iono stake refund` (governance)
    #[command(after_help = "Examples:\n  iono admin judge give-back 12\n  iono admin judge give-back 12 340")]
    GiveBack {
        /// The seizure, or the first of several
        first: u64,
        /// The last
        last: Option<u64>,
    },
    /// Whether an account may judge, and from when on
    #[command(after_help = "Examples:\n  iono admin judge show 0x5FbDB2315678afecb367f032d93F642f64180aa3")]
    Show {
        /// The contract or account
        #[arg(value_parser = parse_address)]
        judge: Address,
    },
}

/// Delegations of the foundation. They stay until a provider's capacity is well used or the commitment ends.
#[derive(Debug, Subcommand)]
pub(crate) enum Foundation {
    /// Delegate to a provider; counts from the next era (foundation)
    #[command(after_help = "Examples:\n  iono admin foundation delegate 3 500")]
    Delegate {
        /// The provider
        provider: u32,
        /// Whole SPON
        amount: String,
    },
    /// Start to take a delegation back; withdrawable after the unbonding time (foundation)
    ///
    /// Refused while the provider has leased less of its capacity than the threshold and the promise to it holds.
    #[command(
        after_help = "Examples:\n  iono admin foundation reclaim 3 all\n  iono admin foundation reclaim 3 250"
    )]
    Reclaim {
        /// The provider
        provider: u32,
        /// Whole SPON, or `all`
        amount: String,
    },
    /// Pay the foundation what has unbonded; all finished requests if none is named (anyone)
    #[command(after_help = "Examples:\n  iono admin foundation withdraw\n  iono admin foundation withdraw 9")]
    Withdraw {
        /// The request
        request: Option<u64>,
    },
    /// Make another account the foundation; only its own call moves its stake too (foundation, or governance)
    #[command(
        after_help = "Examples:\n  iono admin foundation replace 0x70997970C51812dc3A010C7d01b50e0d17dc79C8"
    )]
    Replace {
        /// The new account
        #[arg(value_parser = parse_address)]
        account: Address,
    },
    /// Where the foundation delegates, how well those providers are used, what unbonds
    #[command(after_help = "Examples:\n  iono admin foundation show\n  iono admin foundation show --json")]
    Show,
}

/// Settings of a provider that governance changes.
#[derive(Debug, Subcommand)]
pub(crate) enum Provider {
    /// Raise or lower a provider's trust tier; with too little stake for it, it gets the best one that it has
    /// enough for
    #[command(after_help = "Examples:\n  iono admin provider tier 3 2")]
    Tier {
        /// The provider
        provider: u32,
        /// 1 (best) to 7
        #[arg(value_parser = clap::value_parser!(u8).range(1..=7))]
        tier: u8,
    },
    Attest(Attest),
    Punish(Punish),
}

/// The market's terms. An order copies them when it is created, so changes do not affect running leases.
#[derive(Debug, Subcommand)]
pub(crate) enum Terms {
    /// The present terms
    #[command(after_help = "Examples:\n  iono admin terms show\n  iono admin terms show --json")]
    Show,
    /// Change terms for new orders, in one transaction
    ///
    /// Names as `iono admin terms show` lists them; fees in basis points, sums in cents of a dollar.
    #[command(after_help = "\
Examples:
  iono admin terms set match-fee=10
  iono admin terms set commission=1500 payer-fee=100 bid-blocks=3")]
    Set {
        /// What to change
        #[arg(required = true, value_name = "NAME=VALUE", value_parser = change)]
        changes: Vec<Change>,
    },
}

/// A new value of a term.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Change {
    pub(crate) name: String,
    pub(crate) value: u32,
}

fn change(text: &str) -> Result<Change, String> {
    let parts = text.split_once('=').and_then(|(name, value)| Some((name, value.parse().ok()?)));
    let (name, value) = parts.ok_or("is no NAME=VALUE with a whole number, such as match-fee=10")?;
    Ok(Change { name: name.to_owned(), value })
}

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

/// Payment tokens that governance enabled.
#[derive(Debug, Subcommand)]
pub(crate) enum Token {
    /// Enable a token at a price
    #[command(
        after_help = "Examples:\n  iono admin token enable 0x5FbDB2315678afecb367f032d93F642f64180aa3 --price 1.00"
    )]
    Enable {
        /// The token's contract
        #[arg(value_parser = parse_address)]
        asset: Address,
        /// Dollars per whole token
        #[arg(long)]
        price: String,
    },
    /// Disable a token for new orders and deposits; what is there can always leave
    #[command(after_help = "Examples:\n  iono admin token disable DUSD")]
    Disable {
        /// Symbol, number or address
        token: String,
    },
    /// Set a token's price; by at most a factor of two a day
    #[command(after_help = "Examples:\n  iono admin token price SPON 0.12")]
    Price {
        /// Symbol, number or address
        token: String,
        /// Dollars per whole token
        price: String,
    },
    /// All tokens with price and state
    #[command(after_help = "Examples:\n  iono admin token list\n  iono admin token list --json")]
    List,
}

/// Price feeds, at which tenants and providers convert dollars
#[derive(Debug, Subcommand)]
pub(crate) enum Feed {
    /// Price a token by a feed with Chainlink's interface (governance)
    #[command(after_help = "\
Examples:
  iono admin feed set native 0x694AA1769357215DE4FAC081bf1f309aDC325306 --max-age 2h")]
    Set {
        /// Symbol, number or address; `native` for the token of gas
        token: String,
        /// The feed's proxy contract, which has to answer in dollars
        #[arg(value_parser = parse_address)]
        aggregator: Address,
        /// For how long an answer counts: more than the feed's heartbeat, up to two days
        #[arg(long, value_name = "TIME", value_parser = super::seconds)]
        max_age: u32,
    },
    /// Take a token's feed away, so that its voted price counts again (governance)
    #[command(after_help = "Examples:\n  iono admin feed remove SPON")]
    Remove {
        /// Symbol, number, address or `native`
        token: String,
    },
    /// Let a price take its next step, once a day; providers do this by themselves (anyone)
    #[command(after_help = "Examples:\n  iono admin feed checkpoint SPON")]
    Checkpoint {
        /// Symbol, number, address or `native`
        token: String,
    },
    /// All feeds with their prices
    #[command(after_help = "Examples:\n  iono admin feed list\n  iono admin feed list --json")]
    List,
}

/// Versions of the matching weights.
#[derive(Debug, Subcommand)]
pub(crate) enum Policy {
    /// Add a version; weights are basis points that sum to 10,000
    #[command(after_help = "\
Examples:
  iono admin policy add --price 6000 --region 500 --rating 1000 --availability 800 --slashes 500 --tier 500 --stake 500 --random 200 --stake-cap 500")]
    Add(Weights),
    /// Use a version for new orders
    #[command(after_help = "Examples:\n  iono admin policy use 2")]
    Use {
        /// The version
        #[arg(value_name = "VERSION")]
        weights: u16,
    },
    /// All versions
    #[command(after_help = "Examples:\n  iono admin policy list\n  iono admin policy list --json")]
    List,
}

/// Weights in basis points.
#[derive(Debug, Clone, Copy, Args)]
pub(crate) struct Weights {
    /// Weight of the price
    #[arg(long)]
    pub(crate) price: u16,
    /// Weight of the region
    #[arg(long)]
    pub(crate) region: u16,
    /// Weight of tenants' ratings
    #[arg(long)]
    pub(crate) rating: u16,
    /// Weight of measured availability
    #[arg(long)]
    pub(crate) availability: u16,
    /// Weight of a clean record
    #[arg(long)]
    pub(crate) slashes: u16,
    /// Weight of the trust tier
    #[arg(long)]
    pub(crate) tier: u16,
    /// Weight of the stake
    #[arg(long)]
    pub(crate) stake: u16,
    /// Weight of chance, at most 500
    #[arg(long)]
    pub(crate) random: u16,
    /// Stake beyond which more counts nothing, in whole SPON
    #[arg(long)]
    pub(crate) stake_cap: u32,
}

#[derive(Debug, Subcommand)]
pub(crate) enum ChallengeRules {
    /// Show the present version, and what is scheduled
    #[command(after_help = "Example:\n  iono admin challenge-rules show")]
    Show,
    /// Let a version count from an era on; Slark nodes have to be upgraded before
    #[command(after_help = "Example:\n  iono admin challenge-rules schedule 3 --from-era 420")]
    Schedule {
        /// The version; the present one cancels a change
        #[arg(value_name = "VERSION")]
        rules: u32,
        /// Its first era
        #[arg(long, value_name = "ERA")]
        from_era: u32,
    },
    /// End the earlier puzzles: providers without a registered speed count as not ready
    #[command(after_help = "Example:\n  iono admin challenge-rules require-speed --from-era 450")]
    RequireSpeed {
        /// The first era; 0 cancels it
        #[arg(long, value_name = "ERA")]
        from_era: u32,
    },
}
