//! A market with one provider on a real chain and a real engine, and a tenant who uses both directly. The methods
//! are in modules: the [`daemon`], the [`tenant`], the [`chain`] and the [`engine`].

mod billing;
pub(crate) mod chain;
pub(crate) mod daemon;
pub(crate) mod engine;
pub(crate) mod group;
pub(crate) mod precious;
pub(crate) mod tenant;

use std::net::Ipv4Addr;
use std::path::PathBuf;

use alloy::signers::local::PrivateKeySigner;
use iono_primitives::{ProviderId, Resources};
use iono_provider_testkit::Tenant;
use iono_testkit::{Devnet, Instance, Keystore, Program, ProviderListeners, ProviderSetup, Setup, docker};

pub(crate) use iono_provider_testkit::TEST_TIMEOUT;

/// A chain with one provider that is registered and configured.
pub(crate) struct Market {
    tenant: Tenant,
    pub(crate) me: ProviderId,
    pub(crate) hot: PrivateKeySigner,
    pub(crate) owner: PrivateKeySigner,
    pub(crate) instance: Instance,
    pub(crate) endpoint: String,
    /// The provider's folder, in which tests also keep their files.
    pub(crate) dir: PathBuf,
    /// Settings that a test changes, as `--set` takes them.
    pub(crate) set: Vec<String>,
    /// A shell script that sets limits and executes its arguments, to start the daemon with.
    pub(crate) wrapper: Option<String>,
}

impl std::ops::Deref for Market {
    type Target = Tenant;
    fn deref(&self) -> &Tenant {
        &self.tenant
    }
}

impl Market {
    pub(crate) async fn open() -> Self {
        Self::on(Devnet::mining().await.unwrap(), None).await
    }

    /// `rpc` is the endpoint of the provider, such as a proxy that a test interrupts.
    pub(crate) async fn on(devnet: Devnet, rpc: Option<String>) -> Self {
        Self::with_capacity(devnet, rpc, None).await
    }

    /// `capacity` is what the provider registers; a large machine when left out.
    pub(crate) async fn with_capacity(
        devnet: Devnet,
        rpc: Option<String>,
        capacity: Option<Resources>,
    ) -> Self {
        docker::hello_image().await.unwrap();
        let owner = devnet.anvil.key(1);
        let hot = devnet.anvil.key(2);
        let listeners = ProviderListeners::reserve(Ipv4Addr::LOCALHOST.into()).unwrap();
        let endpoint = listeners.lease_api.to_string();
        let mut setup = ProviderSetup::new(owner.clone(), hot.clone());
        setup.endpoint = endpoint.clone();
        setup.capacity = capacity.unwrap_or(setup.capacity);
        let me = devnet.setting_up(devnet.provider(&setup)).await.unwrap();

        let instance = devnet.instance(Program::Provider, Setup::SingleDaemon, "provider").unwrap();
        instance.write_hot_key(&hot).await.unwrap();
        instance.configure(&listeners.settings("apps.localhost")).unwrap();
        instance.configure("telemetry.filter = 'info,iono_provider=debug'").unwrap();
        if let Some(rpc) = rpc {
            instance.use_rpc(&rpc).unwrap();
        }
        let tenant = Tenant::on(devnet, listeners.http_port).await;
        let dir = instance.dir.clone();
        Self { tenant, me, hot, owner, instance, endpoint, dir, set: Vec::new(), wrapper: None }
    }

    /// Writes the owner's keystore, and returns the options with which a command takes it.
    pub(crate) async fn owner_options(&self) -> [String; 2] {
        Keystore::write(&self.dir, "owner", &self.owner).await.unwrap().owner_options()
    }
}
