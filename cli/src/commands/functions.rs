//! `iono fn`: trusted functions.

use std::io::{IsTerminal as _, Read as _};
use std::net::Ipv4Addr;
use std::path::Path;

use alloy::primitives::{Address, Bytes};
use futures::{StreamExt as _, stream};
use iono_client::time::format_timestamp;
use iono_client::{Error, ErrorContext as _, ErrorKind, Result};
use iono_functions::starters::{self, Language as Starter};
use iono_functions::{CallResult, Caller, DeployOptions, Deployed, Function, Functions, Project, Spender};
use iono_lease_api::LogQuery;
use serde_json::json;

use super::{function_cases, function_cost, function_view};
use crate::args::functions::{Folder, Function as Command, Input, Language, Name, Rollout};
use crate::context::Context;
use crate::output::{Report, write_out};

/// Above every limit of an input.
const MAX_INPUT_FILE: u64 = 2 << 20;

pub(crate) async fn run(context: &Context, command: Command) -> Result<Report> {
    match command {
        Command::New { name, lang } => new(&name, lang),
        Command::Try { input, folder } => {
            let (input, project) = (read_input(&input)?, built(context, &folder, None).await?);
            Ok(function_view::trial(&project.try_call(&input).await?))
        }
        Command::Deploy { folder, nodes, rollout } => {
            deploy(context, &built(context, &folder, nodes).await?, rollout).await
        }
        Command::Call { function, input, chain, payer } => {
            let (input, function) = (read_input(&input)?, find(context, &function).await?);
            let result = if chain {
                function.request(payer, input).await?
            } else {
                caller(context, function, payer).await?.call(input).await?
            };
            print_output(context, result)
        }
        Command::Budget { function, amount, chain, caller, triggers } => {
            let (function, caller) =
                (find(context, &function).await?, caller.unwrap_or(context.address().await?));
            let spender = match (triggers, chain) {
                (true, _) => Spender::Triggers,
                (_, true) => Spender::Chain(caller),
                _ => Spender::Key(caller),
            };
            let (transactions, budgets) = (function.fill(spender, &amount).await?, function.budgets().await?);
            Ok(Report::new(
                &json!({"budgets": budgets, "transactions": transactions}),
                function_view::budgets(&budgets),
            ))
        }
        Command::Logs { function, follow, tail } => {
            logs(context, &find(context, &function).await?, follow, tail).await
        }
        Command::Show { function: None } => function_view::list(context).await,
        Command::Show { function: Some(name) } => {
            Ok(function_view::one(&find(context, &Name { name }).await?.summary().await?))
        }
        Command::Repair { function, rollout } => {
            let (function, progress) = (find(context, &function).await?, context.output.progress());
            let progress = |text: &str| progress.wait(text);
            let mut deployed = function.repair(&options(context, rollout, &progress).await?).await?;
            deployed.transactions.extend(function.claim_fees().await?);
            Ok(report_deployed(&deployed))
        }
        Command::Cost(args) if args.paper => Ok(function_cost::of_paper(&args)),
        Command::Cost(args) => {
            function_cost::of_project(context, &built(context, &args.folder, args.nodes).await?, &args).await
        }
        Command::Serve { function, port, payer } => {
            serve(context, caller(context, find(context, &function).await?, payer).await?, port).await
        }
        Command::Case(args) => function_cases::run(context, args).await,
        Command::Close { function } => {
            let progress = context.output.progress();
            let closed = find(context, &function).await?.close(&|text| progress.wait(text)).await?;
            let rest = closed.repeat_at.map_or("no budget is left".to_owned(), |time| {
                format!(
                    "budgets hold {} until {}: run this again then",
                    closed.remaining,
                    format_timestamp(time * 1_000)
                )
            });
            let leases = if closed.leases.is_empty() {
                ""
            } else {
                "; open calls still need leases, which that also closes"
            };
            Ok(Report::new(&closed, format!("withdrew {}; {rest}{leases}", closed.withdrawn)))
        }
    }
}

pub(super) async fn find(context: &Context, function: &Name) -> Result<Function> {
    Functions::of(context.client().await?)?.find(&function.name).await
}

pub(super) async fn caller(context: &Context, function: Function, payer: Option<Address>) -> Result<Caller> {
    if context.global.dry_run {
        return Err(Error::new(
            ErrorKind::Usage,
            "a call over HTTP has no transaction for --dry-run to show",
        ));
    }
    Ok(Caller::new(function, context.signer().await?, payer))
}

pub(super) async fn built(context: &Context, folder: &Folder, nodes: Option<usize>) -> Result<Project> {
    let mut project = Project::open(&folder.dir)?;
    nodes.into_iter().for_each(|nodes| project.set_nodes(nodes));
    if project.build_command().is_some() && !folder.no_build {
        context.output.note(&format!("building {}", project.name()));
        project.build().await?;
    }
    Ok(project)
}

pub(super) async fn deploy(context: &Context, project: &Project, rollout: Rollout) -> Result<Report> {
    let (functions, progress) = (Functions::of(context.client().await?)?, context.output.progress());
    let progress = |text: &str| progress.wait(text);
    Ok(report_deployed(&functions.deploy(project, &options(context, rollout, &progress).await?).await?))
}

async fn options<'a>(
    context: &Context,
    rollout: Rollout,
    progress: &'a (dyn Fn(&str) + Sync),
) -> Result<DeployOptions<'a>> {
    let Rollout { budget, duration, token, providers, replace } = rollout;
    let (token, duration) =
        (token.or(context.config.token.clone()), duration.as_secs().try_into().unwrap_or(u32::MAX));
    Ok(DeployOptions { key: context.signer().await?, token, budget, duration, providers, replace, progress })
}

fn report_deployed(deployed: &Deployed) -> Report {
    let Deployed { name, id, number, starts_at, leases, old_leases, .. } = deployed;
    let start = format_timestamp(starts_at * 1_000);
    let mut text =
        format!("{name}: version {number} has {} nodes, and takes calls from {start}\nid {id}", leases.len());
    if !old_leases.is_empty() {
        text += &format!(
            "\n{} leases of the version before still cost rent: run `iono fn repair {name}` after that",
            old_leases.len()
        );
    }
    Report::new(deployed, text)
}

fn new(name: &str, language: Language) -> Result<Report> {
    let starter = match language {
        Language::Js => Starter::JavaScript,
        Language::Python => Starter::Python,
        Language::Go => Starter::Go,
        Language::Container => Starter::Container,
    };
    let files = starters::write(name, starter, Path::new(name))?;
    let text = format!("wrote {} in {name}/; next: cd {name} && iono fn try Ada", files.join(", "));
    Ok(Report::new(&json!({"folder": name, "files": files}), text))
}

fn read_input(Input { input, hex, file }: &Input) -> Result<Bytes> {
    let (text, mut bytes) = (input.as_deref().unwrap_or_default(), Vec::new());
    match file {
        Some(file) => {
            let read =
                std::fs::File::open(file).and_then(|open| open.take(MAX_INPUT_FILE).read_to_end(&mut bytes));
            read.or_fail(ErrorKind::Usage, format_args!("cannot read {}", file.display()))?;
            Ok(bytes.into())
        }
        None if *hex => text.parse().or_fail(ErrorKind::Usage, "the input is not hexadecimal"),
        None => Ok(text.to_owned().into_bytes().into()),
    }
}

/// A pipe gets the bytes unchanged.
fn print_output(context: &Context, result: CallResult) -> Result<Report> {
    let result = result.ok()?;
    context.output.note(&function_view::agreement(&result));
    if context.output.json || std::io::stdout().is_terminal() {
        return Ok(Report::new(&result, function_view::printable(&result.output)));
    }
    write_out(&result.output, false).map(|()| Report::streamed(0))
}

async fn logs(context: &Context, function: &Function, follow: bool, tail: u32) -> Result<Report> {
    let (query, mut streams) =
        (LogQuery { service: None, follow, tail: Some(tail), since: None }, Vec::new());
    for id in function.leases().await? {
        let lease = context.client().await?.lease(id);
        match if follow { lease.follow_logs(&query).await } else { lease.logs(&query).await } {
            Ok(lines) => streams.push(lines.map(move |line| (id, line))),
            Err(error) => context.output.warn(&format!("lease {id}: {}", error.message)),
        }
    }
    let mut lines =
        if follow { stream::select_all(streams).boxed() } else { stream::iter(streams).flatten().boxed() };
    while let Some((lease, line)) = lines.next().await {
        match line {
            Ok(line) if context.output.json => {
                context.output.document(&json!({"lease": lease, "line": line}), false)?
            }
            Ok(line) => write_out(format!("{lease}/{} | {}", line.service, line.text).as_bytes(), true)?,
            Err(error) => context.output.warn(&format!("lease {lease}: {}", error.message)),
        }
    }
    Ok(Report::streamed(0))
}

async fn serve(context: &Context, caller: Caller, port: u16) -> Result<Report> {
    let listener = tokio::net::TcpListener::bind((Ipv4Addr::LOCALHOST, port)).await;
    let listener = listener.or_hint(
        ErrorKind::Setup,
        format_args!("cannot listen on port {port}"),
        "--port takes another",
    )?;
    let url =
        format!("http://{}/", listener.local_addr().or_fail(ErrorKind::Failed, "cannot read the address")?);
    if context.output.json {
        context.output.document(&json!({"url": url}), false)?;
    }
    context.output.note(&format!(
        "POST {url} calls {}, for every program on this machine; Ctrl-C ends it",
        caller.function().name()
    ));
    iono_functions::serve::run(caller, listener).await.or_fail(ErrorKind::Failed, "the server has failed")?;
    Ok(Report::streamed(0))
}
