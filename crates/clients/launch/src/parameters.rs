//! The environment variables by which the Foundry script `Deploy.s.sol` gets a market's parameters. They come from a
//! launch plan, or without one from the environment of this process. `contracts/script/Parameters.sol` has the
//! defaults.

mod kind;
mod review;
mod table;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use alloy::primitives::Address;
use iono_error::Result;
use toml::Value;

pub(crate) use self::review::{
    Phase, UsedValues, check_foundation, consequences, explain_refusal, resulting_values,
};
pub(crate) use self::table::MAX_BID_BLOCKS;
use self::table::{Parameter, Table};
use crate::plan::{Plan, account, wrong};
use crate::value::Origin;

/// The script's variables that are in no table of a plan.
const OTHER_VARIABLES: [&str; 6] =
    ["ADDRESS_BOOK", "ANNOUNCED_STAGE", "DEVNET", "LAUNCH", "SHOW_PARAMETERS", "STAGES"];

/// The variables that the script gets.
#[derive(Debug, Default)]
pub(crate) struct Parameters {
    has_plan: bool,
    by_variable: BTreeMap<String, Setting>,
}

#[derive(Debug)]
struct Setting {
    value: String,
    from: Origin,
}

impl Parameters {
    pub(crate) fn from_environment() -> Self {
        let mut parameters = Self::default();
        for name in names() {
            if let Ok(value) = std::env::var(&name) {
                parameters.set(&name, value, Origin::Environment);
            }
        }
        parameters
    }

    /// Checks every value, since forge would silently take the default for one that it cannot read.
    pub(crate) fn from_plan(plan: &Plan, deployer: Address) -> Result<Self> {
        let mut parameters = Self { has_plan: true, ..Self::default() };
        if let Some(stages) = plan.checked_stages()? {
            parameters.set("STAGES", stages.join(","), Origin::Plan);
        }
        let roles = &plan.roles;
        for (role, owner) in
            [("admin", &roles.admin), ("guardian", &roles.guardian), ("foundation", &roles.foundation)]
        {
            if let Some(owner) = owner {
                let owner = account(owner, deployer, &format!("roles.{role}"))?;
                parameters.set(&role.to_uppercase(), owner, Origin::Plan);
            }
        }
        for (table, name, value) in entries(plan) {
            let parameter = find(table, name)?;
            let text = parameter.kind.read(value).map_err(|why| wrong(&parameter.key(), why))?;
            parameters.set(&parameter.variable(), text, Origin::Plan);
        }
        Ok(parameters)
    }

    pub(crate) fn get(&self, variable: &str) -> Option<&str> {
        self.by_variable.get(variable).map(|setting| setting.value.as_str())
    }

    pub(crate) fn set(&mut self, variable: &str, value: impl ToString, from: Origin) {
        self.by_variable.insert(variable.to_owned(), Setting { value: value.to_string(), from });
    }

    /// Sets a variable unless it has a value already. Returns the value that it has afterwards.
    pub(crate) fn set_unless_given(&mut self, variable: &str, value: impl ToString, from: Origin) -> &str {
        let setting = Setting { value: value.to_string(), from };
        &self.by_variable.entry(variable.to_owned()).or_insert(setting).value
    }

    pub(crate) fn is_devnet(&self) -> bool {
        self.get("DEVNET") == Some("true")
    }

    pub(crate) fn set_devnet(&mut self, is_devnet: bool) {
        self.set("DEVNET", is_devnet, Origin::Default);
    }

    /// The names and values, in the order of the names.
    pub(crate) fn variables(&self) -> impl Iterator<Item = (&str, &str)> {
        self.by_variable.iter().map(|(name, setting)| (name.as_str(), setting.value.as_str()))
    }

    fn origin_of(&self, parameter: &Parameter) -> Origin {
        self.by_variable.get(&parameter.variable()).map_or(Origin::Default, |setting| setting.from)
    }

    /// The name under which the user sets a parameter.
    fn name_of(&self, parameter: &Parameter) -> String {
        if self.has_plan { parameter.key() } else { parameter.variable() }
    }
}

/// All variables that the script reads.
pub(crate) fn names() -> impl Iterator<Item = String> {
    table::all().map(|parameter| parameter.variable()).chain(OTHER_VARIABLES.map(str::to_owned))
}

/// Warnings about values that are allowed, but whose unit is probably not the one that was meant.
pub(crate) fn doubts(plan: &Plan) -> Vec<String> {
    let doubt = |(table, name, value)| {
        let parameter = find(table, name).ok()?;
        Some(format!("`{}`: {}", parameter.key(), parameter.kind.doubt(value)?))
    };
    entries(plan).filter_map(doubt).collect()
}

/// The table, name and value of each line in `[delays]` and `[parameters]`.
fn entries(plan: &Plan) -> impl Iterator<Item = (Table, &str, &Value)> {
    let delays = plan.delays.iter().map(|(name, value)| (Table::Delays, name.as_str(), value));
    let others = plan.parameters.iter().map(|(name, value)| (Table::Parameters, name.as_str(), value));
    delays.chain(others)
}

fn find(table: Table, name: &str) -> Result<Parameter> {
    let key = format!("{}.{name}", table.name());
    match table::all().find(|parameter| parameter.name == name) {
        Some(parameter) if parameter.table == table => Ok(parameter),
        Some(parameter) => Err(wrong(&key, format!("it belongs in [{}]", parameter.table.name()))),
        None => {
            let known = table::all().filter(|parameter| parameter.table == table);
            let mut known: Vec<&str> = known.map(|parameter| parameter.name).collect();
            known.sort_unstable();
            Err(wrong(&key, format!("it is none of {}", known.join(", "))))
        }
    }
}
