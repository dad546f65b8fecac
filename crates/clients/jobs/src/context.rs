//! What all steps share during one call of `Job::run`: the client, the job with its budget, and the locks and cached
//! results by which steps that run at the same time agree.

use std::collections::{HashMap, HashSet};
use std::path::PathBuf;
use std::sync::Arc;

use iono_client::keeper::LeaseKeeper;
use iono_client::lease::CachedUpload;
use iono_client::token::Token;
use iono_client::{Client, Result};
use iono_primitives::ProviderId;
use tokio_util::sync::CancellationToken;

use crate::budget::Budget;
use crate::event::JobEvent;
use crate::job::Job;
use crate::manifest;
use crate::options::RunOptions;
use crate::settings::JobSettings;
use crate::spec::JobSpec;

pub(crate) struct Context {
    pub(crate) client: Client,
    pub(crate) keeper: LeaseKeeper,
    pub(crate) job: Job,
    pub(crate) options: RunOptions,
    /// The token in which the job pays.
    pub(crate) token: Token,
    pub(crate) budget: Budget,
    /// The size of a lease's volumes, which limits inputs and outputs.
    pub(crate) volume_bytes: u64,
    /// For each input, the local paths that were announced to the tenant.
    pub(crate) input_paths: tokio::sync::OnceCell<Vec<HashSet<PathBuf>>>,
    /// For each input, its announced files, prepared for an upload through a provider's cache.
    pub(crate) cached_inputs: tokio::sync::OnceCell<Vec<CachedUpload>>,
    /// By provider, whether a node there has got the inputs. The first upload holds the inner lock.
    pub(crate) has_inputs: parking_lot::Mutex<HashMap<ProviderId, Arc<tokio::sync::Mutex<bool>>>>,
    /// Tells workers to give up their tasks, and to fetch what is there.
    pub(crate) stop: CancellationToken,
    /// Held by a download into the output folder itself, which the leases of a spread job share.
    pub(crate) output_lock: tokio::sync::Mutex<()>,
    /// Held while a lease is marked as renewing, so that no second mark gives the same money again.
    pub(crate) renewal_lock: tokio::sync::Mutex<()>,
}

impl Context {
    pub(crate) async fn new(client: &Client, job: &Job, options: RunOptions) -> Result<Self> {
        let token = client.tokens_at_feed_prices().await?.by_id(job.description().token)?.clone();
        let whole_tokens = options.budget.as_ref().or(job.spec().terms.budget.as_ref());
        let budget = Budget { limit: whole_tokens.map(|text| token.parse(text)).transpose()? };
        let volume_bytes = manifest::volume_bytes(job.spec())?;
        let client = if job.description().attested_only { client.attested_only() } else { client.clone() };
        let client = if job.settings().renews { client.renewable_only() } else { client };
        Ok(Self {
            keeper: LeaseKeeper::new(&client),
            client,
            job: job.clone(),
            options,
            token,
            budget,
            volume_bytes,
            input_paths: tokio::sync::OnceCell::new(),
            cached_inputs: tokio::sync::OnceCell::new(),
            has_inputs: parking_lot::Mutex::default(),
            stop: CancellationToken::new(),
            output_lock: tokio::sync::Mutex::default(),
            renewal_lock: tokio::sync::Mutex::default(),
        })
    }

    pub(crate) fn spec(&self) -> &JobSpec {
        self.job.spec()
    }

    pub(crate) fn settings(&self) -> &JobSettings {
        self.job.settings()
    }

    pub(crate) fn emit(&self, event: JobEvent) {
        self.options.observer.event(event);
    }
}
