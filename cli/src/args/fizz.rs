//! Arguments for light nodes and their subnets.
//!
//! A light node is a small machine, often behind a home router, that is rented out through a provider. Its daemon is
//! `fizz`, and a field of that name is a light node's number. A subnet is one provider with its light nodes.

use alloy::primitives::Address;
use clap::{Args, Subcommand};
use iono_bindings::FizzOffer;
use iono_client::light_nodes::offer::{self, parse_cores, parse_dollars, parse_mebibytes};
use iono_identity::Pin;
use iono_primitives::money::parse_decimal;
use iono_primitives::parse_address;

/// Light nodes: register, list, status, price, withdraw; owners: payout, rotate-pin, leave
#[derive(Debug, Subcommand)]
pub(crate) enum Fizz {
    /// Register a light node with a provider's subnet
    ///
    /// The number that it gets and the provider's go into the light node's settings ([gateway]). Until the
    /// provider accepts it, and your delegation is what the subnet asks for, it is named in no bid; `iono fizz
    /// status` says what is missing.
    #[command(after_help = "\
Examples:
  iono fizz register 3 --pin sha256//OS22D2qmIsWPV20w+R2dxauA8Ez77586kniuqu0ayw0= --cpu 4 --memory 8Gi --storage 50Gi --core 0.008 --memory-gib 0.0015
  iono fizz register 3 --pin sha256//OS22D2qmIsWPV20w+R2dxauA8Ez77586kniuqu0ayw0= --cpu 8 --memory 16Gi --storage 1Ti --core 0.01 --memory-gib 0.002 --min-share 70")]
    Register(Register),
    /// Let a proposed light node into your subnet (provider's owner or hot key)
    #[command(after_help = "Examples:\n  iono fizz accept 12")]
    Accept {
        /// The light node
        fizz: u32,
    },
    /// Light nodes of a subnet, or your own
    #[command(after_help = "Examples:\n  iono fizz list\n  iono fizz list --provider 3 --json")]
    List {
        /// List this provider's subnet; your own light nodes if left out
        #[arg(long, value_name = "ID")]
        provider: Option<u32>,
    },
    /// One light node: whether bids may name it, what is missing, and what it earned
    #[command(after_help = "Examples:\n  iono fizz status 12\n  iono fizz status 12 --json")]
    Status {
        /// The light node
        fizz: u32,
    },
    /// Announce another capacity and other prices (owner)
    ///
    /// Bids use the capacity and prices in the light node's own settings. With `pricing.announced = true` there, the
    /// announced prices apply where they are higher.
    #[command(after_help = "\
Examples:
  iono fizz price 12 --cpu 4 --memory 8Gi --storage 50Gi --core 0.01 --memory-gib 0.002")]
    Price {
        /// The light node
        fizz: u32,
        #[command(flatten)]
        offer: LightNodeOffer,
    },
    /// Announce the light node's next key; twice in a row drops one that is lost (owner)
    #[command(
        after_help = "Examples:\n  iono fizz rotate-pin 12 --pin sha256//OS22D2qmIsWPV20w+R2dxauA8Ez77586kniuqu0ayw0="
    )]
    RotatePin {
        /// The light node
        fizz: u32,
        /// Pin of the light node's next key
        #[arg(long)]
        pin: Pin,
    },
    /// Who is paid by leases that open from now on (owner)
    #[command(after_help = "Examples:\n  iono fizz payout 12 0x70997970C51812dc3A010C7d01b50e0d17dc79C8")]
    Payout {
        /// The light node
        fizz: u32,
        /// The account that is paid
        #[arg(value_parser = parse_address)]
        to: Address,
    },
    /// Pay out what a light node earned, to its receiver (anyone)
    #[command(after_help = "Examples:\n  iono fizz withdraw 12\n  iono fizz withdraw 12 --token DUSD")]
    Withdraw {
        /// The light node
        fizz: u32,
        /// Symbol, number or address; the default token if left out
        #[arg(long)]
        token: Option<String>,
    },
    /// Take a light node out of its subnet for good; its leases go on and are paid (owner)
    #[command(after_help = "Examples:\n  iono fizz leave 12")]
    Leave {
        /// The light node
        fizz: u32,
    },
}

/// A new light node.
#[derive(Debug, Args)]
pub(crate) struct Register {
    /// The provider whose subnet it joins
    pub(crate) provider: u32,
    /// Pin of the light node's key, as `fizz pin` shows it
    #[arg(long)]
    pub(crate) pin: Pin,
    /// Who is paid; your own address if left out
    #[arg(long, value_name = "ADDRESS", value_parser = parse_address)]
    pub(crate) payout: Option<Address>,
    // In basis points.
    /// Percent of a lease's net below which it does not work; nobody else can lower it
    #[arg(long, value_name = "PERCENT", value_parser = percent, default_value = "0")]
    pub(crate) min_share: u16,
    #[command(flatten)]
    pub(crate) offer: LightNodeOffer,
}

// After parsing, `cpu` is in millicores, and `memory` and `storage` are in MiB.
/// Capacity and prices of a light node.
#[derive(Debug, Args)]
pub(crate) struct LightNodeOffer {
    /// Maximum number of cores that the light node lends
    #[arg(long, value_parser = parse_cores)]
    pub(crate) cpu: u32,
    /// Memory, such as 8Gi
    #[arg(long, value_parser = parse_mebibytes)]
    pub(crate) memory: u32,
    /// Disk, such as 50Gi
    #[arg(long, value_parser = parse_mebibytes)]
    pub(crate) storage: u32,
    /// Number of GPUs
    #[arg(long, default_value_t = 0)]
    pub(crate) gpus: u8,
    /// Dollars an hour for a core
    #[arg(long, value_name = "DOLLARS", value_parser = parse_dollars)]
    pub(crate) core: u64,
    /// Dollars an hour for a GiB of memory
    #[arg(long, value_name = "DOLLARS", value_parser = parse_dollars)]
    pub(crate) memory_gib: u64,
    /// Dollars an hour for a GiB of disk
    #[arg(long, value_name = "DOLLARS", value_parser = parse_dollars, default_value = "0")]
    pub(crate) storage_gib: u64,
    /// Dollars an hour for a GPU
    #[arg(long, value_name = "DOLLARS", value_parser = parse_dollars, default_value = "0")]
    pub(crate) gpu: u64,
}

impl From<LightNodeOffer> for FizzOffer {
    fn from(args: LightNodeOffer) -> Self {
        Self::from(offer::LightNodeOffer {
            millicores: args.cpu,
            memory_mib: args.memory,
            storage_mib: args.storage,
            gpus: args.gpus,
            core_price: args.core,
            memory_price: args.memory_gib,
            storage_price: args.storage_gib,
            gpu_price: args.gpu,
        })
    }
}

/// Subnets of light nodes: show, found, open; delegators: propose, vote, execute
#[derive(Debug, Subcommand)]
pub(crate) enum Subnet {
    /// A subnet's terms now and from the next era on
    #[command(after_help = "Examples:\n  iono subnet show 3\n  iono subnet show 3 --json")]
    Show {
        /// The provider whose subnet it is
        provider: u32,
    },
    /// Found your provider's subnet; its terms change by vote from then on (provider's owner)
    #[command(after_help = "Examples:\n  iono subnet found 3 --share 80 --min-delegation 100")]
    Found {
        /// The provider
        provider: u32,
        #[command(flatten)]
        terms: SubnetTerms,
    },
    /// Accept every light node that registers; with --off, only those that you accept (provider's owner or hot
    /// key)
    #[command(after_help = "Examples:\n  iono subnet open 3\n  iono subnet open 3 --off")]
    Open {
        /// The provider
        provider: u32,
        /// Accept each light node by `iono fizz accept`
        #[arg(long)]
        off: bool,
    },
    /// Propose other terms (delegators above the threshold)
    #[command(after_help = "Examples:\n  iono subnet propose-terms 3 --share 85 --min-delegation 50")]
    ProposeTerms {
        /// The provider
        provider: u32,
        #[command(flatten)]
        terms: SubnetTerms,
    },
    /// Propose that an owner's light nodes are named in no bid any more (delegators above the threshold)
    #[command(
        after_help = "Examples:\n  iono subnet propose-expulsion 3 0x70997970C51812dc3A010C7d01b50e0d17dc79C8"
    )]
    ProposeExpulsion {
        /// The provider
        provider: u32,
        /// The owner of light nodes
        #[arg(value_parser = parse_address)]
        member: Address,
    },
    /// Propose that an expelled owner may come back (delegators above the threshold)
    #[command(
        after_help = "Examples:\n  iono subnet propose-readmission 3 0x70997970C51812dc3A010C7d01b50e0d17dc79C8"
    )]
    ProposeReadmission {
        /// The provider
        provider: u32,
        /// The owner of light nodes
        #[arg(value_parser = parse_address)]
        member: Address,
    },
    /// Proposals of a subnet and their votes
    #[command(after_help = "Examples:\n  iono subnet proposals 3\n  iono subnet proposals 3 --json")]
    Proposals {
        /// The provider
        provider: u32,
    },
    /// Vote with all shares that you held when the proposal was made, once and for good
    #[command(after_help = "Examples:\n  iono subnet vote 7 yes\n  iono subnet vote 7 no")]
    Vote {
        /// The proposal
        proposal: u64,
        /// Whether you vote for or against the proposal
        side: Side,
    },
    /// Carry out a proposal that has passed (anyone)
    #[command(after_help = "Examples:\n  iono subnet execute 7")]
    Execute {
        /// The proposal
        proposal: u64,
    },
}

/// The terms of a subnet.
#[derive(Debug, Clone, Args)]
pub(crate) struct SubnetTerms {
    // In basis points.
    /// Percent of a lease's net that its light node gets
    #[arg(long, value_name = "PERCENT", value_parser = percent)]
    pub(crate) share: u16,
    /// Whole SPON that an owner delegates to the provider for each light node
    #[arg(long, value_name = "SPON", default_value = "0")]
    pub(crate) min_delegation: String,
}

/// The choice of a vote.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Side {
    /// For it.
    Yes,
    /// Against it.
    No,
}

/// Parses percent with two decimals into basis points.
fn percent(text: &str) -> Result<u16, String> {
    let points = parse_decimal(text.trim_end_matches('%'), 2).map_err(|error| error.to_string())?;
    u16::try_from(points).ok().filter(|points| *points <= 10_000).ok_or_else(|| "is above 100 percent".into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn percent_is_read_in_basis_points() {
        for (text, points) in [("80", 8_000), ("12.5%", 1_250), ("100", 10_000)] {
            assert_eq!(percent(text), Ok(points));
        }
        assert!(percent("100.01").is_err());
    }
}
