//! Arguments for rewards and tiers, and for their rules.

use alloy::primitives::Address;
use clap::{Args, Subcommand, ValueEnum};
use iono_bindings::Harm;
use iono_client::rewards;
use iono_primitives::attributes::{Compliance, Compute, Connectivity};
use iono_primitives::money::parse_decimal;
use iono_primitives::{StorageClass, parse_address};

/// Eras that are listed unless more are asked for.
pub(crate) const RECENT_ERAS: u32 = 7;

/// What stakes and Slark licenses earn in each era
#[derive(Debug, Subcommand)]
pub(crate) enum Rewards {
    /// What you can claim, what you earned by era, and what the next era would bring
    #[command(after_help = "Examples:\n  iono rewards show\n  iono rewards show --eras 30 --json")]
    Show {
        /// Another account than yours
        #[arg(long, value_parser = parse_address)]
        account: Option<Address>,
        /// Number of eras to list
        #[arg(long, default_value_t = RECENT_ERAS)]
        eras: u32,
    },
    /// Claim the rewards of all eras: one transaction for each provider, and one for licenses
    #[command(
        after_help = "Examples:\n  iono rewards claim\n  iono rewards claim --account 0x70997970C51812dc3A010C7d01b50e0d17dc79C8"
    )]
    Claim {
        /// Claim for another account, which gets the tokens
        #[arg(long, value_parser = parse_address)]
        account: Option<Address>,
    },
    /// Have keepers pay out or restake your rewards after each era
    #[command(after_help = "Examples:\n  iono rewards auto 3 restake\n  iono rewards auto 3 off")]
    Auto {
        /// The provider with which you stake
        provider: u32,
        /// What keepers do with the rewards
        mode: AutoClaim,
    },
    /// Set the owner's part of a provider's rewards; it counts after the unbonding time (owner)
    #[command(after_help = "Examples:\n  iono rewards commission 3 7.5")]
    Commission {
        /// The provider
        provider: u32,
        /// The commission in percent, 0 to 100
        #[arg(value_name = "PERCENT", value_parser = percent)]
        bp: u16,
    },
    /// Choose the provider to which 80% of your licenses' earnings are delegated
    #[command(after_help = "Examples:\n  iono rewards delegate-to 3")]
    DelegateTo {
        /// The provider
        provider: u32,
    },
    /// A provider's part in the optional distributor with the classes base, GPU, VPN and rent
    #[command(after_help = "Examples:\n  iono rewards classes 3\n  iono rewards classes 3 --enter")]
    Classes {
        /// The provider
        provider: u32,
        /// Enter the latest closed era, and have the one before paid
        #[arg(long)]
        enter: bool,
        /// The account of its VPN exit, whose fees count too
        #[arg(long, value_name = "ADDRESS", requires = "enter", value_parser = parse_address)]
        exit: Option<Address>,
        /// Only have the entered era paid
        #[arg(long, conflicts_with = "enter")]
        claim: bool,
    },
    /// The latest closed eras: what was minted, and for whom
    #[command(after_help = "Examples:\n  iono rewards eras\n  iono rewards eras --last 30 --json")]
    Eras {
        /// Number of eras to list
        #[arg(long, default_value_t = RECENT_ERAS)]
        last: u32,
    },
}

/// What keepers do with rewards.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum AutoClaim {
    /// Nothing
    Off,
    /// Pay them to your account
    Pay,
    /// Delegate them to the same provider
    Restake,
}

impl From<AutoClaim> for rewards::AutoClaim {
    fn from(mode: AutoClaim) -> Self {
        match mode {
            AutoClaim::Off => Self::Off,
            AutoClaim::Pay => Self::Pay,
            AutoClaim::Restake => Self::Restake,
        }
    }
}

/// What the trust tiers ask for, and what keeps a provider from the next one
#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  iono tier\n  iono tier 3 --json")]
pub(crate) struct Tier {
    /// The provider; the table of all tiers if left out
    pub(crate) provider: Option<u32>,
}

/// Tables of tiers, and parameters of rewards and penalties
#[derive(Debug, Subcommand)]
pub(crate) enum Rules {
    /// The rules of the next era
    #[command(after_help = "Examples:\n  iono admin rules show\n  iono admin rules show --json")]
    Show,
    /// Change rules from the next era on, in one transaction
    #[command(after_help = "Examples:\n  iono admin rules set bonus-bp=2000 compute=20,50,80")]
    Set {
        /// What to change; a table has all its numbers, separated by commas
        #[arg(required = true, value_name = "NAME=VALUE")]
        changes: Vec<String>,
    },
}

/// How much SPON each era may mint
#[derive(Debug, Subcommand)]
pub(crate) enum Emission {
    /// The schedule
    #[command(after_help = "Examples:\n  iono admin emission show")]
    Show,
    /// Replace the steps of the schedule that have not begun
    #[command(
        after_help = "Examples:\n  iono admin emission set 5000 --from-era 40\n  iono admin emission set staspace --from-era 40"
    )]
    Set {
        /// SPON for each era, or a preset: weekly, staspace, spacebook, inflation
        schedule: String,
        /// The first era; for a proposal one that begins after its execution
        #[arg(long)]
        from_era: u32,
    },
}

/// Attest what an audit has shown about a provider; replaces what was attested before
#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  iono admin provider attest 3 --compute hpc --gpu 8 --compliance soc2")]
pub(crate) struct Attest {
    /// The provider
    pub(crate) provider: u32,
    /// basic, general or hpc
    #[arg(long)]
    pub(crate) compute: Option<Compute>,
    /// hdd, ssd or nvme
    #[arg(long, value_parser = storage)]
    pub(crate) storage: Option<StorageClass>,
    /// GPU tier, 1 to 10
    #[arg(long, value_parser = clap::value_parser!(u8).range(1..=10))]
    pub(crate) gpu: Option<u8>,
    /// low, medium, high or ultra
    #[arg(long)]
    pub(crate) connectivity: Option<Connectivity>,
    /// soc2, hipaa or gdpr; may be repeated
    #[arg(long)]
    pub(crate) compliance: Vec<Compliance>,
}

/// Slash a provider for misconduct, and compensate the tenants that it harmed
#[derive(Debug, Args)]
#[command(
    after_help = "Examples:\n  iono admin provider punish 3 25 --harmed 12=6h --evidence https://example.org/report"
)]
pub(crate) struct Punish {
    /// The provider
    pub(crate) provider: u32,
    /// Part of the provider's stake, delegations and unclaimed rewards to slash
    #[arg(value_name = "PERCENT", value_parser = percent)]
    pub(crate) bp: u16,
    /// What proves the misconduct, such as a link; it is public
    #[arg(long)]
    pub(crate) evidence: String,
    /// A lease and the time for which the harm is proven; may be repeated
    #[arg(long, value_name = "LEASE=TIME", value_parser = harm)]
    pub(crate) harmed: Vec<Harm>,
    /// Who reported the misconduct, and gets a share
    #[arg(long, value_parser = parse_address)]
    pub(crate) reporter: Option<Address>,
}

/// Parses a percentage from 0 to 100 into basis points.
pub(super) fn percent(text: &str) -> Result<u16, &'static str> {
    let bp = parse_decimal(text.trim_end_matches('%'), 2).ok().map(|bp| bp.saturating_to());
    bp.filter(|bp| *bp <= 10_000).ok_or("is no number from 0 to 100 with at most two decimals")
}

fn storage(text: &str) -> Result<StorageClass, &'static str> {
    let mut classes = (1..).map_while(StorageClass::from_code);
    classes.find(|class| class.to_string().eq_ignore_ascii_case(text)).ok_or("is none of hdd, ssd, nvme")
}

fn harm(text: &str) -> Result<Harm, String> {
    let parts = text.split_once('=').and_then(|(lease, time)| Some((lease.parse().ok()?, time)));
    let (lease, time) = parts.ok_or("is no LEASE=TIME, such as 12=6h")?;
    Ok(Harm { lease, secs: super::seconds(time)? })
}
