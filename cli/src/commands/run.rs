//! `iono run`: makes a job of the options, and runs it.

use std::collections::BTreeMap;

use futures::FutureExt as _;
use iono_client::{Error, ErrorKind, Result};
use iono_jobs::{Array, JobPath, JobSpec, RunMode, Terminal, Terms};

use super::job_progress::JobProgress;
use super::{jobs, shell};
use crate::args::job::Run;
use crate::context::Context;
use crate::output::Report;

pub(crate) async fn run(context: &Context, args: Run) -> Result<Report> {
    let (mode, tty) = (if args.detach { RunMode::Detach } else { RunMode::Finish }, args.tty);
    let spec = spec(args)?;
    let progress = JobProgress::new(&context.output, &spec);
    let terminal = spec.is_interactive.then(|| terminal(progress.clone(), tty));
    let client = progress.client(context).await?;
    let job = context.home.jobs().create(&client, spec).await?;
    let report = jobs::follow(&client, &job, progress.options(mode, terminal, None), context).await;
    if report.is_err() && job.summary().leases.is_empty() {
        // Nothing was ordered, so there is nothing to resume.
        job.remove()?;
    }
    report
}

fn terminal(progress: JobProgress, tty: bool) -> Terminal {
    Box::new(move |replica, command| {
        let output = progress.hide();
        async move { Ok(shell::attach(&output, &replica, command, tty, None).await?.status) }.boxed()
    })
}

fn spec(args: Run) -> Result<JobSpec> {
    let Run { size, array, terms, .. } = args;
    let array = array.array.map(Array::new).map(|defaults| Array {
        parallel: array.parallel.unwrap_or(defaults.parallel),
        verify_percent: array.verify.unwrap_or(0),
        until_output: array.until_output,
        ..defaults
    });
    let is_shell = args.interactive && args.command.is_empty();
    let command = if is_shell { vec!["/bin/sh".to_owned()] } else { args.command };
    let mut spec = JobSpec::new(args.image, command, array);
    spec.size.set(size.cpus, size.memory, size.disk, size.gpu, size.gpus);
    Ok(JobSpec {
        env: variables(&args.env)?,
        nodes: size.nodes.unwrap_or(spec.nodes),
        inputs: args.inputs.iter().map(|path| JobPath::new(path)).collect::<Result<_>>()?,
        output: args.out.as_deref().map(JobPath::new).transpose()?,
        ports: args.publish,
        retries: args.retries.unwrap_or(spec.retries),
        timeout: args.timeout,
        provider_timeout: args.provider_timeout.unwrap_or(spec.provider_timeout),
        is_detached: args.detach,
        is_interactive: args.interactive,
        terms: Terms {
            token: terms.token,
            max_rate: terms.max_rate,
            duration: terms.duration.unwrap_or(spec.terms.duration),
            budget: terms.budget,
            allow: terms.allow,
            deny: terms.deny,
            region: terms.region,
            verified: terms.verified,
            light_nodes: terms.light_nodes,
        },
        ..spec
    })
}

fn variables(arguments: &[String]) -> Result<BTreeMap<String, String>> {
    let read = |argument: &String| match argument.split_once('=') {
        Some((name, value)) => Ok((name.to_owned(), value.to_owned())),
        None => std::env::var(argument).map(|value| (argument.clone(), value)).map_err(|_| {
            Error::new(ErrorKind::Usage, format!("the variable {argument} is not set here, or is no text"))
        }),
    };
    arguments.iter().map(read).collect()
}
