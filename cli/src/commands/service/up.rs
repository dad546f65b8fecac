//! `iono service up`.

use iono_client::Result;
use iono_controller::Control as _;
use iono_controller::setup::{Draft, Funding, Payer, Start, install};

use super::started::{Started, report};
use super::{folder_of, hosted, request, vault, waiting};
use crate::args::service::up::Up;
use crate::context::Context;
use crate::output::Report;

pub(super) async fn run(context: &Context, args: &Up) -> Result<Report> {
    let output = &context.output;
    let folder = folder_of(context, &args.name)?;
    let request = request::from_arguments(context, args).await?;
    let client = context.client().await?;
    let lock = folder.lock_for_change().await?;
    let payer = Payer::find(client, context.signer().await?, &args.name, &request.money).await?;
    let host = match payer.service() {
        Some(service) => hosted::find(context, service).await?,
        None => None,
    };
    if args.host.hosted || host.is_some() {
        return Box::pin(hosted::up(context, args, hosted::Found { request, payer, host, lock })).await;
    }
    let previous = folder.read_description()?;
    let mut draft = Box::pin(Draft::new(&request, &payer, previous.as_ref(), &folder)).await?;
    if let Some(service) = payer.service().filter(|_| draft.description.snapshots.is_none()) {
        vault::require_no_data(context, service, previous.is_some()).await?;
    }
    let funding = Funding::plan(payer, &draft, &request.money, None).await?;
    draft.warnings.iter().for_each(|warning| output.warn(warning));
    funding.announcements().iter().for_each(|line| output.note(line));

    draft.save_images(client, &folder).await?;
    vault::provide(context, args, &mut draft.description).await?;
    let service = Box::pin(funding.carry_out()).await?;
    let secret = funding.local_signer(&service).await?;
    // A dry run that had no transaction to show ends here.
    client.sender().await?.finish()?;
    draft.description.wallet = service.wallet;
    let is_changed = draft.count_attempt(previous.as_ref(), folder.status().await?.as_ref());
    let start = if args.no_start { Start::ByOwner } else { Start::InBackground };
    install(&folder, &draft.description, &secret, start).await?;
    drop(lock);

    let mut exit_status = 0;
    if args.no_start {
        let path = folder.path().to_string_lossy();
        // The default home of macOS has a space in its path.
        let shell_word = shlex::try_quote(&path).unwrap_or_else(|_| path.clone());
        output.note(&format!("`iono service run --folder {shell_word}` runs the controller"));
    } else {
        output.note(&runs_in_background(&args.name));
        exit_status = waiting::until_settled(context, &folder, &draft.description, &args.waiting).await;
    }
    let mut status = match folder.status().await? {
        Some(status) => status,
        None => service.status_on_chain().await?,
    };
    status.url.get_or_insert_with(|| draft.description.entrance.url());
    let started = Started {
        status,
        changed: is_changed || funding.changes_limits(),
        api_key: draft.api_key,
        funded: funding.payments(),
    };
    Ok(Report { status: exit_status, ..report(context, &started) })
}

fn runs_in_background(name: &str) -> String {
    format!(
        "the controller runs in the background, and the service needs it: after a reboot, run `iono service up {name}`"
    )
}
