//! The lease API's methods (SP-28). The server has checked the caller's rights before.
//!
//! Tenants call them through the HTTP server of `iono-lease-api`. Most methods check that the lease allows the request,
//! and pass it to the container engine (`node.runtime`) or to one of the modules below. The *reconciler* is the task that
//! makes the containers match the leases and their manifests. The number in `ApiError::unavailable` is the seconds after
//! which the client may try again.

mod blobs;
mod files;
mod network;
mod quotes;
mod upload_attempts;
mod volumes;

use std::sync::Arc;

use async_trait::async_trait;
use iono_lease_api::{
    ApiError, BidAnswer, BlobDigest, BlobStates, BlobUpload, ByteStream, DownloadRequest, EventQuery,
    EventStream, FilePath, FileUpload, LeaseService, LeaseStats, LeaseStatus, LogQuery, LogStream,
    ManifestReceipt, NetworkRequest, NetworkStatus, PortConnection, Problem, ProviderEarnings, ProviderInfo,
    QuoteRequest, ReplicaPort, ReplicaVolume, RestartRequest, SaltedManifest, ShellRequest, ShellSession,
    SignedQuote, UploadState,
};
use iono_primitives::{LeaseId, LeaseState, OrderId};
use iono_telemetry::fail_point;
use iono_time::Timestamp;
use tokio::sync::Semaphore;
use tracing::instrument;

use self::upload_attempts::UploadAttempts;
use super::stream::{self, api_error};
use super::{public_info, stats, status};
use crate::earnings::{self, PublishedEarnings};
use crate::engine_clock;
use crate::faults::Subject;
use crate::lease::abuse::AbuseRecord;
use crate::lease::actions::RouterUpdater;
use crate::lease::holds::Turn;
use crate::lease::reconcile::Reconciler;
use crate::lease::reconcile::restore::usable_manifest;
use crate::lease::routes;
use crate::market::lease::LeaseFacts;
use crate::market::reader::ReadError;
use crate::node::HostNode;

/// Limit of quotes that a script prices at the same time.
const MAX_CONCURRENT_QUOTES: usize = 2;

/// Implements the lease API for this host.
pub struct LeaseApiService {
    node: Arc<HostNode>,
    reconciler: Arc<Reconciler>,
    /// Limits how many quotes a script prices at once.
    quote_permits: Semaphore,
    measurements: stats::Measurements,
    earnings: PublishedEarnings,
    upload_attempts: UploadAttempts,
}

impl LeaseApiService {
    /// Serves the leases of `node`.
    #[must_use]
    pub fn new(node: Arc<HostNode>, reconciler: Arc<Reconciler>) -> Self {
        Self {
            node,
            reconciler,
            quote_permits: Semaphore::new(MAX_CONCURRENT_QUOTES),
            measurements: stats::Measurements::default(),
            earnings: PublishedEarnings::default(),
            upload_attempts: UploadAttempts::default(),
        }
    }

    /// The lease's facts, which are its state and terms on the chain, as last read. Reads them if they are not known.
    async fn facts(&self, lease: LeaseId) -> Result<LeaseFacts, ApiError> {
        let known = self.node.market().leases().get(&lease).and_then(|lease| lease.facts.clone());
        match known {
            Some(facts) => Ok(facts),
            None => self.read_facts(lease).await,
        }
    }

    /// Reads the lease's facts at the newest block.
    async fn read_facts(&self, lease: LeaseId) -> Result<LeaseFacts, ApiError> {
        let read = self.node.market().begin_read(lease);
        let known = self.node.market().terms(lease);
        let unreachable = |error: ReadError| ApiError::unavailable("chain_unreachable", error.to_string(), 2);
        let newest = self.node.reader.at_newest().await.map_err(unreachable)?;
        let newest = newest.at_or_after(read.oldest_block());
        let block = newest.block_number().await.map_err(unreachable)?;
        let facts = newest.facts(lease, known).await.map_err(unreachable)?;
        let facts =
            facts.ok_or_else(|| ApiError::not_found(format!("the chain has no lease {lease}"), ""))?;
        let mut market = self.node.market();
        if !market.leases().contains_key(&lease) {
            // The follower may not have reached this block. Until it is final, a read that lacks the lease must not remove it.
            market.adopt(lease, block);
        }
        market.finish_read_ahead(read, block, &facts);
        Ok(facts)
    }

    /// Refuses a shell, a copy or a connection for a sealed lease: one whose manifest locks even its tenant out.
    async fn require_unsealed(&self, lease: LeaseId) -> Result<(), ApiError> {
        let stored = self.node.manifests.get(lease).await.map_err(|error| api_error(&error))?;
        if stored.is_some_and(|stored| stored.manifest().is_sealed()) {
            let why = format!("lease {lease} is sealed: it has no shell, no copies and no open port");
            return Err(ApiError::forbidden("sealed", why, "its logs and status can be read"));
        }
        Ok(())
    }

    /// Refuses to run anything in a lease whose network the provider's owner has cut for abuse. Shells and forwarded
    /// connections would bypass the firewall, and such a lease is not billed.
    fn require_uncut(&self, lease: LeaseId) -> Result<(), ApiError> {
        let Some(cut) = AbuseRecord::of(&self.node, lease).cut else { return Ok(()) };
        Err(ApiError::forbidden(Problem::ABUSE, cut.notice(true).message, "its logs and files can be read"))
    }

    /// Remembers when the tenant was first warned of the present crashes.
    fn note_warning(&self, status: &LeaseStatus) {
        let is_warned = status.services.iter().any(|service| service.crash_warning.is_some());
        let mut market = self.node.market();
        let notice_at =
            market.leases().get(&status.lease).map_or(Timestamp::EPOCH, |lease| lease.crash_notice_at);
        let was_warned = notice_at > Timestamp::EPOCH;
        if is_warned != was_warned {
            // The epoch stands for no warning, so crashes that begin later get a new notice.
            let notice_at = if is_warned { engine_clock::now() } else { Timestamp::EPOCH };
            market.change_lease(status.lease, |lease| lease.crash_notice_at = notice_at);
        }
    }

    /// Checks that a manifest fits the order and can run on this host.
    fn check_manifest(&self, facts: &LeaseFacts, sent: &SaltedManifest) -> Result<(), ApiError> {
        let manifest = sent.manifest();
        let fits = manifest.check_fits(&facts.spec.resources, &facts.spec.groups);
        fits.map_err(|error| {
            ApiError::unprocessable("exceeds_order", error.to_string(), "order what it needs")
        })?;
        let has_upload =
            manifest.services.iter().any(|service| BlobDigest::of_image_name(&service.image).is_some());
        if has_upload && !self.node.config().runtime.takes_uploads() {
            let why = "this provider runs no uploaded images";
            return Err(ApiError::unprocessable(
                "image_unavailable",
                why,
                "use a registry, or order elsewhere",
            ));
        }
        let domain = &self.node.config().public.domain;
        let routed = routes::check(manifest, domain);
        routed
            .map_err(|error| ApiError::unprocessable("no_route", error.to_string(), "change the manifest"))?;
        let (has, _free) = self.node.addresses.count();
        let wants = manifest.endpoints.len();
        if has < wants {
            let text = format!("the manifest asks for {wants} leased addresses, and this provider has {has}");
            return Err(ApiError::unprocessable(
                "no_address",
                text,
                "leave `endpoints` out, or order elsewhere",
            ));
        }
        Ok(())
    }
}

#[async_trait]
impl LeaseService for LeaseApiService {
    async fn provider_info(&self) -> Result<ProviderInfo, ApiError> {
        Ok(public_info::provider_info(&self.node))
    }

    async fn earnings(&self) -> Result<ProviderEarnings, ApiError> {
        if self.node.is_light_node() {
            return Err(ApiError::unsupported());
        }
        let published = self.earnings.get(earnings::last_days(Arc::clone(&self.node))).await;
        published.ok_or_else(|| {
            ApiError::unavailable("earnings_unavailable", "the provider cannot read its records", 10)
        })
    }

    #[instrument(name = "order", skip_all, fields(id = order.0))]
    async fn why_no_bid(&self, order: OrderId) -> Result<BidAnswer, ApiError> {
        Ok(public_info::bid_answer(
            order,
            self.node.market().orders().get(&order),
            public_info::Asker::Tenant,
        ))
    }

    #[instrument(name = "lease", skip_all, fields(id = lease.0))]
    async fn put_manifest(
        &self,
        lease: LeaseId,
        manifest: SaltedManifest,
    ) -> Result<ManifestReceipt, ApiError> {
        let hash = manifest.hash();

        // The lease has to be open, and the manifest has to be the one whose hash is on the chain.
        let mut facts = self.facts(lease).await?;
        if facts.manifest_hash != hash {
            // The tenant may have changed the manifest on chain just now.
            facts = self.read_facts(lease).await?;
        }
        if facts.words.lease_state() == Some(LeaseState::Closed) {
            return Err(ApiError::conflict(
                "lease_closed",
                format!("lease {lease} is closed"),
                "order again",
            ));
        }
        if facts.manifest_hash != hash {
            let message = format!(
                "this manifest's salted hash is {hash:#x}, the chain has {:#x} for lease {lease}",
                facts.manifest_hash
            );
            let hint =
                "send the manifest that was ordered, or change its hash on chain first (`iono update`)";
            return Err(ApiError::unprocessable("manifest_mismatch", message, hint));
        }

        // The manifest has to fit the order and this host, and must not change a sealed lease.
        self.check_manifest(&facts, &manifest)?;
        let stored = self.node.manifests.get(lease).await.map_err(|error| api_error(&error))?;
        // A tenant could otherwise change the files of a lease, and seal it afterwards.
        if let Some(old) = &stored
            && old.hash() != hash
            && (old.manifest().is_sealed() || manifest.manifest().is_sealed())
        {
            let why = "a lease is sealed from its start, and its manifest then never changes";
            return Err(ApiError::conflict("sealed", why, "close the lease, and deploy again"));
        }

        // Stores the manifest, and has the reconciler apply it.
        if stored.is_none() {
            self.await_restore_if_asked(lease, manifest.manifest()).await?;
        }
        let changed = stored.is_none_or(|stored| stored.hash() != hash);
        if changed {
            self.node.manifests.put(lease, manifest).await.map_err(|error| api_error(&error))?;
            fail_point("host.manifest.stored");
            self.node.market().change_lease(lease, |lease| lease.failure = None);
            tracing::info!(%lease, "manifest received");
        }
        self.reconciler.retry_now(lease);
        Ok(ManifestReceipt { hash, changed })
    }

    #[instrument(name = "lease", skip_all, fields(id = lease.0))]
    async fn get_manifest(&self, lease: LeaseId) -> Result<SaltedManifest, ApiError> {
        let stored = self.node.manifests.get(lease).await.map_err(|error| api_error(&error))?;
        let hint = "send it with `iono deploy` or `iono update`";
        stored
            .map(|manifest| SaltedManifest::clone(&manifest))
            .ok_or_else(|| ApiError::not_found("no manifest was sent for this lease", hint))
    }

    #[instrument(name = "lease", skip_all, fields(id = lease.0))]
    async fn status(&self, lease: LeaseId) -> Result<LeaseStatus, ApiError> {
        // Read from the newest block; the last known facts while the chain cannot be reached.
        let facts = match self.read_facts(lease).await {
            Err(error) if error.retry_after.is_some() => self.facts(lease).await?,
            read => read?,
        };
        // With kept volumes the engine still has the lease and its manifest.
        if let Some(ended) = self.node.ended_leases.load(lease) {
            return Ok(status::status(&self.node, lease, &facts, None, Some(&ended.observed)));
        }
        if let Some(fault) = self.node.faults.get(Subject::Engine) {
            let unavailable = || ApiError::unavailable("engine_unreachable", fault.message, 5);
            let manifest = self.node.manifests.cached(lease).ok_or_else(unavailable)?;
            return Ok(status::status(&self.node, lease, &facts, Some(&manifest), None));
        }
        let observed = self.node.runtime.observe().await.map_err(|error| api_error(&error))?;
        let observed = observed.into_iter().find(|seen| seen.lease == lease);
        let manifest = usable_manifest(&self.node, lease).await.map_err(|error| api_error(&error))?;
        // Without a manifest there is no service that could show the cause.
        if let Some(fault) = self.node.faults.outage(lease).filter(|_| manifest.is_none()) {
            return Err(ApiError::unavailable("provider_fault", fault.message, 5));
        }
        let status = status::status(&self.node, lease, &facts, manifest.as_deref(), observed.as_ref());
        self.note_warning(&status);
        Ok(status)
    }

    #[instrument(name = "lease", skip_all, fields(id = lease.0))]
    async fn logs(&self, lease: LeaseId, query: LogQuery) -> Result<LogStream, ApiError> {
        match self.node.ended_leases.load(lease) {
            Some(ended) => Ok(stream::stored_logs(ended.logs, &query)),
            None => stream::logs(&*self.node.runtime, lease, query).await,
        }
    }

    #[instrument(name = "lease", skip_all, fields(id = lease.0))]
    async fn events(&self, lease: LeaseId, query: EventQuery) -> Result<EventStream, ApiError> {
        match self.node.ended_leases.load(lease) {
            Some(ended) => Ok(stream::stored_events(ended.events, &query)),
            None => stream::events(&*self.node.runtime, lease, query).await,
        }
    }

    #[instrument(name = "lease", skip_all, fields(id = lease.0))]
    async fn shell(&self, lease: LeaseId, request: ShellRequest) -> Result<ShellSession<ApiError>, ApiError> {
        self.require_unsealed(lease).await?;
        self.require_uncut(lease)?;
        stream::shell(&*self.node.runtime, lease, request, None).await
    }

    #[instrument(name = "lease", skip_all, fields(id = lease.0))]
    async fn shell_as(
        &self,
        lease: LeaseId,
        request: ShellRequest,
        user: String,
    ) -> Result<ShellSession<ApiError>, ApiError> {
        self.require_unsealed(lease).await?;
        self.require_uncut(lease)?;
        stream::shell(&*self.node.runtime, lease, request, Some(user)).await
    }

    #[instrument(name = "lease", skip_all, fields(id = lease.0))]
    async fn open_port(&self, lease: LeaseId, to: ReplicaPort) -> Result<PortConnection, ApiError> {
        self.require_unsealed(lease).await?;
        self.require_uncut(lease)?;
        let connection = self.node.runtime.connect(lease, &to.service, to.replica, to.port).await;
        Ok(Box::new(connection.map_err(|error| api_error(&error))?))
    }

    #[instrument(name = "lease", skip_all, fields(id = lease.0))]
    async fn stats(&self, lease: LeaseId) -> Result<LeaseStats, ApiError> {
        let measured = tokio::try_join!(
            self.measurements.usage(&*self.node.runtime, lease),
            self.node.manifests.get(lease)
        );
        let (usage, manifest) = measured.map_err(|error| api_error(&error))?;
        Ok(stats::stats(lease, usage, manifest.as_deref().map(SaltedManifest::manifest)))
    }

    #[instrument(name = "lease", skip_all, fields(id = lease.0))]
    async fn unfinished_lines(&self, lease: LeaseId, service: Option<String>) -> Result<LogStream, ApiError> {
        stream::unfinished_lines(&*self.node.runtime, lease, service.as_deref()).await
    }

    #[instrument(name = "lease", skip_all, fields(id = lease.0))]
    async fn quote(&self, lease: LeaseId, request: QuoteRequest) -> Result<SignedQuote, ApiError> {
        self.signed_quote(lease, request).await
    }

    #[instrument(name = "lease", skip_all, fields(id = lease.0))]
    async fn restart(&self, lease: LeaseId, request: RestartRequest) -> Result<(), ApiError> {
        self.require_uncut(lease)?;
        let stored = self.node.manifests.get(lease).await.map_err(|error| api_error(&error))?;
        if stored.is_some_and(|stored| stored.manifest().runs_once()) {
            let why = format!("the manifest of lease {lease} has `restart: never`");
            return Err(ApiError::conflict("runs_once", why, "close the lease, and deploy again"));
        }
        let updater = RouterUpdater(Arc::clone(&self.node));
        let _turn = Turn::wait(&self.node, lease).await;
        let restarted = self.node.runtime.restart(lease, request.service.as_deref(), &updater).await;
        self.node.leases_changed.notify_one();
        restarted.map_err(|error| api_error(&error))
    }

    #[instrument(name = "lease", skip_all, fields(id = lease.0))]
    async fn copy_in(&self, lease: LeaseId, target: FilePath, archive: ByteStream) -> Result<(), ApiError> {
        self.require_unsealed(lease).await?;
        let FilePath { service, replica, path } = target;
        let archive = stream::incoming(archive);
        let copied = self.node.runtime.copy_in(lease, &service, replica, &path, archive).await;
        copied.map_err(|error| api_error(&error))
    }

    #[instrument(name = "lease", skip_all, fields(id = lease.0))]
    async fn blob_states(&self, lease: LeaseId, digests: Vec<BlobDigest>) -> Result<BlobStates, ApiError> {
        self.states_of_blobs(lease, digests).await
    }

    #[instrument(name = "lease", skip_all, fields(id = lease.0))]
    async fn put_blob(&self, lease: LeaseId, upload: BlobUpload, bytes: ByteStream) -> Result<(), ApiError> {
        self.write_blob(lease, upload, bytes).await
    }

    #[instrument(name = "lease", skip_all, fields(id = lease.0))]
    async fn copy_in_blob(
        &self,
        lease: LeaseId,
        target: FilePath,
        digest: BlobDigest,
    ) -> Result<(), ApiError> {
        self.require_unsealed(lease).await?;
        let unpacked = match self.unpack_blob_by_image(lease, &target, digest).await {
            // The image's own `tar` could not unpack the blob, so the engine copies it in.
            Ok(false) => self.copy_in(lease, target, self.read_blob(lease, digest).await?).await,
            ended => ended.map(drop),
        };
        // A blob that was evicted or found damaged meanwhile has to be sent again, whatever `tar` has made of it.
        drop(self.read_blob(lease, digest).await?);
        unpacked
    }

    async fn copy_out(&self, lease: LeaseId, source: FilePath) -> Result<ByteStream, ApiError> {
        self.download(lease, source, DownloadRequest::default()).await
    }

    #[instrument(name = "lease", skip_all, fields(id = lease.0))]
    async fn download(
        &self,
        lease: LeaseId,
        source: FilePath,
        request: DownloadRequest,
    ) -> Result<ByteStream, ApiError> {
        self.require_unsealed(lease).await?;
        self.read_from_replica(lease, source, request).await
    }

    #[instrument(name = "lease", skip_all, fields(id = lease.0))]
    async fn download_kept(
        &self,
        lease: LeaseId,
        source: FilePath,
        request: DownloadRequest,
    ) -> Result<ByteStream, ApiError> {
        self.read_kept(lease, source, request).await
    }

    #[instrument(name = "lease", skip_all, fields(id = lease.0))]
    async fn delete_kept(&self, lease: LeaseId) -> Result<(), ApiError> {
        self.discard_kept(lease).await
    }

    #[instrument(name = "lease", skip_all, fields(id = lease.0))]
    async fn snapshot(&self, lease: LeaseId, stop: bool) -> Result<ByteStream, ApiError> {
        self.read_volumes(lease, stop).await
    }

    #[instrument(name = "lease", skip_all, fields(id = lease.0))]
    async fn snapshot_kept(&self, lease: LeaseId) -> Result<ByteStream, ApiError> {
        self.read_kept_volumes(lease).await
    }

    #[instrument(name = "lease", skip_all, fields(id = lease.0))]
    async fn restore_volume(
        &self,
        lease: LeaseId,
        volume: ReplicaVolume,
        part: ByteStream,
    ) -> Result<(), ApiError> {
        self.write_volume(lease, &volume, part).await
    }

    #[instrument(name = "lease", skip_all, fields(id = lease.0))]
    async fn finish_restore(&self, lease: LeaseId) -> Result<(), ApiError> {
        self.start_restored(lease).await
    }

    #[instrument(name = "lease", skip_all, fields(id = lease.0))]
    async fn join_network(&self, lease: LeaseId, request: NetworkRequest) -> Result<NetworkStatus, ApiError> {
        self.require_unsealed(lease).await?;
        self.require_uncut(lease)?;
        self.join(lease, request).await
    }

    #[instrument(name = "lease", skip_all, fields(id = lease.0))]
    async fn network(&self, lease: LeaseId) -> Result<NetworkStatus, ApiError> {
        self.network_status(lease).await
    }

    #[instrument(name = "lease", skip_all, fields(id = lease.0))]
    async fn leave_network(&self, lease: LeaseId) -> Result<(), ApiError> {
        self.leave(lease).await
    }

    #[instrument(name = "lease", skip_all, fields(id = lease.0))]
    async fn upload_state(&self, lease: LeaseId, upload: FileUpload) -> Result<UploadState, ApiError> {
        self.require_unsealed(lease).await?;
        self.state_of_upload(lease, upload).await
    }

    #[instrument(name = "lease", skip_all, fields(id = lease.0))]
    async fn upload(&self, lease: LeaseId, upload: FileUpload, bytes: ByteStream) -> Result<(), ApiError> {
        self.require_unsealed(lease).await?;
        self.write_upload(lease, upload, bytes).await
    }
}
