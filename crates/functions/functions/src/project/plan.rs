//! From a project's settings to the terms of a version (SS-6).

use std::path::PathBuf;

use alloy::primitives::aliases::{U24, U96};
use alloy::primitives::{Address, U256};
use iono_bindings::FunctionTerms;
use iono_client::Result;
use iono_client::token::Token;

use super::{Project, invalid};
use crate::contract::{JOIN_GAS, report_gas};
use crate::definition::{Code, Definition};
use crate::manifest::Secrets;
use crate::settings::Text;
use crate::split::Split;

const MAX_CALLBACK_GAS: u32 = 5_000_000;
/// Seconds for the report's transaction, and for each confirmation.
const DELIVERY_SECONDS: (u64, u64) = (210, 12);
/// The contract's limit.
const MAX_TIMEOUT: u64 = 3_599;

/// All that a version is made of.
#[derive(Debug, Clone)]
pub(crate) struct Plan {
    pub(crate) definition: Definition,
    pub(crate) terms: FunctionTerms,
    /// Of each node.
    pub(crate) secrets: Vec<Secrets>,
    /// Of the definition's files; none if the nodes have them from each other.
    pub(crate) paths: Vec<PathBuf>,
    /// Who may call besides the owner; `None` keeps the list.
    pub(crate) callers: Option<Vec<Address>>,
    /// The most for a node's lease, in whole tokens an hour.
    pub(crate) rent: String,
    pub(crate) delay: u32,
}

/// What gas costs at a price in wei, where 1e18 wei cost `native`.
fn gas_cost(gas: u64, price: u128, native: U256) -> U256 {
    (U256::from(gas) * U256::from(price)).saturating_mul(native).div_ceil(U256::from(10_u64.pow(18)))
}

/// What a node gets for joining.
pub(crate) fn join_fee(native: U256, gas_price: u128) -> U96 {
    U96::saturating_from(gas_cost(JOIN_GAS, gas_price, native))
}

impl Project {
    /// For a token, and the chain's present gas price in wei. The prices of work are costs, to which a split adds its margins.
    pub(crate) async fn plan(&self, token: &Token, gas_price: u128, split: Split) -> Result<Plan> {
        let (mut definition, secrets) = (self.definition()?, self.secrets()?);
        if let Code::Container { image, .. } = &mut definition.code {
            self.pin(image).await?;
        }
        let s = &self.settings;
        let amount = |value: &Option<Text>, key: &str, microdollars: u128| match value {
            Some(text) => text.decimal(key, token.decimals),
            None => Ok(in_units(token, microdollars)),
        };
        let price = |value: &Option<Text>, key: &str, microdollars| {
            amount(value, key, microdollars).map(|cost| split.price(cost))
        };
        definition.second_price = price(&s.prices.second, "second", 20).map_err(invalid)?;
        definition.request_price = price(&s.prices.request, "request", 10).map_err(invalid)?;
        let prices = [
            price(&s.prices.validation, "validation", 2 * secrets.len() as u128),
            price(&s.prices.validation_floor, "validation_floor", 1),
            amount(&s.prices.native, "native", 4_000_000_000)
                .map(|native| split.gross(U256::from(native)).saturating_to()),
        ];
        let terms = self.terms(&definition, secrets.len(), prices, gas_price).map_err(invalid)?;
        let callers = s.callers.iter().flatten().map(|caller| caller.address("callers"));
        Ok(Plan {
            definition,
            terms,
            secrets,
            paths: self.paths(),
            callers: Some(callers.collect::<Result<_, _>>().map_err(invalid)?),
            rent: token.plain(U256::from(amount(&s.prices.rent, "rent", 50_000).map_err(invalid)?)),
            delay: s.delay.as_ref().map_or(Ok(0), |delay| delay.seconds("delay")).map_err(invalid)?,
        })
    }

    fn terms(
        &self,
        definition: &Definition,
        nodes: usize,
        [validation, floor, native]: [Result<u128, String>; 3],
        gas_price: u128,
    ) -> Result<FunctionTerms, String> {
        let (s, native) = (&self.settings, U256::from(native?));
        let callback_gas = s.callback_gas.unwrap_or(300_000);
        if callback_gas > MAX_CALLBACK_GAS {
            return Err(format!("`callback_gas`: at most {MAX_CALLBACK_GAS} is allowed"));
        }
        let max_gas_price =
            s.max_gas_price.as_ref().map_or(Ok(gas_price * 2), |gwei| gwei.decimal("max_gas_price", 9))?;
        let narrow =
            |amount: U256| U96::checked_from_limbs_slice(amount.as_limbs()).ok_or("a price is too high");
        let (validators, share) = validation_shares(validation?, floor?, nodes);
        let timeout = definition.round_time().as_secs()
            + DELIVERY_SECONDS.0
            + DELIVERY_SECONDS.1 * u64::from(definition.confirmations);
        Ok(FunctionTerms {
            maxBill: narrow(U256::from(definition.max_bill()))?,
            validationShare: narrow(U256::from(share))?,
            ownerFee: s.fee.as_ref().map_or(Ok(0), |fee| fee.percent("fee"))?,
            timeout: timeout.min(MAX_TIMEOUT) as u16,
            validators: validators as u8,
            allowedOnly: s.callers.is_some() || s.database,
            gasCap: narrow(gas_cost(report_gas(callback_gas, nodes, 0), max_gas_price, native))?,
            gasRate: narrow(native)?,
            callbackGas: callback_gas,
            minStake: U24::saturating_from(s.min_stake),
            trustTier: s.trust_tier.unwrap_or(7),
            receiver: s
                .receiver
                .as_ref()
                .map_or(Ok(Address::ZERO), |receiver| receiver.address("receiver"))?,
            joinFee: join_fee(native, gas_price),
        })
    }
}

/// How many nodes share the validation fee, and what each gets: all, unless that is below the floor.
fn validation_shares(fee: u128, floor: u128, nodes: usize) -> (usize, u128) {
    let validators = usize::try_from(fee / floor.max(1)).map_or(nodes, |most| most.min(nodes));
    (validators, fee.checked_div(validators as u128).unwrap_or(0))
}

/// By the market's price of the token, rounded up.
fn in_units(token: &Token, microdollars: u128) -> u128 {
    let scaled = U256::from(microdollars * 100) * U256::from(10).pow(U256::from(token.decimals));
    scaled.div_ceil(U256::from(token.price.max(1))).saturating_to()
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
