//! `iono db`: replicated databases.

use alloy::primitives::B256;
use iono_client::Result;
use iono_client::time::format_timestamp;
use iono_functions::database::Query;
use iono_functions::{CallResult, Project};
use serde_json::{Value, json};

use super::function_view::agreement;
use super::functions::{caller, deploy, find};
use crate::args::functions::{Db, Name};
use crate::context::Context;
use crate::output::{Report, table};

pub(crate) async fn run(context: &Context, command: Db) -> Result<Report> {
    match command {
        Db::Create { name, nodes, size, rollout } => {
            let mut project = Project::database(&name, size)?;
            project.set_nodes(nodes);
            deploy(context, &project, rollout).await
        }
        Db::Exec { database, sql } => {
            let database = find(context, &database).await?;
            database.require_database().await?;
            Ok(rows(context, &database.request(None, sql.into_bytes().into()).await?.ok()?))
        }
        Db::Query { database, sql, params } => {
            let params =
                params.into_iter().map(|text| serde_json::from_str(&text).unwrap_or(Value::String(text)));
            Ok(rows(context, &read(context, &database, &Query::Sql(sql, params.collect())).await?))
        }
        Db::Log { database } => {
            let writes = find(context, &database).await?.writes().await?;
            let cells = writes.iter().map(|write| {
                let sql = write.sql.replace(char::is_control, " ");
                vec![
                    write.number.to_string(),
                    format_timestamp(write.time * 1_000),
                    write.caller.to_string(),
                    sql,
                ]
            });
            Ok(Report::new(&writes, table(&["WRITE", "TIME", "BY", "SQL"], cells)))
        }
        Db::Audit { database, all } => {
            let result =
                read(context, &database, &if all { Query::Digest } else { Query::Audit(B256::random()) })
                    .await?;
            let others: Vec<String> = result
                .unpaid
                .iter()
                .map(|provider| format!("\nprovider {provider} proves nothing"))
                .collect();
            Ok(Report::new(&result, format!("{}\n{}{}", result.output, agreement(&result), others.concat())))
        }
    }
}

async fn read(context: &Context, database: &Name, query: &Query) -> Result<CallResult> {
    caller(context, find(context, database).await?, None).await?.query(query).await?.ok()
}

fn rows(context: &Context, result: &CallResult) -> Report {
    context.output.note(&agreement(result));
    let mut answer =
        json!({"call": result.call, "price": result.price, "paid": result.paid, "unpaid": result.unpaid});
    let output: serde_json::Map<String, Value> = serde_json::from_slice(&result.output).unwrap_or_default();
    output.into_iter().for_each(|(key, value)| answer[key] = value);
    let cells = |list: &Value| -> Vec<String> {
        let text = |value: &Value| {
            value.as_str().map_or_else(|| value.to_string(), |text| text.replace(char::is_control, " "))
        };
        list.as_array().into_iter().flatten().map(text).collect()
    };
    let (columns, rows) =
        (cells(&answer["columns"]), answer["rows"].as_array().into_iter().flatten().map(cells));
    let head: Vec<&str> = columns.iter().map(String::as_str).collect();
    let text =
        if head.is_empty() { format!("{} rows changed", answer["changes"]) } else { table(&head, rows) };
    Report::new(&answer, text)
}
