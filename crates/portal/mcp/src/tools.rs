//! All tools. The modules below have those of jobs, leases and services.

pub(crate) mod jobs;
mod leases;
mod services;

use iono_jobs::Template;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::json;

use crate::effect::Effect;
use crate::reply::Reply;
use crate::tool::Tool;

/// The request of a tool without arguments of its own.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Nothing {}

pub(crate) fn all() -> Vec<Tool> {
    [market_and_money(), jobs::all(), leases::all(), services::all()].into_iter().flatten().collect()
}

fn market_and_money() -> Vec<Tool> {
    vec![
        Tool::new(
            "get_market",
            Effect::Reads,
            "Free GPUs and capacity by region, and recent prices.",
            |operations, (), filter| async move {
                // The list of providers can have thousands of entries.
                let market = operations.market(filter).await?;
                Reply::new(json!({
                    "providers": market.providers.len(),
                    "gpus": market.gpus,
                    "regions": market.regions,
                    "prices": market.prices,
                    "unit": market.unit,
                }))
            },
        ),
        Tool::new(
            "list_templates",
            Effect::Reads,
            "Well-known programs that need only a few parameters, for run_job, rent_lease and start_service.",
            |_, (), Nothing {}| async { Reply::new(Template::all()) },
        ),
        Tool::new(
            "get_spending",
            Effect::Reads,
            "The limit of what these tools may spend, what is left of it, and the key that pays.",
            |operations, (), Nothing {}| async move {
                let payer = operations.payer().await?.to_string();
                Ok(Reply::new(operations.spending())?.with_fact("paid_with", &payer))
            },
        ),
        Tool::new(
            "get_costs",
            Effect::Reads,
            "All that the user's key has paid in a period.",
            |operations, (), query| async move { Reply::new(operations.costs(query).await?) },
        ),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_schema_stands_alone_and_offers_no_withheld_field() {
        for tool in all() {
            let schema = tool.definition.schema_as_json_value();
            assert!(!schema.to_string().contains("$ref"), "{}", tool.definition.name);
            assert!(schema["properties"].get("file").is_none(), "{}", tool.definition.name);
        }
        let exec = all().into_iter().find(|tool| tool.definition.name == "exec_in_lease").unwrap();
        assert_eq!(exec.definition.schema_as_json_value()["required"], json!(["command", "lease"]));
    }
}
