//! `iono admin rules`: the rules of rewards (SP-52).

use std::collections::BTreeMap;

use iono_admin::reward_rules::NextRules;
use iono_client::Result;
use serde_json::Value;

use crate::args::rewards::Rules;
use crate::commands::sent;
use crate::context::Context;
use crate::output::{Report, table};

pub(super) async fn run(context: &Context, args: Rules) -> Result<Report> {
    let client = context.client().await?;
    let mut rules = NextRules::read(client.chain()).await?;
    let Rules::Set { changes } = args else { return Ok(show(&rules)) };
    for change in &changes {
        rules.change(change)?;
    }
    let differences = rules.differences();
    if differences.is_empty() {
        return Ok(Report::new(&by_name(&rules), "the rules have these values already"));
    }
    // The split divides each era's new SPON among the kinds of rewards. The emission's schedule can have splits too,
    // and they win over the one in the rules.
    if rules.is_split_overridden().await {
        context.output.warn(
            "the emission's schedule has splits of its own, which count until `iono admin emission set` replaces it",
        );
    }
    let receipt = rules.send(client).await?;
    let text = format!("from era {} on: {}", rules.first_era(), differences.join(", "));
    Ok(sent::report(receipt, by_name(&rules), text))
}

fn show(rules: &NextRules) -> Report {
    let rows =
        rules.list().into_iter().map(|rule| vec![rule.name.clone(), rule.text(), rule.meaning.to_owned()]);
    Report::new(&by_name(rules), table(&["RULE", "VALUE", "WHAT"], rows))
}

fn by_name(rules: &NextRules) -> BTreeMap<String, Value> {
    rules.list().into_iter().map(|rule| (rule.name.replace('-', "_"), rule.value)).collect()
}
