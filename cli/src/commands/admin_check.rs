//! `iono admin check` and `verify`: the state of a market, and its sources.

use iono_client::{Error, ErrorKind, Result};
use iono_launch::{Holder, Repository, Source, State};

use crate::args::admin::Verify;
use crate::context::Context;
use crate::output::{Report, table};

pub(super) async fn check(context: &Context) -> Result<Report> {
    let (chain, progress) = (context.chain().await?, context.output.progress());
    progress.wait("reading the market and the history of its roles");
    let checked = iono_launch::check(&chain).await?;
    drop(progress);
    let state = |state| match state {
        State::Ok => "ok",
        State::Later => "later",
        State::Lacks => "LACKS",
    };
    let findings = checked
        .findings
        .iter()
        .map(|one| [one.name, state(one.state), &one.detail].map(str::to_owned).into());
    let holder = |Holder { address, name }: &Holder| match name {
        Some(name) => format!("{address} ({name})"),
        None => address.to_string(),
    };
    let roles = checked.roles.iter().map(|role| {
        vec![role.role.to_owned(), role.holders.iter().map(holder).collect::<Vec<_>>().join("\n")]
    });
    let text =
        [table(&["SUBJECT", "STATE", "DETAIL"], findings), table(&["ROLE", "HOLDERS"], roles)].join("\n\n");
    let lacking: Vec<&str> =
        checked.findings.iter().filter(|one| one.state == State::Lacks).map(|one| one.name).collect();
    Ok(failing_with(context, Report::new(&checked, text), "the market is not ready", &lacking))
}

pub(super) async fn verify(context: &Context, args: &Verify) -> Result<Report> {
    let (chain, repository) = (context.chain().await?, Repository::find(args.repository.as_deref())?);
    let (market, progress) =
        ((&chain, context.address_book().unwrap_or(&args.out)), context.output.progress());
    let sources =
        iono_launch::write_sources(market, &repository, &args.names, &args.out, |step| progress.wait(step))
            .await?;
    drop(progress);
    let row = |Source { name, address, compiled }: &Source| {
        let input =
            compiled.as_ref().map_or_else(|| "other code".to_owned(), |one| one.input.display().to_string());
        vec![name.clone(), address.to_string(), input]
    };
    let report = Report::new(&sources, table(&["NAME", "ADDRESS", "INPUT"], sources.iter().map(row)));
    let others: Vec<&str> =
        sources.iter().filter(|one| one.compiled.is_none()).map(|one| one.name.as_str()).collect();
    Ok(failing_with(
        context,
        report,
        "run it in the release that deployed them; this one has other code for",
        &others,
    ))
}

/// The report, with the exit code of a failure if there are names.
fn failing_with(context: &Context, report: Report, why: &str, names: &[&str]) -> Report {
    if names.is_empty() {
        return report;
    }
    let problem = Error::new(ErrorKind::Setup, format!("{why}: {}", names.join(", ")));
    context.output.report_failure(&problem);
    Report { status: problem.kind as u8, ..report }
}
