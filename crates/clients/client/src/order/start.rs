//! From the confirmed lease to the running workload: sends the manifest, and waits until all replicas are ready
//! and the URLs answer.

use std::time::{Duration, Instant};

use iono_error::Result;
use iono_lease_api::{LeaseStatus, PausedReason, SaltedManifest, restore_source};
use iono_primitives::{CloseReason, LeaseState};
use url::Url;

use super::misfit;
use super::pending::PendingOrder;
use crate::event::Event;
use crate::images::upload::send_images;
use crate::lease::endpoints::WorkloadEndpoints;
use crate::lease::manifest::put_manifest;
use crate::lease::problems::ProblemTracker;
use crate::lease::{awaits_restore, completion};
use crate::leases::lease_words;
use crate::probe::Probe;
use crate::remote::{self, RemoteLease, is_behind};

/// First interval of status requests. It is short because users wait for the first answer.
const STATUS_INTERVAL: Duration = Duration::from_millis(50);
/// First interval at which a URL is tried.
const PROBE_INTERVAL: Duration = Duration::from_millis(10);
/// The longest interval of status requests and of probes. Both grow to this with the wait, since pulling an image can
/// take minutes.
const MAX_INTERVAL: Duration = Duration::from_secs(1);

impl PendingOrder {
    /// Sends the manifest and waits until the workload is ready, or has ended if it runs once.
    pub(super) async fn start(
        &mut self,
        remote: &RemoteLease,
        manifest: &SaltedManifest,
    ) -> Result<WorkloadEndpoints> {
        self.prepare_lease(remote, manifest).await?;
        self.client.emit(Event::SendingManifest);
        let started = Instant::now();
        put_manifest(remote, manifest).await?;
        self.seconds.manifest = self.elapsed_seconds();
        self.client.emit(Event::ManifestSent);
        self.wait_for_workload(remote, manifest, started).await
    }

    /// Does what has to come before the manifest. It closes a lease whose provider cannot run the manifest, sets up the
    /// renewal, lets the provider close a workload that runs once, and uploads the tenant's own images.
    async fn prepare_lease(&mut self, remote: &RemoteLease, manifest: &SaltedManifest) -> Result<()> {
        misfit::close_if_unserved(&self.client, remote, manifest, &self.images).await?;
        self.set_up_renewal(&remote.words).await?;
        self.receipts.extend(self.client.lease(self.id).allow_completion(manifest).await?);
        let upload_started = Instant::now();
        send_images(&self.client, remote, manifest).await?;
        // The timeout limits the wait for the provider, so the time of the tenant's own upload does not count.
        self.timeout = self.timeout.saturating_add(upload_started.elapsed());
        Ok(())
    }

    /// Polls the provider until the workload is ready or has ended. `started` is when the manifest was first sent.
    async fn wait_for_workload(
        &mut self,
        remote: &RemoteLease,
        manifest: &SaltedManifest,
        started: Instant,
    ) -> Result<WorkloadEndpoints> {
        let mut has_first_url_answered = false;
        let mut restorer = self.client.restorer.clone();
        let mut problems = ProblemTracker::new(manifest.manifest());
        loop {
            let status = self.poll_status(remote, manifest).await?;
            // A workload that runs once may have ended before it was ever seen ready.
            let has_ended = match &status {
                Some(status) => completion::has_exited(manifest, status),
                None => self.has_completed(manifest).await?,
            };
            if has_ended {
                self.seconds.ready = self.elapsed_seconds();
                return Ok(WorkloadEndpoints::from_services(&[]));
            }
            if let Some(status) = status {
                // Restore the volumes, at most once, if the lease waits for that. This time does not count either.
                if awaits_restore(&status.services)
                    && let Some(source) = restore_source(&manifest.manifest().services)
                    && let Some(restorer) = restorer.take()
                {
                    let restore_started = Instant::now();
                    restorer.restore(self.id, source).await?;
                    self.timeout = self.timeout.saturating_add(restore_started.elapsed());
                    continue;
                }
                if let Some(failure) =
                    problems.update(&status, Instant::now(), |event| self.client.emit(event))
                {
                    return Err(failure);
                }

                // The workload is ready when all replicas are, and its URLs answer. The provider chooses the URLs, so a
                // client that may only connect to public addresses does not try them.
                let endpoints = WorkloadEndpoints::from_services(&status.services);
                let may_probe = !self.client.is_public_only();
                if may_probe
                    && !has_first_url_answered
                    && let Some(url) = endpoints.urls.first().and_then(|url| url.parse::<Url>().ok())
                {
                    has_first_url_answered = self.probe_first_url(&url, started).await?;
                    if has_first_url_answered {
                        self.seconds.manifest_to_http = Some(started.elapsed().as_secs_f64());
                    }
                }
                if is_ready(&status)
                    && (!may_probe || self.do_all_urls_answer(&endpoints, has_first_url_answered).await?)
                {
                    self.seconds.ready = self.elapsed_seconds();
                    self.client.emit(Event::Ready { url: endpoints.urls.first().cloned() });
                    return Ok(endpoints);
                }
            }
            let waiting_for = problems.describe().map(|why| format!("the workload: {why}"));
            self.check_deadline(waiting_for.as_deref().unwrap_or("the workload"))?;
            tokio::time::sleep(interval(STATUS_INTERVAL, started.elapsed())).await;
        }
    }

    /// The lease's status at the provider; `None` while the provider does not answer. Fails when the chain says
    /// that the lease is closed and not completed. The provider's word is not enough, since it is paid while the lease goes on.
    async fn poll_status(
        &self,
        remote: &RemoteLease,
        manifest: &SaltedManifest,
    ) -> Result<Option<LeaseStatus>> {
        match remote.api.status(remote.lease).await {
            Ok(status) if status.state != LeaseState::Closed => {
                if status.paused_reason == Some(PausedReason::AwaitingManifest) {
                    put_manifest(remote, manifest).await?;
                }
                self.client.emit(Event::Starting { services: status.services.clone() });
                Ok(Some(status))
            }
            Err(error) if !is_behind(&error) => {
                Err(remote::failure("the provider does not say how the lease is", error))
            }
            _ => {
                let words = lease_words(self.client.chain(), remote.lease.0).await?;
                if words.lease_state() == Some(LeaseState::Closed)
                    && words.close_reason() != Some(CloseReason::Completed)
                {
                    return Err(self.closed_failure(remote.lease.0, &words).await);
                }
                Ok(None)
            }
        }
    }

    /// Whether the workload runs once, and the chain says that its lease is closed as completed.
    async fn has_completed(&self, manifest: &SaltedManifest) -> Result<bool> {
        Ok(manifest.manifest().runs_once()
            && lease_words(self.client.chain(), self.id).await?.close_reason()
                == Some(CloseReason::Completed))
    }

    /// Tries the first URL repeatedly for a second.
    async fn probe_first_url(&self, url: &Url, started: Instant) -> Result<bool> {
        let probe = Probe::new(std::slice::from_ref(url))?;
        let until = Instant::now() + Duration::from_secs(1);
        while Instant::now() < until {
            if probe.status(url).await.is_some() {
                return Ok(true);
            }
            tokio::time::sleep(interval(PROBE_INTERVAL, started.elapsed())).await;
        }
        Ok(false)
    }

    /// Whether all URLs answer. Once the first one has, each of the others is tried once.
    async fn do_all_urls_answer(
        &self,
        endpoints: &WorkloadEndpoints,
        has_first_answered: bool,
    ) -> Result<bool> {
        if !has_first_answered {
            return Ok(endpoints.urls.is_empty());
        }
        let urls: Vec<Url> = endpoints.urls.iter().skip(1).filter_map(|url| url.parse().ok()).collect();
        if urls.is_empty() {
            return Ok(true);
        }
        let probe = Probe::new(&urls)?;
        for url in &urls {
            // The tenant's own domains may not point to the provider yet, so they are skipped.
            if url.host_str().is_some_and(|host| !is_provider_domain(host, endpoints)) {
                continue;
            }
            if probe.status(url).await.is_none() {
                return Ok(false);
            }
        }
        Ok(true)
    }
}

/// The pause between two requests: it adds at most a twentieth to the wait.
fn interval(first: Duration, waited: Duration) -> Duration {
    (waited / 20).clamp(first, MAX_INTERVAL)
}

/// Whether a host is in the same domain as the first URL, which the provider assigned.
fn is_provider_domain(host: &str, endpoints: &WorkloadEndpoints) -> bool {
    let first = endpoints.urls.first().and_then(|url| url.parse::<Url>().ok());
    let domain =
        first.as_ref().and_then(|url| url.host_str()?.split_once('.').map(|(_, domain)| domain.to_owned()));
    domain.is_some_and(|domain| host.ends_with(&format!(".{domain}")))
}

fn is_ready(status: &LeaseStatus) -> bool {
    !status.services.is_empty() && status.services.iter().all(|service| service.ready >= service.desired)
}

#[cfg(test)]
mod tests {
    use iono_lease_api::ServiceStatus;

    use super::*;
    use crate::fixtures::{lease, service};

    #[test]
    fn a_workload_is_ready_when_all_replicas_are() {
        assert!(!is_ready(&lease(Vec::new())));
        assert!(!is_ready(&lease(vec![service(1, 1), service(2, 1)])));
        assert!(is_ready(&lease(vec![service(1, 1), service(2, 2)])));
    }

    #[test]
    fn a_wait_of_ten_minutes_takes_few_requests() {
        let waits =
            std::iter::successors(Some(Duration::ZERO), |at| Some(*at + interval(PROBE_INTERVAL, *at)));
        assert!(waits.take_while(|at| at.as_secs() < 600).count() < 750);
    }

    #[test]
    fn the_tenants_own_domains_are_not_waited_for() {
        let urls = vec!["http://web-1.apps.example/".into()];
        let endpoints = WorkloadEndpoints::from_services(&[ServiceStatus { urls, ..service(1, 1) }]);
        assert!(is_provider_domain("web-80-1.apps.example", &endpoints));
        assert!(!is_provider_domain("www.tenant.example", &endpoints));
    }
}
