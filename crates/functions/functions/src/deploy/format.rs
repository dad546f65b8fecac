//! A function's definition has one of two formats. The second can do more, but providers and callers of 0.3.0 read
//! only the first. This module chooses the format for a project that names none.
//!
//! A function that has a version keeps that version's format. A new one gets the second, unless it can only find
//! enough providers by including some that serve only the first.

use iono_client::{ErrorKind, Result};
use iono_function_protocol::definition::{Code, Definition, FORMAT as FIRST_FORMAT};

use super::Rollout;
use crate::function::Functions;
use crate::placement::{draw_providers, has_outdated_provider};
use crate::project::Project;

/// Whether a rollout that is planned in the second format has to take the first.
pub(super) async fn needs_first_format(rollout: &Rollout<'_>) -> Result<bool> {
    let function = rollout.function;
    if !function.info.latest.is_zero() {
        match function.version(function.info.latest).await {
            // Its callers may read no later format, and its code may rely on the one that it has.
            Ok(latest) => return Ok(latest.definition.is_first_format()),
            // A definition that cannot be decoded must not keep its owner from replacing it.
            Err(error) if error.kind == ErrorKind::Refused => {}
            Err(error) => return Err(error),
        }
    }
    if providers_for(rollout).await?.is_some() {
        return Ok(false);
    }
    let mut plan = rollout.plan.clone();
    plan.definition.base.format = FIRST_FORMAT;
    let in_first_format = Rollout::new(function, &plan, rollout.options, rollout.payer);
    let Some(providers) = providers_for(&in_first_format).await? else { return Ok(false) };
    // The second draw may have succeeded only because a provider answered that was silent in the first. Later
    // versions keep the format, so the old one is chosen only if a drawn provider really serves no other.
    has_outdated_provider(function, &providers).await
}

/// Providers that could take all nodes; `None` if there are too few.
async fn providers_for(rollout: &Rollout<'_>) -> Result<Option<Vec<u32>>> {
    let Rollout { function, plan, options, payer, .. } = rollout;
    let nodes = plan.secrets.len();
    match draw_providers(function, plan, nodes, &options.replace, &options.providers, payer.renews).await {
        Ok(bidders) => Ok(Some(bidders.concat())),
        Err(error) if error.kind == ErrorKind::NoMatch => Ok(None),
        Err(error) => Err(error),
    }
}

impl Functions {
    /// A warning if a project was deployed in the first format without naming it.
    pub async fn format_warning(&self, project: &Project) -> Result<Option<String>> {
        if project.accepts_first_format() {
            return Ok(None);
        }
        let function = self.find(project.name()).await?;
        let definition = function.version(function.info.latest).await?.definition;
        Ok(definition.is_first_format().then(|| warning_of_first_format(&definition)))
    }
}

fn warning_of_first_format(definition: &Definition) -> String {
    let mut drawbacks = "gas is repaid at a fixed price".to_owned();
    if matches!(definition.code, Code::Wasm(_) | Code::Container { .. }) {
        drawbacks += ", and the code does not see its caller";
    }
    if matches!(definition.code, Code::Wasm(_)) && !definition.hosts.is_empty() {
        drawbacks += "; after a retry, an API can take one request for two";
    }
    format!(
        "the function has format 1, which providers and callers of 0.3.0 need: {drawbacks}; \
         in function.yaml, `format: 2` changes that and `format: 1` accepts it"
    )
}
