//! What the indexer knows of one vault. Every job works on this, and none is done here.

use std::sync::Arc;

use alloy::primitives::B256;
use iono_storage_api::{FundView, ServiceError};
use iono_vault::{Descriptor, SignedDescriptor};
use parking_lot::Mutex;

use crate::index::Index;
use crate::members::Members;
use crate::parts::Parts;

pub(crate) struct Vault {
    /// The id of the vault, which is also that of its fund.
    pub(crate) id: B256,
    pub(crate) parts: Arc<Parts>,
    pub(crate) members: Members,
    pub(crate) index: Index,
    descriptor: Mutex<SignedDescriptor>,
}

impl Vault {
    pub(crate) async fn load(parts: Arc<Parts>, signed: SignedDescriptor) -> Result<Self, ServiceError> {
        let id = signed.descriptor.vault;
        Ok(Self {
            id,
            members: Members::load(id, parts.database.clone(), parts.dialer.clone()).await?,
            index: Index::new(id, &parts.database),
            descriptor: Mutex::new(signed),
            parts,
        })
    }

    pub(crate) fn descriptor(&self) -> Descriptor {
        self.descriptor.lock().descriptor.clone()
    }

    pub(crate) fn signed_descriptor(&self) -> SignedDescriptor {
        self.descriptor.lock().clone()
    }

    pub(crate) fn replace_descriptor(&self, signed: SignedDescriptor) {
        *self.descriptor.lock() = signed;
    }

    /// Reads the vault's fund and its channels from the chain.
    pub(crate) async fn read_fund(&self) -> Result<FundView, ServiceError> {
        Ok(self.parts.market.fund(self.id).await?)
    }
}
