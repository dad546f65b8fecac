//! Deploys the market: by the Foundry script with any parameters, or from its record with the default ones.

pub(crate) mod record;
pub(crate) mod script;
