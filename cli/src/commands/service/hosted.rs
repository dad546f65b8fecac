//! `iono service up` for a service whose controller runs in a lease.

use alloy::primitives::utils::format_ether;
use iono_client::{Error, ErrorKind, Result};
use iono_controller::ServiceKey;
use iono_controller::folder::FolderLock;
use iono_controller::setup::{Draft, Funding, Payer, Request, hand_over};
use iono_hosted::{GasNeed, Host, HostOptions, OwnedHost, Owner, Plan, Survey};

use super::started::{Started, report};
use super::{folder_of, vault, waiting};
use crate::args::service::up::Up;
use crate::commands::interrupt::{INTERRUPTED_STATUS, wait_for_signal};
use crate::context::Context;
use crate::output::Report;

/// What `up` has found before it knew that the service is hosted.
pub(super) struct Found {
    pub(super) request: Request,
    pub(super) payer: Payer,
    pub(super) host: Option<Host>,
    pub(super) lock: FolderLock,
}

/// The service's host, if it is hosted.
pub(super) async fn find(context: &Context, service: &ServiceKey) -> Result<Option<Host>> {
    Host::find(context.client().await?, service).await
}

pub(super) async fn up(context: &Context, args: &Up, found: Found) -> Result<Report> {
    let Found { mut request, payer, host, lock } = found;
    require_fitting_options(args, &payer)?;
    request.entrance.starts_here = false;
    let output = &context.output;
    let progress = |step: &str| output.note(step);
    let client = context.client().await?;
    let folder = folder_of(context, &args.name)?;

    let account = context.signer().await?;
    let survey = match host {
        Some(host) => Box::pin(Survey::of(&OwnedHost::new(host, &account, &folder)?, &progress)).await?,
        None => Survey::default(),
    };
    let previous = survey.description.clone().or(folder.read_description()?);
    let mut draft = Box::pin(Draft::new(&request, &payer, previous.as_ref(), &folder)).await?;
    if let Some(service) = payer.service().filter(|_| draft.description.snapshots.is_none()) {
        vault::require_no_data(context, service, previous.is_some()).await?;
    }
    let reported = survey.status().cloned();
    let options = options(args);
    let plan = Plan::new(client, &folder, payer.token(), survey, &mut draft.description, &options, &progress);
    let plan = Box::pin(plan).await?;
    let gas = GasNeed::of(client, &draft.description.replicas).await?;
    if request.money.gas.is_none() {
        request.money.gas = Some(format_ether(gas.usual_wei(client).await?));
    }
    let funding = Funding::plan(payer, &draft, &request.money, Some(plan.max_rate())).await?;
    draft.warnings.iter().for_each(|warning| output.warn(warning));
    funding.announcements().iter().for_each(|line| output.note(line));
    if let Some(days) = gas.days(funding.gas_wei()).filter(|_| reported.is_none()) {
        output.note(&format!(
            "at today's price of gas, the ether lasts about {days} days; `up` fills it again"
        ));
    }

    vault::provide(context, args, &mut draft.description).await?;
    let service = Box::pin(funding.carry_out()).await?;
    draft.description.wallet = service.wallet;
    let is_changed = draft.count_attempt(previous.as_ref(), reported.as_ref());
    let owner = Owner { service: &service, account: &account, gas_wei: funding.gas_wei() };
    let owned = tokio::select! {
        owned = Box::pin(plan.carry_out(&owner, &mut draft.description, &progress)) => owned?,
        () = wait_for_signal() => {
            output.warn(&interrupted(&args.name));
            return Ok(Report::streamed(INTERRUPTED_STATUS));
        }
    };
    hand_over(&folder).await?;
    drop(lock);

    let exit_status = waiting::until_settled(context, &owned, &draft.description, &args.waiting).await;
    let started = Started {
        status: owned.host.report().await?,
        changed: is_changed || reported.is_none() || funding.changes_limits(),
        api_key: draft.api_key,
        funded: funding.payments(),
    };
    Ok(Report { status: exit_status, ..report(context, &started) })
}

fn require_fitting_options(args: &Up, payer: &Payer) -> Result<()> {
    if !payer.is_owner() {
        let why = "a host gets a signer of its own, which only the spending key's owner can name";
        return Err(Error::new(ErrorKind::Usage, why).hint("run this command with the owner's key"));
    }
    let gateway = &args.gateway;
    let for_own_machines = [
        ("--no-start", args.no_start),
        ("--listen", gateway.listen.is_some()),
        ("--https", gateway.https.is_some()),
        ("--certificate", gateway.certificate.is_some()),
        ("--acme-directory", gateway.acme_directory.is_some()),
        ("--acme-contact", gateway.acme_contact.is_some()),
    ];
    let Some((option, _)) = for_own_machines.into_iter().find(|(_, is_given)| *is_given) else {
        return Ok(());
    };
    let why = format!(
        "{option} does not apply to a hosted service, whose provider has its address and certificate"
    );
    Err(Error::new(ErrorKind::Usage, why)
        .hint(format!("leave it out; a service is hosted until `iono service down {}`", args.name)))
}

fn options(args: &Up) -> HostOptions {
    let host = &args.host;
    HostOptions {
        image: host.host_image.clone(),
        rpc: host.host_rpc.clone(),
        period_seconds: host.host_period,
        max_rate: host.host_max_rate.clone(),
    }
}

fn interrupted(name: &str) -> String {
    format!(
        "interrupted: a lease for the host may be billed; repeat the command, or end it with `iono service down {name}`"
    )
}
