//! A vault's settings, fund and indexer.

use crate::holders::Holders;
use iono_client::Result;
use iono_storage_api::{FundView, Indexer};
use iono_vault::SignedDescriptor;
use std::sync::Arc;

/// What the chain and the holders said last.
pub(crate) struct Terms {
    pub(crate) signed: SignedDescriptor,
    pub(crate) fund: FundView,
    pub(crate) indexer: Indexer,
}

impl Terms {
    pub(crate) fn new(signed: SignedDescriptor, fund: FundView, holders: &Holders) -> Result<Arc<Self>> {
        let descriptor = &signed.descriptor;
        let indexer =
            Indexer::new(&holders.dialer, descriptor.active(fund.fund.settings.manager), descriptor.vault)?;
        Ok(Arc::new(Self { signed, fund, indexer }))
    }
}
