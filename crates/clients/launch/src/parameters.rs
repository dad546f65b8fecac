//! The script's environment, from a plan or from that of this process. `contracts/script/Parameters.sol` has the defaults.

use std::collections::BTreeMap;

use alloy::primitives::Address;
use iono_client::Result;
use toml::Value;

use crate::plan::{Plan, account, address, wrong};

/// The keys of a plan's `[delays]`, which the script reads in seconds.
const DELAYS: &str = "amendment_period challenge_window confirm_window drand_delay era_length fault_delay foundation_term holdback \
    judge_delay max_pause objection_period payment_delay rating_seconds slark_lock subnet_grace subnet_voting \
    timelock_delay unbonding verdict_delay voting_delay voting_grace voting_period";
/// The keys of a plan's `[parameters]`.
const OTHERS: &str = "amendments bid_blocks bracket case_deposit commission committees council drand \
    drand_genesis drand_key drand_period eigenlayer eigenlayer_strategies eigenlayer_tokens emission \
    foundation_threshold home_token match_fee min_deposit min_operator_weight miss_penalty operator_capacity \
    payer_fee pool_limit proposal_threshold rating_cents receiver_fee repeat_bp response_eras slark_capacity \
    slark_min_operators slark_min_weight slash_bp slash_limit spon_price spon_supply stablecoin stb subnet_quorum \
    subnet_threshold swap_router tier1_rebate voting_quorum weights";
/// The parameters that must be addresses. Forge would take its default in place of any other kind of value.
const ADDRESSES: &[&str] = &["stablecoin", "swap_router"];
/// The parameters that must be true or false, for the same reason.
const FLAGS: &[&str] = &["amendments", "committees", "council", "stb"];
/// The script's variables that a plan has elsewhere, or not at all.
const REST: &str = "address_book admin devnet foundation guardian launch";

/// Values by the name of their variable.
pub(crate) type Parameters = BTreeMap<String, String>;

/// All variables that the script reads.
pub(crate) fn names() -> impl Iterator<Item = String> {
    [DELAYS, OTHERS, REST].into_iter().flat_map(str::split_whitespace).map(str::to_uppercase)
}

pub(crate) fn from_environment() -> Parameters {
    names().filter_map(|name| std::env::var(&name).ok().map(|value| (name, value))).collect()
}

pub(crate) fn from_plan(plan: &Plan, deployer: Address) -> Result<Parameters> {
    let mut parameters = Parameters::new();
    let roles = &plan.roles;
    for (role, owner) in
        [("admin", &roles.admin), ("guardian", &roles.guardian), ("foundation", &roles.foundation)]
    {
        if let Some(owner) = owner {
            let owner = account(owner, deployer, &format!("roles.{role}"))?;
            parameters.insert(role.to_uppercase(), owner.to_string());
        }
    }
    for (name, value) in &plan.delays {
        let key = known("delays", name, DELAYS)?;
        let why = "it is a number of seconds, or a time such as \"7d\"";
        let seconds = seconds(value).ok_or_else(|| wrong(&key, why))?;
        parameters.insert(name.to_uppercase(), seconds.to_string());
    }
    for (name, value) in &plan.parameters {
        let key = known("parameters", name, OTHERS)?;
        let why = "it is a whole number, true, false, hex with 0x, or a list of these";
        if ADDRESSES.contains(&name.as_str()) {
            address(value.as_str().unwrap_or_default(), &key)?;
        } else if FLAGS.contains(&name.as_str()) && !value.is_bool() {
            return Err(wrong(&key, "it is true or false"));
        }
        parameters.insert(name.to_uppercase(), text(value).ok_or_else(|| wrong(&key, why))?);
    }
    Ok(parameters)
}

/// Fails unless the table can have this name. Returns the key with its table, as messages write it.
fn known(table: &str, name: &str, names: &str) -> Result<String> {
    let key = format!("{table}.{name}");
    let names: Vec<&str> = names.split_whitespace().collect();
    if names.contains(&name) {
        Ok(key)
    } else {
        Err(wrong(&key, format!("it is none of {}", names.join(", "))))
    }
}

pub(crate) fn seconds(value: &Value) -> Option<u32> {
    match value {
        Value::Integer(seconds) => (*seconds).try_into().ok(),
        Value::String(text) => {
            let time = humantime::parse_duration(text).ok().filter(|time| time.subsec_nanos() == 0)?;
            time.as_secs().try_into().ok()
        }
        _ => None,
    }
}

/// Forge takes the default for a value that it cannot read, so anything else is refused here.
fn text(value: &Value) -> Option<String> {
    match value {
        Value::Integer(number @ 0..) => Some(number.to_string()),
        Value::Boolean(flag) => Some(flag.to_string()),
        Value::String(text) => {
            let (digits, radix) = match text.strip_prefix("0x") {
                Some(digits) => (digits, 16),
                None => (text.as_str(), 10),
            };
            let is_number = !digits.is_empty() && digits.chars().all(|digit| digit.is_digit(radix));
            is_number.then(|| text.clone())
        }
        Value::Array(values) => Some(values.iter().map(text).collect::<Option<Vec<_>>>()?.join(",")),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    fn read(text: &str) -> Result<Parameters> {
        from_plan(&toml::from_str(text).unwrap(), Address::repeat_byte(0x11))
    }

    #[test]
    fn a_plan_can_set_all_that_the_script_reads() {
        let scripts = [
            include_str!("../../../../contracts/script/Parameters.sol"),
            include_str!("../../../../contracts/script/DeployLaunch.sol"),
        ];
        let calls = scripts.into_iter().flat_map(|script| script.split("vm.envOr(\"").skip(1));
        let read: BTreeSet<String> = calls.map(|call| call.split('"').next().unwrap().to_owned()).collect();
        assert_eq!(read, names().collect());
    }

    #[test]
    fn values_are_passed_as_the_script_reads_them() {
        let plan = "roles.admin = 'Deployer'\ndelays = { unbonding = '7d', holdback = 90 }\n\
                    parameters = { drand = true, emission = '8640000000000000000000', eigenlayer_tokens = [1, 2] }";
        let values: Vec<String> = read(plan).unwrap().into_values().collect();
        let admin = Address::repeat_byte(0x11).to_string();
        assert_eq!(values, [&admin, "true", "1,2", "8640000000000000000000", "90", "604800"]);
    }

    #[test]
    fn a_wrong_value_is_named() {
        for (plan, why) in [
            ("delays.unbond = '7d'", "none of amendment_period, "),
            ("parameters.unbonding = 5", "none of amendments, "),
            ("delays.holdback = '500ms'", "number of seconds"),
            ("delays.holdback = -1", "number of seconds"),
            ("parameters.commission = '20%'", "whole number"),
            ("parameters.commission = 0.2", "whole number"),
            ("parameters.council = 1", "true or false"),
            ("parameters.swap_router = '0x12'", "address"),
            ("roles.guardian = '0x0000000000000000000000000000000000000000'", "zero address"),
        ] {
            let message = read(plan).unwrap_err().message;
            assert!(message.contains(plan.split(' ').next().unwrap()) && message.contains(why), "{message}");
        }
    }
}
