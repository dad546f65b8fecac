//! The file that describes a network; `deploy/network.toml` is an example.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::RangeInclusive;
use std::path::Path;

use alloy::primitives::{Address, U256};
use iono_bindings::Stage;
use iono_error::{Error, ErrorKind, Result};
use iono_primitives::money::parse_decimal;
use iono_primitives::parse_address;
use serde::Deserialize;

const EXAMPLE: &str = include_str!("../../../../deploy/network.toml");
/// The chains that have an example of their own, with their tokens and feeds.
const EXAMPLES_BY_CHAIN: [(u64, &str); 2] = [
    (8_453, include_str!("../../../../deploy/network.base.toml")),
    (84_532, include_str!("../../../../deploy/network.base-sepolia.toml")),
];
/// The tiers that licenses can have.
pub(crate) const LICENSE_TIERS: RangeInclusive<u8> = 1..=6;

/// A network before its launch.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Plan {
    /// Any chain if left out.
    pub(crate) chain_id: Option<u64>,
    /// The stages with which the market begins. If left out, it is launched whole.
    pub(crate) stages: Option<Vec<String>>,
    pub(crate) roles: Roles,
    /// Whole SPON by account.
    pub(crate) balances: BTreeMap<String, Amount>,
    pub(crate) tokens: Vec<Token>,
    pub(crate) faucet: Option<Faucet>,
    pub(crate) licenses: Vec<Sale>,
    pub(crate) supply: Option<Supply>,
    pub(crate) delays: BTreeMap<String, toml::Value>,
    pub(crate) parameters: BTreeMap<String, toml::Value>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Roles {
    pub(crate) admin: Option<String>,
    pub(crate) guardian: Option<String>,
    pub(crate) foundation: Option<String>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Token {
    pub(crate) address: String,
    /// Dollars for a whole token.
    pub(crate) price: Amount,
}

/// A testnet's faucet. `spon` and `dollars` are what one account gets in a day. The faucet is filled for `days` on each
/// of which `accounts_per_day` accounts take that.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Faucet {
    #[serde(default)]
    pub(crate) spon: Amount,
    #[serde(default)]
    pub(crate) dollars: Amount,
    pub(crate) accounts_per_day: u32,
    pub(crate) days: u32,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Sale {
    pub(crate) tier: u8,
    pub(crate) count: u32,
    pub(crate) price: Amount,
    /// `SPON`, `TESTUSD` or an address.
    pub(crate) token: String,
}

/// The schedule by which new SPON are emitted. `Staspace` and `Spacebook` are named after the papers that describe
/// them.
#[derive(Debug, Deserialize)]
#[serde(tag = "preset", rename_all = "snake_case", deny_unknown_fields)]
pub(crate) enum Supply {
    /// The emission is a share of the first balances.
    Inflation {},
    Staspace {},
    Spacebook(Box<Allocations>),
}

/// Who gets the allocations of the Spacebook paper.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Allocations {
    pub(crate) deposits: String,
    pub(crate) liquidity: String,
    pub(crate) ecosystem: String,
    pub(crate) team: String,
    pub(crate) investors: String,
    /// A time, over which the investors' SPON are released.
    pub(crate) investors_over: toml::Value,
    /// The liquidity's share of all SPON, up to 20; deposits get the rest of that.
    pub(crate) liquidity_percent: u8,
    /// The foundation's share of the emission, up to 35.
    pub(crate) scheduling_percent: u8,
}

/// Whole tokens.
#[derive(Debug, Deserialize)]
#[serde(untagged, expecting = "an amount is a whole number, or a decimal in quotes such as \"0.25\"")]
pub(crate) enum Amount {
    Whole(u64),
    Decimal(String),
}

impl Default for Amount {
    fn default() -> Self {
        Self::Whole(0)
    }
}

impl Amount {
    /// The amount in the token's smallest unit. `key` names it in the plan.
    pub(crate) fn units(&self, decimals: u8, key: &str) -> Result<U256> {
        parse_decimal(&self.to_string(), decimals).map_err(|error| wrong(key, error))
    }
}

impl fmt::Display for Amount {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Whole(whole) => write!(f, "{whole}"),
            Self::Decimal(text) => f.write_str(text.trim()),
        }
    }
}

impl Plan {
    /// The text of a plan for this chain, or for Sepolia if none is named. Base and Base Sepolia have plans of their own,
    /// and any other chain gets that of a testnet.
    #[must_use]
    pub fn example(chain_id: Option<u64>) -> String {
        if let Some((_, own)) = EXAMPLES_BY_CHAIN.iter().find(|(id, _)| Some(*id) == chain_id) {
            return (*own).to_owned();
        }
        let mut text = String::new();
        for line in EXAMPLE.lines() {
            match chain_id {
                Some(id) if line.starts_with("chain_id = ") => text.push_str(&format!("chain_id = {id}")),
                _ => text.push_str(line),
            }
            text.push('\n');
        }
        text
    }

    /// A plan with these stages, and the defaults for all else.
    #[must_use]
    pub fn with_stages(stages: Vec<String>) -> Self {
        Self { stages: Some(stages), ..Self::default() }
    }

    /// Whether the launch leaves this stage out.
    pub(crate) fn leaves_out(&self, stage: Stage) -> bool {
        self.stages.as_ref().is_some_and(|named| !named.iter().any(|name| name == stage.name()))
    }

    /// The stages, if they exist and make a market that works.
    pub(crate) fn checked_stages(&self) -> Result<Option<&[String]>> {
        let Some(named) = &self.stages else { return Ok(None) };
        if !named.iter().any(|name| name == Stage::FIRST) {
            return Err(wrong("stages", format!("every market begins with \"{}\"", Stage::FIRST)));
        }
        for name in named.iter().filter(|name| *name != Stage::FIRST) {
            let Some(stage) = Stage::named(name) else {
                let known = Stage::ALL.map(Stage::name).join(", ");
                return Err(wrong("stages", format!("{name} is none of {}, {known}", Stage::FIRST)));
            };
            if let Some(needed) = stage.prerequisites().iter().find(|needed| self.leaves_out(**needed)) {
                return Err(wrong("stages", format!("{stage} needs {needed}")));
            }
        }
        Ok(Some(named))
    }

    /// Reads a file.
    pub fn read(path: &Path) -> Result<Self> {
        let text = iono_private_files::read_text(path, ErrorKind::Usage)?;
        // An empty file would be a valid plan with all defaults. It is refused, since a market that gets those by
        // mistake cannot be changed.
        if text.parse::<toml::Table>().is_ok_and(|table| table.is_empty()) {
            return Err(Error::new(ErrorKind::Usage, format!("the plan {} is empty", path.display())));
        }
        toml::from_str(&text).map_err(|error| {
            Error::new(
                ErrorKind::Usage,
                format!("{} is no plan: {}", path.display(), error.to_string().trim()),
            )
            .hint("`iono admin plan` prints an example, and docs/reference/plan.md has all keys")
        })
    }
}

/// An address, or the word `deployer`.
pub(crate) fn account(text: &str, deployer: Address, key: &str) -> Result<Address> {
    if text.trim().eq_ignore_ascii_case("deployer") { Ok(deployer) } else { address(text, key) }
}

pub(crate) fn address(text: &str, key: &str) -> Result<Address> {
    let address = parse_address(text.trim()).map_err(|error| wrong(key, error))?;
    if address.is_zero() { Err(wrong(key, "nobody has the zero address")) } else { Ok(address) }
}

/// The error for a value of the plan.
pub(crate) fn wrong(key: &str, why: impl fmt::Display) -> Error {
    Error::new(ErrorKind::Usage, format!("`{key}` of the plan: {why}")).hint("nothing was sent")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stages_must_exist_and_have_their_prerequisites() {
        for (stages, refusal) in [
            ("leases", None),
            ("quorum leases", None),
            ("leases slark keys usage functions", None),
            ("", Some("begins with")),
            ("keys", Some("begins with")),
            ("leases optional", Some("optional is none of leases, slark")),
            ("leases slark usage functions", Some("functions needs keys")),
        ] {
            let plan = Plan::with_stages(stages.split_whitespace().map(str::to_owned).collect());
            match (plan.checked_stages(), refusal) {
                (Ok(_), None) => {}
                (Err(error), Some(why)) => assert!(error.message.contains(why), "{error}"),
                (outcome, _) => panic!("{stages}: {outcome:?}"),
            }
        }
    }

    #[test]
    fn no_example_adds_an_optional_part() {
        for chain_id in [None, Some(8_453), Some(84_532)] {
            let plan: Plan = toml::from_str(&Plan::example(chain_id)).unwrap();
            for key in ["swap_router", "stb", "committees", "amendments", "council"] {
                assert!(!plan.parameters.contains_key(key), "{key} on {chain_id:?}");
            }
        }
    }

    #[test]
    fn the_example_for_base_gives_nothing_away_and_knows_of_outages() {
        let plan: Plan = toml::from_str(&Plan::example(Some(8_453))).unwrap();
        assert!(plan.faucet.is_none());
        assert!(plan.licenses.is_empty());
        assert!(plan.parameters.contains_key("sequencer_feed"));
    }

    #[test]
    fn the_tokens_of_the_examples_have_the_checksums_of_their_addresses() {
        for (chain_id, text) in EXAMPLES_BY_CHAIN {
            let plan: Plan = toml::from_str(text).unwrap();
            let [usdc] = &plan.tokens[..] else { panic!("chain {chain_id} has other tokens than USDC") };
            Address::parse_checksummed(&usdc.address, None).unwrap();
        }
    }

    #[test]
    fn the_example_is_a_plan_for_the_chain_that_is_asked_for() {
        let chain_of = |asked| toml::from_str::<Plan>(&Plan::example(asked)).unwrap().chain_id;
        assert_eq!(chain_of(None), Some(11_155_111));
        for chain_id in [31_337, 8_453, 84_532] {
            assert_eq!(chain_of(Some(chain_id)), Some(chain_id));
        }
    }
}
