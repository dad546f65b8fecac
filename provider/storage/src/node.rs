//! The holder's jobs that keep state between requests.

use std::sync::Arc;

use crate::download::Downloads;
use crate::parts::Parts;
use crate::rent::Ledger;
use crate::upload::Uploads;

pub(crate) struct Node {
    pub(crate) parts: Arc<Parts>,
    pub(crate) ledger: Ledger,
    pub(crate) uploads: Uploads,
    pub(crate) downloads: Downloads,
}

impl Node {
    pub(crate) fn new(parts: Parts) -> Self {
        let parts = Arc::new(parts);
        Self {
            ledger: Ledger::new(Arc::clone(&parts)),
            uploads: Uploads::new(Arc::clone(&parts)),
            downloads: Downloads::new(Arc::clone(&parts)),
            parts,
        }
    }
}
