//! Arguments for Slark nodes: licenses, operators and tiers (SP-46, SP-48).

use std::collections::BTreeSet;

use alloy::primitives::{Address, B256};
use clap::{Args, Subcommand};
use iono_primitives::parse_address;

use super::operator::Registration;

/// Largest number of licenses in one command.
const MAX_LICENSES: u32 = 200;

/// Slark nodes, which check providers: buy, offer, accept, register, enter, status
#[derive(Debug, Subcommand)]
pub(crate) enum Slark {
    /// The tiers of licenses: price, number for sale, places for promotions
    #[command(after_help = "Examples:\n  iono slark tier\n  iono slark tier --json")]
    Tier,
    /// Buy licenses of a tier
    #[command(after_help = "\
Examples:
  iono slark buy 1
  iono slark buy 2 --count 5 --max-price 400
`iono slark tier` shows the prices. A license cannot be transferred in its first year.")]
    Buy {
        /// The tier, 1 to 6 (best)
        #[arg(value_parser = tier())]
        tier: u8,
        /// Number of licenses
        #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=i64::from(MAX_LICENSES)))]
        count: u32,
        /// Highest price of one license, in whole tokens; the present price if left out
        #[arg(long, value_name = "PRICE")]
        max_price: Option<String>,
    },
    /// Your licenses; with --operator, those that an operator uses or is offered
    #[command(
        alias = "ls",
        after_help = "Examples:\n  iono slark list\n  iono slark list --operator 2 --json"
    )]
    List {
        /// The operator
        #[arg(long)]
        operator: Option<u32>,
    },
    /// Offer licenses to an operator (license's owner); one of your own uses them at once
    #[command(after_help = "Examples:\n  iono slark offer 5 --to 2\n  iono slark offer 5 8-12 --to 2")]
    Offer {
        #[command(flatten)]
        licenses: Licenses,
        /// The operator
        #[arg(long, value_name = "OPERATOR")]
        to: u32,
    },
    /// Use licenses that are offered to your operator (operator's owner)
    #[command(after_help = "Examples:\n  iono slark accept 5\n  iono slark accept 5 8-12")]
    Accept(Licenses),
    /// End offers (owner of the operator or of the licenses)
    #[command(after_help = "Examples:\n  iono slark reject 5")]
    Reject(Licenses),
    /// End an operator's use of licenses (owner of the license or of the operator)
    #[command(after_help = "Examples:\n  iono slark release 5 8-12")]
    Release(Licenses),
    /// Agree to promotions up to a tier (license's owner)
    #[command(after_help = "Examples:\n  iono slark consent 5 8-12 --tier 4")]
    Consent {
        #[command(flatten)]
        licenses: Licenses,
        /// The highest tier, 1 to 6 (best)
        #[arg(long, value_parser = tier())]
        tier: u8,
    },
    /// Register a node's BLS key as an operator; your own key becomes its owner
    #[command(after_help = "\
Examples:
  iono slark register --bls-key slark-bls.json
  iono slark register --bls-key slark-bls.json --endpoint http://slark.example:7400
`iono operator key --out slark-bls.json` makes the key.")]
    Register(Registration),
    /// Publish the URL at which other operators reach the node (operator's owner)
    #[command(after_help = "\
Examples:
  iono slark announce 2 https://slark.example
  iono slark announce 2 \"\"")]
    Announce {
        /// The operator
        operator: u32,
        /// http or https, at most 256 bytes; empty for nowhere
        url: String,
    },
    /// Commit to the secrets of the next eras (operator's owner)
    #[command(after_help = "\
Examples:
  iono slark anchor 2 0x8f4d5c1f3d0a7b7a0f0d3a1c5e6b7a8f9c0d1e2f3a4b5c6d7e8f9a0b1c2d3e4f
`slark status` shows the tip, if the node cannot set it by itself.")]
    Anchor {
        /// The operator
        operator: u32,
        /// The tip of the operator's hash chain
        tip: B256,
    },
    /// Enter the set; counts from the next era on (operator's owner)
    #[command(after_help = "\
Examples:
  iono slark enter 2
  iono slark enter 2 --evict 8
A full set is entered in place of a member of at most average weight that yours exceeds by a tenth.")]
    Enter {
        /// The operator
        operator: u32,
        /// The member to push out when the set is full
        #[arg(long, value_name = "OPERATOR")]
        evict: Option<u32>,
    },
    /// Leave the set; counts from the next era on (operator's owner)
    #[command(after_help = "Examples:\n  iono slark exit 2")]
    Exit {
        /// The operator
        operator: u32,
    },
    /// All operators with their licenses, and how often they agreed with the majority; or one in full
    #[command(after_help = "Examples:\n  iono slark status\n  iono slark status 2 --json")]
    Status {
        /// The operator; all if left out
        operator: Option<u32>,
    },
}

/// Sales and tiers of licenses, and bans
#[derive(Debug, Subcommand)]
pub(crate) enum AdminSlark {
    /// Offer licenses of a tier for sale; replaces the tier's present sale (governance)
    #[command(after_help = "\
Examples:
  iono admin slark sale 1 --count 100 --price 250
  iono admin slark sale 1 --count 0")]
    Sale {
        /// The tier, 1 to 6 (best)
        #[arg(value_parser = tier())]
        tier: u8,
        /// Number of licenses for sale; 0 ends the sale
        #[arg(long)]
        count: u32,
        /// Price of one license in whole tokens; needed unless the sale ends
        #[arg(long)]
        price: Option<String>,
        /// Symbol, number or address; the default token if left out
        #[arg(long)]
        token: Option<String>,
    },
    /// Give licenses away, one to each account (governance)
    #[command(
        after_help = "Examples:\n  iono admin slark grant 0x70997970C51812dc3A010C7d01b50e0d17dc79C8 --tier 1"
    )]
    Grant {
        /// The accounts that get a license
        #[arg(required = true, value_name = "ADDRESS", value_parser = parse_address)]
        to: Vec<Address>,
        /// The tier, 1 to 6 (best)
        #[arg(long, value_parser = tier())]
        tier: u8,
    },
    /// Forbid all operators to use licenses, or allow it again (governance)
    #[command(after_help = "Examples:\n  iono admin slark ban 5 8-12\n  iono admin slark ban 5 --off")]
    Ban {
        #[command(flatten)]
        licenses: Licenses,
        /// Lift the ban
        #[arg(long)]
        off: bool,
    },
    /// Number of licenses that can be promoted into a tier (governance)
    #[command(after_help = "Examples:\n  iono admin slark places 3 50")]
    Places {
        /// The tier, 1 to 6 (best)
        #[arg(value_parser = tier())]
        tier: u8,
        /// The number of places
        places: u32,
    },
    /// Change the tier of licenses; a higher one needs the owner's consent and a free place (governance)
    #[command(after_help = "Examples:\n  iono admin slark tier 5 8-12 --to 3")]
    Tier {
        #[command(flatten)]
        licenses: Licenses,
        /// The tier, 1 to 6 (best)
        #[arg(long, value_name = "TIER", value_parser = tier())]
        to: u8,
    },
}

/// The licenses that a command acts on.
#[derive(Debug, Args)]
pub(crate) struct Licenses {
    /// Licenses: numbers, and ranges such as 5-9
    #[arg(required = true, value_name = "LICENSES", value_parser = id_range)]
    ranges: Vec<IdRange>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct IdRange {
    first: u32,
    last: u32,
}

impl Licenses {
    /// The numbers of the licenses in order, each once.
    pub(crate) fn ids(&self) -> BTreeSet<u32> {
        self.ranges.iter().flat_map(|range| range.first..=range.last).collect()
    }
}

fn id_range(text: &str) -> Result<IdRange, String> {
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    let parsed = first.parse().ok().zip(last.parse().ok());
    let (first, last) = parsed.ok_or("is no number and no range such as 5-9")?;
    match (first, last) {
        (0, _) => Err("licenses count from 1".to_owned()),
        _ if last < first => Err("is a range that ends before it begins".to_owned()),
        _ if last - first >= MAX_LICENSES => Err(format!("has more than {MAX_LICENSES} licenses")),
        _ => Ok(IdRange { first, last }),
    }
}

fn tier() -> clap::builder::RangedI64ValueParser<u8> {
    clap::value_parser!(u8).range(1..=i64::from(iono_client::licenses::TIERS))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn licenses_are_numbers_and_ranges() {
        let ranges = ["7", "3-5", "4"].map(|text| id_range(text).unwrap()).to_vec();
        assert_eq!(Licenses { ranges }.ids(), BTreeSet::from([3, 4, 5, 7]));
        for bad in ["", "x", "0", "5-", "-5", "5-4", "1-201", "1-4294967295", "4294967296"] {
            assert!(id_range(bad).is_err(), "{bad}");
        }
    }
}
