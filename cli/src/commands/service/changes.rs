//! `iono service scale` and `iono service api-key`, which change a service's description.

use iono_client::{Error, ErrorKind, Result};
use iono_controller::{Control, Description, until_followed};
use serde::Serialize;

use super::{control_of, find, folder_of, refuse_dry_run, show, status_from_elsewhere, waiting};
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

/// A description that its controller was given.
struct Changed {
    control: Box<dyn Control>,
    description: Description,
    has_controller: bool,
}

pub(super) async fn scale(context: &Context, args: &Scale) -> Result<Report> {
    let resize = |description: &mut Description| {
        description.replicas.min = args.replicas.min;
        description.replicas.max = args.replicas.max;
        description.check_replica_count()
    };
    let Changed { control, description, has_controller } = change(context, &args.service, resize).await?;
    let mut exit_status = 0;
    if has_controller {
        exit_status = waiting::until_settled(context, &*control, &description, &args.waiting).await;
    }
    let status = match control.status().await? {
        Some(status) => status,
        None => status_from_elsewhere(context, &find(context, &args.service).await?).await?,
    };
    Ok(Report { status: exit_status, ..Report::new(&status, show::status(&status, Vec::new())) })
}

pub(super) async fn api_key(context: &Context, args: ApiKey) -> Result<Report> {
    match args {
        ApiKey::Add(LabelledKey { service, label }) => {
            let mut key = String::new();
            let add = |description: &mut Description| {
                description.entrance.add_api_key(&label).map(|made| key = made)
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
                change(context, &service, |description| description.entrance.remove_api_key(&label)).await?;
            if changed.description.entrance.refuses_everybody() {
                context
                    .output
                    .warn("that was the last key, so the gateway refuses all requests until you add one");
            }
            let text = format!("the API key {label} is removed");
            Ok(Report::new(&ChangedKey { name: &service.name, label: &label, api_key: None }, text))
        }
        ApiKey::Open(service) => {
            let open = |description: &mut Description| {
                description.entrance.api_keys = None;
                Ok(())
            };
            change(context, &service, open).await?;
            let list = KeyList { name: &service.name, open: true, labels: Vec::new() };
            Ok(Report::new(&list, "the gateway asks for no API key"))
        }
        ApiKey::Ls(service) => {
            let entrance = described(&*control_of(context, &service).await?, &service).await?.entrance;
            let list = KeyList {
                name: &service.name,
                open: entrance.api_keys.is_none(),
                labels: entrance.api_key_labels(),
            };
            if list.open {
                context.output.note("the gateway asks for no API key");
            }
            Ok(Report::new(&list, list.labels.join("\n")))
        }
    }
}

/// Changes a description, and waits until its controller follows it.
async fn change(
    context: &Context,
    service: &Named,
    edit: impl FnOnce(&mut Description) -> Result<()>,
) -> Result<Changed> {
    refuse_dry_run(context)?;
    let control = control_of(context, service).await?;
    let lock = folder_of(context, &service.name)?.lock_for_change().await?;
    let mut description = described(&*control, service).await?;
    edit(&mut description)?;
    control.set_description(&description).await?;
    let has_controller = until_followed(&*control, &description).await?;
    drop(lock);
    if !has_controller {
        let name = &service.name;
        context.output.warn(&format!(
            "no controller has taken this change; it takes effect with `iono service up {name}` here"
        ));
    }
    Ok(Changed { control, description, has_controller })
}

async fn described(control: &dyn Control, service: &Named) -> Result<Description> {
    control.description().await?.ok_or_else(|| {
        Error::new(ErrorKind::NotFound, format!("the controller of {} has no description", service.name))
            .hint("repeat the whole `iono service up`")
    })
}
