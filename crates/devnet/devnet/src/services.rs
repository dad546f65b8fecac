//! What `iono devnet --with` adds to the market: [`storage`], [`functions`], a [`vpn`] exit, [`hosted`] services and a
//! [`paymaster`].
//!
//! A service is set up in two steps, at every start of the devnet. [`prepare`] changes the providers' configurations,
//! and [`start`] runs the service's own daemons once the providers do. Both can be repeated: keys, ports and data that
//! exist are kept, so vaults, functions and passes outlast a stop.

mod functions;
mod hosted;
mod notes;
mod own_daemon;
mod paymaster;
mod storage;
mod vpn;

use iono_bindings::{AddressBook, Stage};
use iono_error::Result;

use crate::folder::Folder;
use crate::network::Network;
use crate::programs::Missing;
use crate::request::{Service, Services};
use crate::state::State;

/// The programs of this project that the services need.
pub(crate) fn programs(services: &Services) -> Vec<&'static str> {
    let programs_of = |service: &Service| match service {
        Service::Storage => storage::PROGRAMS,
        Service::Functions => functions::PROGRAMS,
        Service::Vpn => vpn::PROGRAMS,
        Service::Hosted | Service::Paymaster => &[],
    };
    services.iter().flat_map(programs_of).copied().collect()
}

/// What else the services need, and this machine lacks.
pub(crate) fn missing_on_machine(services: &Services) -> Vec<Missing> {
    let missing_for = |service: &Service| match service {
        Service::Storage | Service::Functions => Vec::new(),
        Service::Vpn => vpn::missing_on_machine(),
        Service::Hosted => hosted::missing_on_machine(),
        Service::Paymaster => paymaster::missing_on_machine(),
    };
    services.iter().flat_map(missing_for).collect()
}

/// Refuses a service whose stage the market lacks, since its daemons could not start.
pub(crate) fn require_stages(services: &Services, book: &AddressBook) -> Result<()> {
    for service in services {
        book.require(match service {
            Service::Storage | Service::Vpn => Stage::Usage,
            Service::Functions => Stage::Functions,
            Service::Hosted => Stage::Keys,
            Service::Paymaster => continue,
        })?;
    }
    Ok(())
}

/// The minimum number of providers. The services share them.
pub(crate) fn provider_count(services: &Services) -> u32 {
    let providers_of = |service: &Service| match service {
        Service::Storage => storage::PROVIDERS,
        Service::Functions => functions::PROVIDERS,
        Service::Vpn => vpn::PROVIDER_NUMBER,
        Service::Hosted | Service::Paymaster => 0,
    };
    services.iter().map(providers_of).max().unwrap_or(0)
}

/// Makes the providers offer the services. The providers are registered, and need not run.
pub(crate) async fn prepare(network: &mut Network, services: &Services, provider_count: u32) -> Result<()> {
    for service in services {
        match service {
            Service::Storage => storage::prepare(network, services).await?,
            Service::Functions => functions::prepare(network)?,
            Service::Vpn => vpn::prepare(network).await?,
            Service::Hosted => hosted::prepare(network, provider_count)?,
            Service::Paymaster => {}
        }
    }
    Ok(())
}

/// Starts the services' own daemons, and waits until they are ready.
pub(crate) async fn start(network: &mut Network, services: &Services) -> Result<()> {
    for service in services {
        match service {
            Service::Storage => storage::start(network, services).await?,
            // Providers run the nodes of functions and hosted controllers themselves.
            Service::Functions | Service::Hosted => {}
            Service::Vpn => vpn::start(network).await?,
            Service::Paymaster => paymaster::start(network, services).await?,
        }
    }
    Ok(())
}

/// Commands with which a user can try the services, without the leading `iono`.
pub(crate) fn next_steps(folder: &Folder, state: &State, services: &Services) -> Result<Vec<String>> {
    let mut commands = Vec::new();
    for service in services {
        commands.extend(match service {
            Service::Storage => storage::next_steps(folder)?,
            Service::Functions => functions::next_steps(),
            Service::Vpn => vpn::next_steps(folder)?,
            Service::Hosted => hosted::next_steps(state),
            Service::Paymaster => Vec::new(),
        });
    }
    Ok(commands)
}
