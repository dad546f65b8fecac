//! Gives the portal the configuration, key and files of this `iono`.

use alloy::primitives::Address;
use async_trait::async_trait;
use iono_client::{ClientBuilder, Result};
use iono_jobs::JobStore;
use iono_portal_api::page::Machine;

use crate::args::Global;
use crate::context::Context;
use crate::keys;
use crate::output::Output;

pub(super) struct ThisMachine {
    pub(super) global: Global,
}

impl ThisMachine {
    /// Reads the configuration as it is now.
    fn context(&self) -> Result<Context> {
        Context::new(self.global.clone(), Output::default())
    }
}

#[async_trait]
impl Machine for ThisMachine {
    fn client_builder(&self) -> Result<ClientBuilder> {
        self.context()?.builder()
    }

    fn terminal_account(&self) -> Result<Option<Address>> {
        let Ok(key) = self.context()?.key() else { return Ok(None) };
        Ok(keys::address(&key).unwrap_or(None))
    }

    fn job_store(&self) -> Result<JobStore> {
        Ok(self.context()?.home.jobs())
    }

    #[cfg(feature = "storage")]
    async fn vault_access(&self, name: String) -> Result<iono_storage::Access> {
        self.context()?.vault_access(name).await
    }

    #[cfg(feature = "storage")]
    async fn name_vaults(&self, costs: &mut iono_client::costs::Costs) -> Result<()> {
        crate::commands::costs::name_vaults(&self.context()?, costs).await;
        Ok(())
    }

    #[cfg(feature = "vpn")]
    fn vpn(&self, client: &iono_client::Client) -> Result<iono_vpn::Vpn> {
        Ok(self.context()?.vpn(client))
    }
}
