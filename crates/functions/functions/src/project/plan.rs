//! From a project's settings to the terms of a version (SS-6).
//!
//! The settings state what nodes keep. A market may *split* call fees, taking a share of what nodes earn, and the
//! published prices are then higher by that share. Besides its bill for the work, a call pays a *validation fee*, which
//! is shared by the nodes that the call's id draws as validators.

use std::path::PathBuf;

use alloy::primitives::aliases::{U24, U96};
use alloy::primitives::{Address, U256};
use iono_bindings::FunctionTerms;
use iono_client::Result;
use iono_client::token::Token;
use iono_function_protocol::contract::WEI_PER_NATIVE_TOKEN;
use iono_function_protocol::definition::{Code, Definition, FullDefinition};
use iono_function_protocol::gas::{GasMarket, GasPrice};
use iono_function_protocol::split::Split;

use super::gas_terms::{GasSettings, GasTerms};
use super::{Project, invalid};
use crate::manifest::Secrets;
use crate::settings::{PriceSettings, Settings, Text};

const MAX_CALLBACK_GAS: u32 = 5_000_000;
/// The worst trust tier, which admits every provider.
const DEFAULT_TRUST_TIER: u8 = 7;
const GWEI_DECIMALS: u8 = 9;

/// The time that a call's deadline allows for the report's transaction.
const DELIVERY_SECS: u64 = 210;
/// The time that a call's deadline allows for each confirmation of a request. It is a block of Ethereum, the slowest
/// chain, so that a version outlasts any change of the block time.
const SECS_PER_CONFIRMATION: u64 = 12;
/// The longest timeout that the contract takes.
const MAX_TIMEOUT_SECS: u64 = 3_599;

// The defaults of the keys under `prices`, in millionths of a dollar.
const DEFAULT_HOURLY_RENT: u128 = 50_000;
const DEFAULT_SECOND: u128 = 20;
const DEFAULT_REQUEST: u128 = 10;
const DEFAULT_VALIDATION_PER_NODE: u128 = 2;
const DEFAULT_VALIDATION_FLOOR: u128 = 1;
const DEFAULT_NATIVE_TOKEN: u128 = 4_000_000_000;
/// The market states a token's price in units of 1e-8 dollars.
const PRICE_UNITS_PER_MICRODOLLAR: u128 = 100;

/// All that a version is made of.
#[derive(Debug, Clone)]
pub(crate) struct Plan {
    pub(crate) definition: FullDefinition,
    pub(crate) terms: FunctionTerms,
    /// Whether the owner has named `prices.native`. The default follows the feeds, and so changes all the time.
    pub(crate) names_gas_rate: bool,
    /// The secrets of each node. It has one entry for each node, also if there are no secrets.
    pub(crate) secrets: Vec<Secrets>,
    /// Where the definition's files are on this machine. It is empty if the nodes get them from each other.
    pub(crate) paths: Vec<PathBuf>,
    /// Who may call besides the owner. `None` keeps the present list.
    pub(crate) callers: Option<Vec<Address>>,
    /// The most that one node's lease may cost, in whole tokens.
    pub(crate) max_hourly_rent: String,
    /// The seconds from the last join of a later version to its start.
    pub(crate) delay: u32,
}

/// The keys under `prices` that go into a version, in the smallest unit of its token.
struct Prices {
    second: u128,
    request: u128,
    /// The fee for validation, which the validators of a call share.
    validation: u128,
    /// The smallest share of the fee for validation that one validator gets.
    validation_floor: u128,
}

impl Project {
    /// Fails if no node would join at this gas price.
    pub(crate) fn require_cap_above(&self, present: GasPrice) -> Result<()> {
        let Some(cap) = &self.settings.max_gas_price else { return Ok(()) };
        let cap_wei = cap.decimal("max_gas_price", GWEI_DECIMALS).map_err(invalid)?;
        if U256::from(cap_wei) >= present.total() {
            return Ok(());
        }
        let gwei = f64::from(present.total()) / 1e9;
        let why = format!("`max_gas_price` is below the present {gwei:.3} gwei, so no node would join");
        Err(invalid(why).hint("raise it or wait; `iono fn repair` extends leases meanwhile"))
    }

    /// The plan for this token, at the chain's present prices of gas.
    pub(crate) async fn plan(&self, token: &Token, gas: GasMarket, split: Split) -> Result<Plan> {
        let mut definition = self.definition()?;
        let secrets = self.secrets()?;
        if let Code::Container { image, .. } = &mut definition.base.code {
            self.pin(image).await?;
        }
        let settings = &self.settings;
        let nodes = secrets.len();
        let prices = Prices::of(&settings.prices, token, split, nodes).map_err(invalid)?;
        definition.base.second_price = prices.second;
        definition.base.request_price = prices.request;
        let kept = gas_settings(settings, &definition, token).map_err(invalid)?.terms(&gas);
        let offer =
            GasTerms { rate: split.gross(kept.rate), rate_of_cap: split.gross(kept.rate_of_cap), ..kept };
        let terms = terms(settings, &definition, nodes, &prices, offer, &gas).map_err(invalid)?;

        let mut callers = Vec::new();
        for caller in settings.callers.iter().flatten() {
            callers.push(caller.address("callers").map_err(invalid)?);
        }
        let rent =
            amount(settings.prices.rent.as_ref(), "rent", DEFAULT_HOURLY_RENT, token).map_err(invalid)?;
        let delay = match &settings.delay {
            Some(delay) => delay.seconds("delay").map_err(invalid)?,
            None => 0,
        };
        Ok(Plan {
            definition,
            terms,
            names_gas_rate: settings.prices.native.is_some(),
            secrets,
            paths: self.paths(),
            callers: Some(callers),
            max_hourly_rent: token.plain(U256::from(rent)),
            delay,
        })
    }
}

impl Prices {
    /// The prices of a version with these settings. The settings state what nodes keep. If the market splits call fees,
    /// the prices are higher by what it takes.
    fn of(settings: &PriceSettings, token: &Token, split: Split, nodes: usize) -> Result<Self, String> {
        let price_of_work = |setting: &Option<Text>, key: &str, default: u128| {
            amount(setting.as_ref(), key, default, token).map(|cost| split.price(cost))
        };
        let second = price_of_work(&settings.second, "second", DEFAULT_SECOND)?;
        let request = price_of_work(&settings.request, "request", DEFAULT_REQUEST)?;
        let default_validation = DEFAULT_VALIDATION_PER_NODE * nodes as u128;
        Ok(Self {
            second,
            request,
            validation: price_of_work(&settings.validation, "validation", default_validation)?,
            validation_floor: price_of_work(
                &settings.validation_floor,
                "validation_floor",
                DEFAULT_VALIDATION_FLOOR,
            )?,
        })
    }
}

/// A price in the token's smallest unit. A default is converted at the market's price of the token, rounded up.
fn amount(
    setting: Option<&Text>,
    key: &str,
    default_microdollars: u128,
    token: &Token,
) -> Result<u128, String> {
    if let Some(whole_tokens) = setting {
        return whole_tokens.decimal(key, token.decimals);
    }
    let units_per_token = U256::from(10).pow(U256::from(token.decimals));
    let value = U256::from(default_microdollars * PRICE_UNITS_PER_MICRODOLLAR);
    Ok((value * units_per_token).div_ceil(U256::from(token.price.max(1))).saturating_to())
}

fn gas_settings(settings: &Settings, definition: &Definition, token: &Token) -> Result<GasSettings, String> {
    let native_token = settings.prices.native.as_ref().map(|price| price.decimal("native", token.decimals));
    let max_price = settings.max_gas_price.as_ref().map(|gwei| gwei.decimal("max_gas_price", GWEI_DECIMALS));
    Ok(GasSettings {
        is_first_format: definition.is_first_format(),
        native_token: native_token.transpose()?.map(U256::from),
        released_native_token: U256::from(amount(None, "native", DEFAULT_NATIVE_TOKEN, token)?),
        max_wei_per_gas: max_price.transpose()?,
    })
}

fn terms(
    settings: &Settings,
    definition: &Definition,
    nodes: usize,
    prices: &Prices,
    gas: GasTerms,
    market: &GasMarket,
) -> Result<FunctionTerms, String> {
    let callback_gas = settings.callback_gas.unwrap_or_else(|| market.node_gas.default_callback());
    if callback_gas > MAX_CALLBACK_GAS {
        return Err(format!("`callback_gas`: at most {MAX_CALLBACK_GAS} is allowed"));
    }
    let report_gas = market.node_gas.report(callback_gas, nodes, 0);
    let gas_cap = gas_cost(report_gas, gas.max_wei_per_gas, gas.rate_of_cap);
    let (validators, validation_share) = validation_shares(prices.validation, prices.validation_floor, nodes);
    let confirming = SECS_PER_CONFIRMATION * u64::from(definition.confirmations);
    let timeout = confirming + definition.round_time().as_secs() + DELIVERY_SECS;

    let to_u96 = |amount: U256| U96::checked_from_limbs_slice(amount.as_limbs()).ok_or("a price is too high");
    Ok(FunctionTerms {
        maxBill: to_u96(U256::from(definition.max_bill()))?,
        validationShare: to_u96(U256::from(validation_share))?,
        ownerFee: settings.fee.as_ref().map_or(Ok(0), |fee| fee.percent("fee"))?,
        timeout: timeout.min(MAX_TIMEOUT_SECS) as u16,
        validators: validators as u8,
        // Every request to a database is a write, so strangers may not send any.
        allowedOnly: settings.callers.is_some() || settings.database,
        gasCap: to_u96(gas_cap)?,
        gasRate: to_u96(gas.rate)?,
        callbackGas: callback_gas,
        minStake: U24::saturating_from(settings.min_stake),
        trustTier: settings.trust_tier.unwrap_or(DEFAULT_TRUST_TIER),
        receiver: settings
            .receiver
            .as_ref()
            .map_or(Ok(Address::ZERO), |receiver| receiver.address("receiver"))?,
        joinFee: join_fee(gas.rate, market),
    })
}

/// What a node gets for joining, in the function's token.
pub(crate) fn join_fee(native_token_price: U256, market: &GasMarket) -> U96 {
    U96::saturating_from(gas_cost(market.node_gas.joining(), market.wei_per_gas, native_token_price))
}

/// What gas costs in the function's token, rounded up.
fn gas_cost(gas: u64, wei_per_gas: u128, native_token_price: U256) -> U256 {
    let wei = U256::from(gas) * U256::from(wei_per_gas);
    wei.saturating_mul(native_token_price).div_ceil(U256::from(WEI_PER_NATIVE_TOKEN))
}

/// How many nodes share the validation fee, and what each gets. All do, unless a share would be below the floor.
fn validation_shares(fee: u128, floor: u128, nodes: usize) -> (usize, u128) {
    let affordable = fee / floor.max(1);
    let validators = affordable.min(nodes as u128);
    (validators as usize, fee.checked_div(validators).unwrap_or(0))
}

#[cfg(test)]
mod tests {
    /// SS-6.
    #[test]
    fn validators_are_drawn_when_shares_would_be_below_the_floor() {
        for (fee, floor, expected) in
            [(100, 10, (4, 25)), (100, 40, (2, 50)), (100, 101, (0, 0)), (0, 0, (0, 0))]
        {
            assert_eq!(super::validation_shares(fee, floor, 4), expected);
        }
    }
}
