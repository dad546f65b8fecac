//! `iono run`: turns the options into a job, and runs it.
//!
//! A job is described by a `JobSpec` (image, command, size, files and price) and by `JobSettings` (name, checkpoints and
//! further options). Both start from a template or from defaults, and the options replace their values.
//!
//! Some templates, such as a notebook, give a "service" instead: one lease that runs until its paid time ends. It has no
//! controller, and nothing to do with `iono service`.

use std::collections::BTreeMap;
use std::path::PathBuf;

use futures::FutureExt as _;
use iono_client::{Client, Error, ErrorKind, Result};
use iono_jobs::{
    Array, Checkpoint, GpuChoice, JobPath, JobSettings, JobSpec, RunMode, Service, Size, Template, Terminal,
    Terms, Workload, warning_of_secret,
};

use super::follow::follow;
use super::progress::JobProgress;
use crate::args::job::{JobId, Jobs, JobsCommand, Run};
use crate::commands::priced::Priced;
use crate::commands::{deploy, lease_name, shell};
use crate::context::Context;
use crate::output::{Report, format_pairs};

/// The time that each renewal of `--renew` adds by default. Each renewal pays the provider's gas once, so short periods
/// are expensive.
const RENEWAL_PERIOD_SECONDS: u32 = iono_time::DAY as u32;

pub(crate) async fn run(context: &Context, args: Run) -> Result<Report> {
    if let Some(job) = args.resume {
        let names_size = args.size.cpus.is_some() || args.size.memory.is_some() || args.size.disk.is_some();
        if names_size {
            context.output.warn("a resumed job keeps its size; for another one, repeat the first command");
        }
        let resume = JobsCommand::Resume { id: JobId { job }, budget: args.terms.budget };
        return super::run(context, Jobs { command: Some(resume) }).await;
    }
    let Some(name) = &args.template else {
        let is_shell = args.interactive && args.command.is_empty();
        let command = if is_shell { vec!["/bin/sh".to_owned()] } else { args.command.clone() };
        let array = args.array.array.clone().map(Array::new);
        // `with_options` fills in the image.
        let spec = JobSpec::new(String::new(), command, array);
        return run_job(context, with_options(spec, &args)?, &args).await;
    };
    let template = Template::find(name)?;
    let parameters = args.set.iter().cloned().collect();
    match template.fill(&parameters, args.command.clone())? {
        Workload::Job(spec) => {
            context.output.note(&template.summary);
            run_job(context, with_options(*spec, &args)?, &args).await
        }
        Workload::Service(service) => run_service(context, *service, &args).await,
    }
}

/// Prepares the image, chooses the GPU, saves the job in the home, and runs it.
async fn run_job(context: &Context, mut spec: JobSpec, args: &Run) -> Result<Report> {
    if args.idle.is_some() {
        return Err(Error::new(ErrorKind::Usage, "--idle is for the template jupyter, and this is a job")
            .hint("a job ends with its command, or after --timeout"));
    }
    let mut settings = settings(args)?;
    if !args.interactive {
        super::stdin::hint_if_piped(&context.output);
    }
    let progress = JobProgress::new(&context.output, &spec);
    let terminal = spec.is_interactive.then(|| terminal(progress.clone(), args.tty));
    let client = progress.client(context).await?;
    if args.detach {
        spec.detach(&client, args.terms.duration).await?;
    }
    super::image::apply(&client, &args.own_image, &mut spec, &mut settings).await?;
    if let Some(choice) = gpu_choice(args) {
        let minimum_size = spec.size.clone();
        choice.apply_to_job(&ordering_client(&client, args), &mut spec).await?;
        announce_machine(context, &choice, &minimum_size, &spec.size);
    }
    let mode = if args.detach { RunMode::Detach } else { RunMode::Finish };
    let job = context.home.jobs().create_with(&ordering_client(&client, args), spec, settings).await?;
    let report = follow(context, &client, &job, progress.options(mode, terminal, None)).await;
    if report.is_err() && job.summary().leases.is_empty() {
        // Nothing was ordered, so there is nothing to resume.
        job.remove()?;
    }
    report
}

/// Rents the lease of a template that is a service, and reports how to reach it.
async fn run_service(context: &Context, mut service: Service, args: &Run) -> Result<Report> {
    refuse_options_of_jobs(args)?;
    apply_options_to_service(context, &mut service, args).await?;
    let client = context.client().await?;
    if let Some(choice) = gpu_choice(args) {
        let minimum_size = service.size.clone();
        choice.apply_to_service(&ordering_client(client, args), &mut service).await?;
        announce_machine(context, &choice, &minimum_size, &service.size);
    }
    deploy::unless_interrupted(context, client, Box::pin(start_service(context, client, service, args))).await
}

fn refuse_options_of_jobs(args: &Run) -> Result<()> {
    let has_files_or_ports = !args.inputs.is_empty() || args.out.is_some() || !args.publish.is_empty();
    let has_nodes = args.size.nodes.is_some() || args.size.spread;
    if has_files_or_ports || has_nodes || args.timeout.is_some() {
        return Err(Error::new(
            ErrorKind::Usage,
            "--in, --out, --publish, --nodes, --spread and --timeout are for jobs, and this is a service",
        )
        .hint("`iono cp` and `iono port-forward` reach its lease, and --duration ends it"));
    }
    if args.checkpoint.is_some() || args.setup.is_some() || args.stop_grace.is_some() {
        let why = "--checkpoint, --setup and --stop-grace are for jobs, and this is a service";
        return Err(Error::new(ErrorKind::Usage, why).hint("`iono shell` and `iono cp` reach its lease"));
    }
    if args.unattended.is_some() || args.keep.is_some() {
        return Err(Error::new(
            ErrorKind::Usage,
            "--unattended and --keep are for jobs, and this is a service",
        )
        .hint("it runs without iono for its --duration"));
    }
    if args.renew {
        return Err(Error::new(ErrorKind::Usage, "--renew is for jobs, and this is a service")
            .hint("`iono service up NAME --template …` keeps a service running"));
    }
    Ok(())
}

/// Lets the options of the command line replace what a service's template says.
async fn apply_options_to_service(context: &Context, service: &mut Service, args: &Run) -> Result<()> {
    if let Some(image) = &args.image {
        service.image.clone_from(image);
    }
    service.env.extend(variables(&args.env_file, &args.env)?);
    set_size(&mut service.size, args);
    service.terms = terms(args, service.terms.duration);
    service.wait_seconds = args.wait;
    if let Some(name) = &args.name {
        service.lease_name.clone_from(name);
        lease_name::warn_if_running(context, name).await?;
    }
    if let Some(seconds) = args.idle {
        service.end_when_idle(seconds)?;
        context.output.warn(
            "the notebook's files are deleted a day after it ends by --idle, or sooner if --disk is above 16g; \
             `iono ps` then shows the deadline",
        );
    }
    Ok(())
}

/// Rents a service's lease. The report says what it costs, how to reach it and how to end it.
async fn start_service(context: &Context, client: &Client, service: Service, args: &Run) -> Result<Report> {
    let started = service.start(&ordering_client(client, args)).await?;
    if let Some(warning) = warning_of_secret(started.url.as_deref(), started.secret.is_some()) {
        context.output.warn(warning);
    }
    let whole_price = deploy::whole_price(client, &started.deployed).await;
    let mut pairs = deploy::terms(&started.deployed, whole_price.as_ref());
    let access = [("url", &started.url), ("secret", &started.secret), ("connect", &started.connect)];
    for (name, value) in access {
        if let Some(value) = value {
            pairs.push((name, value.clone()));
        }
    }
    if args.idle.is_some() {
        let save = format!("iono cp {}:jupyter:/workspace .", started.deployed.lease);
        pairs.push(("files", format!("deleted within a day of the end, unless you run `{save}`")));
    }
    pairs.push(("end", format!("iono close {}", started.deployed.lease)));
    Ok(Report::new(&Priced { result: started, whole_price }, format_pairs(&pairs)))
}

/// The client with which to order. `--attested` is a setting of the client, since [`Terms`] has no field for it.
fn ordering_client(client: &Client, args: &Run) -> Client {
    if args.terms.attested { client.attested_only() } else { client.clone() }
}

/// Gives this terminal to the command of an interactive job.
fn terminal(progress: JobProgress, tty: bool) -> Terminal {
    Box::new(move |replica, command| {
        let output = progress.hide();
        let session = async move {
            let ended = shell::attach(&output, &replica, command, tty, None).await?;
            Ok(ended.status)
        };
        session.boxed()
    })
}

/// Lets the options of the command line replace what a template or the defaults say.
fn with_options(mut spec: JobSpec, args: &Run) -> Result<JobSpec> {
    if let Some(array) = &mut spec.array {
        array.parallel = args.array.parallel.unwrap_or(array.parallel);
        array.verify_percent = args.array.verify.unwrap_or(array.verify_percent);
        array.until_output = args.array.until_output.clone().or(array.until_output.take());
        array.has_join |= args.array.join;
    }
    spec.env.extend(variables(&args.env_file, &args.env)?);
    set_size(&mut spec.size, args);
    for path in &args.inputs {
        spec.inputs.push(JobPath::parse(path, &args.vault)?);
    }
    let output = match &args.out {
        Some(path) => Some(JobPath::parse(path, &args.vault)?),
        None => spec.output,
    };
    let default_seconds = if args.renew { RENEWAL_PERIOD_SECONDS } else { spec.terms.duration };
    Ok(JobSpec {
        image: args.image.clone().unwrap_or(spec.image),
        nodes: args.size.nodes.unwrap_or(spec.nodes),
        is_spread: args.size.spread,
        output,
        ports: args.publish.clone(),
        retries: args.retries.unwrap_or(spec.retries),
        timeout: args.timeout,
        provider_timeout: args.provider_timeout.unwrap_or(spec.provider_timeout),
        is_interactive: args.interactive,
        terms: terms(args, default_seconds),
        ..spec
    })
}

/// The options of the command line that a [`JobSpec`] does not hold.
fn settings(args: &Run) -> Result<JobSettings> {
    let mut settings = JobSettings::default();
    settings.name.clone_from(&args.name);
    settings.unattended_seconds = args.unattended;
    settings.renews = args.renew;
    settings.wait_seconds = args.wait;
    settings.keep_seconds = args.keep;
    settings.included_inputs.clone_from(&args.include);
    settings.excluded_inputs.clone_from(&args.exclude);
    settings.skips_input_cache = args.no_input_cache;
    settings.keeps_going = args.array.keep_going;
    settings.setup.clone_from(&args.setup);
    settings.stop_grace_seconds = args.stop_grace;
    if let Some(folder) = &args.checkpoint {
        let mut checkpoint = Checkpoint::new(JobPath::parse(folder, &args.vault)?);
        checkpoint.interval_seconds = args.checkpoint_every.unwrap_or(checkpoint.interval_seconds);
        settings.checkpoint = Some(checkpoint);
    }
    Ok(settings)
}

fn set_size(size: &mut Size, args: &Run) {
    let given = &args.size;
    // The GPU's model is chosen later, by `gpu_choice`.
    let gpu_model = None;
    size.set(given.cpus.clone(), given.memory.clone(), given.disk.clone(), gpu_model, given.gpus);
}

/// The GPU that the options ask for, if any.
fn gpu_choice(args: &Run) -> Option<GpuChoice> {
    let given = &args.size;
    if given.gpu.is_empty() && given.gpu_memory.is_none() && given.gpus.is_none() {
        return None;
    }
    let mut choice = GpuChoice::default();
    choice.models.clone_from(&given.gpu);
    choice.min_memory_gib = given.gpu_memory;
    // The resources that the user has not set may grow with the card.
    choice.sizes_cpus = given.cpus.is_none();
    choice.sizes_memory = given.memory.is_none();
    choice.sizes_disk = given.disk.is_none();
    choice.is_unattended = args.unattended.is_some() || args.renew;
    choice.wait_seconds = args.wait;
    Some(choice)
}

/// Prints the machine that was chosen for a GPU. `minimum` is the size that was asked for, before it grew with the card.
fn announce_machine(context: &Context, choice: &GpuChoice, minimum: &Size, chosen: &Size) {
    context.output.note(&describe_machine(chosen));
    if let Some(warning) = choice.warning_of_size(&minimum.memory, chosen) {
        context.output.warn(warning);
    }
}

fn describe_machine(size: &Size) -> String {
    let Size { cpus, memory, disk, gpus, gpu_model } = size;
    let model = gpu_model.as_deref().unwrap_or("any");
    format!("machine: --gpu {model} --gpus {gpus} --cpus {cpus} --memory {memory} --disk {disk}")
}

fn terms(args: &Run, default_seconds: u32) -> Terms {
    let terms = &args.terms;
    Terms {
        token: terms.token.clone(),
        max_rate: terms.max_rate.clone(),
        duration: terms.duration.unwrap_or(default_seconds),
        budget: terms.budget.clone(),
        allow: terms.allow.clone(),
        deny: terms.deny.clone(),
        region: terms.region,
        verified: terms.verified,
        light_nodes: terms.light_nodes,
    }
}

/// Reads the env files, and then `--env`: `NAME=VALUE`, or `NAME` for the value that the variable has here.
pub(crate) fn variables(env_files: &[PathBuf], arguments: &[String]) -> Result<BTreeMap<String, String>> {
    let mut variables = BTreeMap::new();
    for path in env_files {
        variables.extend(iono_jobs::read_env_file(path)?);
    }
    for argument in arguments {
        if let Some((name, value)) = argument.split_once('=') {
            variables.insert(name.to_owned(), value.to_owned());
            continue;
        }
        let Ok(value) = std::env::var(argument) else {
            return Err(Error::new(
                ErrorKind::Usage,
                format!("the variable {argument} is not set here, or is no text"),
            ));
        };
        variables.insert(argument.clone(), value);
    }
    Ok(variables)
}
