//! `iono admin check` and `verify`: the state of a market, and its sources.

use iono_client::{Error, ErrorKind, Result};
use iono_launch::{Contracts, Holder, Source, State};

use crate::args::admin::Verify;
use crate::context::Context;
use crate::output::{Report, table};

pub(super) async fn check(context: &Context) -> Result<Report> {
    let chain = context.chain().await?;
    let progress = context.output.progress();
    progress.wait("reading the market and the history of its roles");
    let checked = iono_launch::check(&chain).await?;
    drop(progress);

    let finding_rows = checked.findings.iter().map(|finding| {
        vec![finding.name.to_owned(), state_name(finding.state).to_owned(), finding.detail.clone()]
    });
    let role_rows = checked.roles.iter().map(|role| {
        let holders: Vec<String> = role.holders.iter().map(describe_holder).collect();
        vec![role.role.to_owned(), holders.join("\n")]
    });
    let findings = table(&["SUBJECT", "STATE", "DETAIL"], finding_rows);
    let roles = table(&["ROLE", "HOLDERS"], role_rows);
    let report = Report::new(&checked, format!("{findings}\n\n{roles}"));

    let lacking = checked.findings.iter().filter(|finding| finding.state == State::Lacks);
    let lacking: Vec<&str> = lacking.map(|finding| finding.name).collect();
    Ok(fail_if_any(context, report, "the market is not ready", &lacking))
}

fn state_name(state: State) -> &'static str {
    match state {
        State::Ok => "ok",
        State::Later => "later",
        State::Lacks => "LACKS",
    }
}

fn describe_holder(Holder { address, name }: &Holder) -> String {
    match name {
        Some(name) => format!("{address} ({name})"),
        None => address.to_string(),
    }
}

/// Writes the contracts' sources for block explorers. It fails for each contract whose code on the chain is not what
/// these sources give.
pub(super) async fn verify(context: &Context, args: &Verify) -> Result<Report> {
    let chain = context.chain().await?;
    let contracts = Contracts::find(args.repository.as_deref())?;
    if let Some(reason) = contracts.reason_to_compile() {
        context.output.note(reason);
    }
    let book_file = context.address_book().unwrap_or(&args.out);
    let progress = context.output.progress();
    let show_step = |step: &str| progress.wait(step);
    let sources =
        iono_launch::write_sources((&chain, book_file), &contracts, &args.names, &args.out, show_step)
            .await?;
    drop(progress);

    let report = Report::new(&sources, table(&["NAME", "ADDRESS", "INPUT"], sources.iter().map(source_row)));
    let differing = sources.iter().filter(|source| source.compiled.is_none());
    let differing: Vec<&str> = differing.map(|source| source.name.as_str()).collect();
    let why = "use the `iono` or the repository that deployed them; this one has other code for";
    Ok(fail_if_any(context, report, why, &differing))
}

fn source_row(source: &Source) -> Vec<String> {
    let input = match &source.compiled {
        Some(compiled) => compiled.input.display().to_string(),
        None => "other code".to_owned(),
    };
    vec![source.name.clone(), source.address.to_string(), input]
}

/// If `names` is not empty, prints `why` with the names as an error, and gives the report a failure's exit code. The
/// report itself is still printed.
fn fail_if_any(context: &Context, report: Report, why: &str, names: &[&str]) -> Report {
    if names.is_empty() {
        return report;
    }
    let problem = Error::new(ErrorKind::Setup, format!("{why}: {}", names.join(", ")));
    context.output.report_failure(&problem);
    Report { status: problem.kind as u8, ..report }
}
