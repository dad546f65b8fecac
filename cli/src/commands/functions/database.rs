//! `iono db`: replicated databases, which are functions.

use alloy::primitives::B256;
use iono_client::Result;
use iono_functions::database::Query;
use iono_functions::{CallResult, Project};
use serde_json::{Map, Value, json};

use super::view::agreement;
use super::{calls, find, versions};
use crate::args::functions::Db;
use crate::commands::text::date;
use crate::context::Context;
use crate::output::{Report, table};

pub(crate) async fn run(context: &Context, command: Db) -> Result<Report> {
    match command {
        Db::Create { name, nodes, size, rollout } => {
            let mut project = Project::database(&name, size)?;
            project.set_nodes(nodes);
            versions::deploy(context, &project, rollout).await
        }
        Db::Exec { database, sql } => {
            let database = find(context, &database.name).await?;
            database.require_database().await?;
            let result = database.request(None, sql.into_bytes().into()).await?.ok()?;
            Ok(report_rows(context, &result))
        }
        Db::Query { database, sql, params } => {
            let query = Query::Sql(sql, params.into_iter().map(parse_parameter).collect());
            let result = read(context, &database.name, &query).await?;
            Ok(report_rows(context, &result))
        }
        Db::Log { database } => log(context, &database.name).await,
        Db::Audit { database, all } => audit(context, &database.name, all).await,
    }
}

/// Parses a parameter of an SQL statement. A parameter that is not JSON is a text, so that it needs no quotes.
fn parse_parameter(text: String) -> Value {
    serde_json::from_str(&text).unwrap_or(Value::String(text))
}

async fn read(context: &Context, name: &str, query: &Query) -> Result<CallResult> {
    let database = find(context, name).await?;
    let caller = calls::caller(context, database, None).await?;
    caller.query(query).await?.ok()
}

async fn log(context: &Context, name: &str) -> Result<Report> {
    let writes = find(context, name).await?.writes().await?;
    let rows = writes.iter().map(|write| {
        vec![write.number.to_string(), date(write.time), write.caller.to_string(), one_line(&write.sql)]
    });
    Ok(Report::new(&writes, table(&["WRITE", "TIME", "BY", "SQL"], rows)))
}

/// Has each node hash its rows: all of them, or those that a fresh random seed chooses. A node that is left out of the
/// agreed result is "unpaid", and has not proven that it holds the rows.
async fn audit(context: &Context, name: &str, all: bool) -> Result<Report> {
    let query = if all { Query::Digest } else { Query::Audit(B256::random()) };
    let result = read(context, name, &query).await?;
    let mut text = format!("{}\n{}", result.output, agreement(&result));
    for provider in &result.unpaid {
        text += &format!("\nprovider {provider} proves nothing");
    }
    Ok(Report::new(&result, text))
}

/// Reports the result of a database call. The JSON has the facts of the call, and beside them the fields of the
/// database's answer.
fn report_rows(context: &Context, result: &CallResult) -> Report {
    context.output.note(&agreement(result));
    let mut document =
        json!({"call": result.call, "price": result.price, "paid": result.paid, "unpaid": result.unpaid});
    let answer: Map<String, Value> = serde_json::from_slice(&result.output).unwrap_or_default();
    for (key, value) in answer {
        document[key] = value;
    }
    let columns = cells(&document["columns"]);
    if columns.is_empty() {
        return Report::new(&document, format!("{} rows changed", document["changes"]));
    }
    let head: Vec<&str> = columns.iter().map(String::as_str).collect();
    let rows = elements(&document["rows"]).iter().map(cells);
    Report::new(&document, table(&head, rows))
}

fn cells(row: &Value) -> Vec<String> {
    let cell = |value: &Value| match value {
        Value::String(text) => one_line(text),
        other => other.to_string(),
    };
    elements(row).iter().map(cell).collect()
}

/// The elements of an array. Any other value has none.
fn elements(value: &Value) -> &[Value] {
    value.as_array().map(Vec::as_slice).unwrap_or_default()
}

fn one_line(text: &str) -> String {
    text.replace(char::is_control, " ")
}
