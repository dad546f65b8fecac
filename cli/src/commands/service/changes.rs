//! `iono service scale`, `iono service ack` and `iono service api-key`, which change a service's description.
//!
//! The description is the file in which the owner states what the controller is to run.

use iono_client::Result;
use iono_controller::Description;
use iono_service_commands::Changed;
use serde::Serialize;

use super::{named, refuse_dry_run, show, waiting};
use crate::args::service::{ApiKey, LabelledKey, Named, Scale};
use crate::context::Context;
use crate::output::Report;

/// An API key that was added or removed.
#[derive(Serialize)]
struct ChangedKey<'a> {
    name: &'a str,
    label: &'a str,
    /// The new key, which is shown only here.
    #[serde(skip_serializing_if = "Option::is_none")]
    api_key: Option<&'a str>,
}

#[derive(Serialize)]
struct KeyList<'a> {
    name: &'a str,
    /// Whether requests need no key.
    open: bool,
    labels: Vec<&'a str>,
}

#[derive(Serialize)]
struct Acknowledged<'a> {
    name: &'a str,
    /// What was lost, unless there was nothing to acknowledge.
    loss: Option<&'a str>,
}

pub(super) async fn acknowledge(context: &Context, service: &Named) -> Result<Report> {
    refuse_dry_run(context)?;
    let loss = iono_service_commands::acknowledge_loss(context, named(service)).await?;
    let text = match &loss {
        Some(loss) => format!("acknowledged: {loss}"),
        None => format!("{} reports no lost data", service.name),
    };
    Ok(Report::new(&Acknowledged { name: &service.name, loss: loss.as_deref() }, text))
}

pub(super) async fn scale(context: &Context, args: &Scale) -> Result<Report> {
    let resize = |description: &mut Description| {
        description.replicas.min = args.replicas.min;
        description.replicas.max = args.replicas.max;
        description.check_replica_count()
    };
    let changed = change(context, &args.service, resize).await?;
    let mut exit_status = 0;
    if changed.has_controller {
        exit_status =
            waiting::until_settled(context, &*changed.control, &changed.description, &args.waiting).await;
    }
    let status = changed.status(context, named(&args.service)).await?;
    Ok(Report { status: exit_status, ..Report::new(&status, show::status(&status, Vec::new())) })
}

pub(super) async fn api_key(context: &Context, args: ApiKey) -> Result<Report> {
    match args {
        ApiKey::Add(LabelledKey { service, label }) => {
            let mut key = String::new();
            let add = |description: &mut Description| {
                description.listener.add_api_key(&label).map(|made| key = made)
            };
            change(context, &service, add).await?;
            context.output.note("only its hash is kept, so this key is not shown again");
            Ok(Report::new(
                &ChangedKey { name: &service.name, label: &label, api_key: Some(&key) },
                key.clone(),
            ))
        }
        ApiKey::Remove(LabelledKey { service, label }) => {
            let changed =
                change(context, &service, |description| description.listener.remove_api_key(&label)).await?;
            if changed.description.listener.refuses_everybody() {
                context
                    .output
                    .warn("that was the last key, so the gateway refuses all requests until you add one");
            }
            let text = format!("the API key {label} is removed");
            Ok(Report::new(&ChangedKey { name: &service.name, label: &label, api_key: None }, text))
        }
        ApiKey::Open(service) => {
            let open = |description: &mut Description| {
                description.listener.api_keys = None;
                Ok(())
            };
            change(context, &service, open).await?;
            let list = KeyList { name: &service.name, open: true, labels: Vec::new() };
            Ok(Report::new(&list, "the gateway asks for no API key"))
        }
        ApiKey::Ls(service) => {
            let listener = iono_service_commands::description(context, named(&service)).await?.listener;
            let list = KeyList {
                name: &service.name,
                open: listener.api_keys.is_none(),
                labels: listener.api_key_labels(),
            };
            if list.open {
                context.output.note("the gateway asks for no API key");
            }
            Ok(Report::new(&list, list.labels.join("\n")))
        }
    }
}

async fn change(
    context: &Context,
    service: &Named,
    edit: impl FnOnce(&mut Description) -> Result<()>,
) -> Result<Changed> {
    refuse_dry_run(context)?;
    iono_service_commands::change(context, named(service), edit).await
}
