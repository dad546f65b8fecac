//! Arguments for the governance of a deployment.

mod deploy;
mod foundation;
mod judges;
mod paymaster;
mod policies;
mod stages;
mod successor;
mod terms;
mod tokens;

use alloy::primitives::Address;
use clap::Subcommand;
use iono_client::governance::ROLES;
use iono_primitives::parse_address;

pub(crate) use self::deploy::{Deploy, Publish, Verify};
pub(crate) use self::foundation::Foundation;
pub(crate) use self::judges::Judge;
pub(crate) use self::paymaster::{Paymaster, Sponsor};
pub(crate) use self::policies::{Policy, Weights};
pub(crate) use self::stages::{Stage, StageCode};
pub(crate) use self::successor::Successor;
pub(crate) use self::terms::{Change, Terms};
pub(crate) use self::tokens::{Feed, Token};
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
    #[command(subcommand)]
    Paymaster(Paymaster),
    Publish(Publish),
    Verify(Verify),
    #[command(subcommand)]
    Stage(Stage),
    /// Create SPON, within the mint limit (minter, or a vote)
    #[command(after_help = "\
Examples:
  iono admin mint 5000 --to 0x70997970C51812dc3A010C7d01b50e0d17dc79C8
  iono admin mint 0.5 --to 0x70997970C51812dc3A010C7d01b50e0d17dc79C8 --dry-run")]
    Mint {
        /// Whole SPON
        amount: String,
        /// The account that gets the SPON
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
    #[command(subcommand)]
    Successor(Successor),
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
        // In basis points.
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
        /// Take the role away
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

#[derive(Debug, Subcommand)]
pub(crate) enum ChallengeRules {
    /// Show the present version, and what is scheduled
    #[command(after_help = "Example:\n  iono admin challenge-rules show")]
    Show,
    /// Let a version count from an era on; Slark nodes have to be upgraded before
    #[command(after_help = "Example:\n  iono admin challenge-rules schedule 3 --from-era 420")]
    Schedule {
        /// The version of the rules; the present one cancels a change
        #[arg(value_name = "VERSION")]
        rules: u32,
        /// The first era in which the version counts
        #[arg(long, value_name = "ERA")]
        from_era: u32,
    },
    /// End the earlier puzzles: providers without a registered speed count as not ready
    #[command(after_help = "Example:\n  iono admin challenge-rules require-speed --from-era 450")]
    RequireSpeed {
        /// The first era without the earlier puzzles; 0 cancels the change
        #[arg(long, value_name = "ERA")]
        from_era: u32,
    },
}
