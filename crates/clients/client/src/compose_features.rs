//! The features that a provider needs in order to run a Compose file as Docker would. A provider without them still
//! runs the file, but differently. So an order goes to those that have them, and if there are none, the tenant is told
//! before the order is paid.

use std::collections::BTreeSet;

use iono_error::Result;
use iono_lease_api::Hosting;
use iono_manifest::{ComposeBehaviour, Deployment};

use crate::client::Client;
use crate::event::Event;
use crate::remote::RemoteLease;

/// A feature that a service of a Compose file asks for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ComposeFeature {
    /// Other services reach a service under further host names, such as `my_db`.
    Aliases,
    /// A health check sends the header `Host` that the file implies.
    ReadyHost,
    /// A new volume begins with the image's files at its path.
    FilledVolumes,
}

impl ComposeFeature {
    pub(crate) fn wanted_by(deployment: &Deployment) -> BTreeSet<Self> {
        let mut wanted = BTreeSet::new();
        for entry in &deployment.services {
            let behaviour = ComposeBehaviour::of(&entry.service.env);
            // A service that is alone has nobody who would call it by another name.
            let has_clients = deployment.services.len() > 1;
            wanted.extend((has_clients && !behaviour.aliases.is_empty()).then_some(Self::Aliases));
            wanted.extend(behaviour.ready_host.map(|_| Self::ReadyHost));
            wanted.extend((!behaviour.filled_volumes.is_empty()).then_some(Self::FilledVolumes));
        }
        wanted
    }

    /// The name under which a provider lists this feature.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Aliases => Hosting::COMPOSE_ALIASES,
            Self::ReadyHost => Hosting::COMPOSE_READY_HOST,
            Self::FilledVolumes => Hosting::COMPOSE_VOLUMES,
        }
    }

    /// The warning for a lease whose provider lacks this feature.
    pub(crate) fn lack(self) -> Event {
        let difference = match self {
            Self::Aliases => {
                "services know each other only by their own names, with `-` in place of `_` and `.`"
            }
            Self::ReadyHost => "a health check has the container's address in the header Host",
            Self::FilledVolumes => "a new volume starts empty, without the image's files",
        };
        Event::DiffersFromCompose { difference: difference.to_owned() }
    }
}

/// Tells the tenant what the provider of a lease does in another way than Docker.
pub(crate) async fn warn_of_lacks(
    client: &Client,
    remote: &RemoteLease,
    deployment: &Deployment,
) -> Result<()> {
    let wanted = ComposeFeature::wanted_by(deployment);
    if wanted.is_empty() {
        return Ok(());
    }
    let hosting = remote.hosting().await?;
    for lacking in wanted.into_iter().filter(|feature| !hosting.has(feature.name())) {
        client.emit(lacking.lack());
    }
    Ok(())
}

/// The wanted features that one of the providers has all together. `stated` has each provider's features.
pub(crate) fn obtainable(
    wanted: &BTreeSet<ComposeFeature>,
    mut stated: Vec<&[String]>,
) -> BTreeSet<ComposeFeature> {
    let mut obtainable = BTreeSet::new();
    for feature in wanted {
        let has_it = |features: &&[String]| features.iter().any(|name| name == feature.name());
        if stated.iter().any(has_it) {
            stated.retain(has_it);
            obtainable.insert(*feature);
        }
    }
    obtainable
}

#[cfg(test)]
mod tests {
    use super::ComposeFeature::{FilledVolumes, ReadyHost};
    use super::*;

    #[test]
    fn an_order_asks_for_no_more_than_one_provider_has() {
        let wanted = BTreeSet::from([ReadyHost, FilledVolumes]);
        let docker = [ReadyHost, FilledVolumes].map(|feature| feature.name().to_owned());
        let (kubernetes, only_volumes) = docker.split_at(1);
        assert_eq!(obtainable(&wanted, vec![&[], kubernetes, &docker]), wanted);
        assert_eq!(obtainable(&wanted, vec![kubernetes, only_volumes]), BTreeSet::from([ReadyHost]));
        assert_eq!(obtainable(&wanted, vec![&[]]), BTreeSet::new());
    }
}
