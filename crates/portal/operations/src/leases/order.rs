//! Orders a lease within the server's spending limit. The most that the lease can cost is taken from the limit before
//! the order is sent, and the excess goes back once the price is known. For example, an order that may cost 10 takes
//! 10, and if the winning bid costs 4 for the whole time, 6 go back. The whole budget of a renewal stays taken.
//!
//! A lease has the number of its order. A *temporary* lease is closed when the server ends.

use std::sync::Arc;

use iono_client::keeper::{LeaseKeeper, Rental, Workload};
use iono_client::market::{Quote, QuoteOptions};
use iono_client::order::{Deployed, PendingOrder};
use iono_client::spending_keys::RenewalStatus;
use iono_client::{Client, Error, Event, Level, Result, U256};
use iono_jobs::{ServiceManifest, warning_of_secret};
use parking_lot::Mutex;
use schemars::JsonSchema;
use serde::Serialize;

use super::has_paid_nothing;
use super::request::LeaseRequest;
use crate::field_names::with_field_names;
use crate::limit::Subject;
use crate::operations::Operations;

type Progress = Box<dyn Fn(&Event) + Send + Sync>;

/// How the server treats each order of one request.
#[derive(Clone, Copy)]
struct PlacingTerms {
    /// What each order takes from the limit: the most that its lease and its renewals can cost.
    reserved: U256,
    /// Whether the lease is closed when the server ends.
    is_temporary: bool,
    /// Whether the lease is closed if its workload does not start.
    closes_failed_lease: bool,
}

/// A lease whose workload is ready.
#[derive(Serialize, JsonSchema)]
pub struct Rented {
    /// The lease.
    #[serde(flatten)]
    pub deployed: Deployed,
    /// The page to open: the lease's first URL, with the path and the secret of its template.
    pub url: Option<String>,
    /// The password or token that the lease's template has made.
    pub secret: Option<String>,
    /// The lease's renewal, if the request has asked for one.
    pub renewal: Option<RenewalStatus>,
    /// What the tenant should know.
    pub warnings: Vec<String>,
}

impl Operations {
    /// What a lease would cost. Nothing is ordered.
    pub async fn quote(&self, request: LeaseRequest) -> Result<Quote> {
        let client = client_for(&self.client, &request);
        let order = request.into_order(&client, self.token.id, &self.local_access).await?;
        let options = QuoteOptions { price: order.options.price, ..QuoteOptions::default() };
        client.quote(&order.manifest, &options).await
    }

    /// Orders a lease, and waits until its workload is ready. The price of its whole time counts against the limit.
    pub async fn rent(&self, request: LeaseRequest) -> Result<Rented> {
        self.rent_with_progress(request, Box::new(|_| {})).await
    }

    /// [`Operations::rent`] that passes each event on to `report`.
    pub async fn rent_with_progress(&self, request: LeaseRequest, report: Progress) -> Result<Rented> {
        let warnings = Arc::new(Mutex::new(Vec::new()));
        let client = collecting_warnings(&client_for(&self.client, &request), Arc::clone(&warnings), report);
        let client = self.restoring(&client);
        let is_temporary = request.temporary;
        let snapshot = request.origin()?;
        let renewal_budget =
            request.renew.as_ref().map(|renew| self.token.parse(&renew.budget)).transpose()?;
        let mut order =
            self.unless_stopped(request.into_order(&client, self.token.id, &self.local_access)).await?;
        order.manifest = self.unless_stopped(self.with_origin(order.manifest, snapshot.as_ref())).await?;

        let quote = QuoteOptions { price: order.options.price.clone(), blocks: 0, timeout: None };
        let max_cost = client.quote(&order.manifest, &quote).await?.reserve.units;
        let reserved = max_cost.saturating_add(renewal_budget.unwrap_or_default());
        let workload =
            Workload::new(order.manifest, order.options).within(max_cost).preferring_ready_images();
        let mut rental = LeaseKeeper::new(&client).rental(workload);
        // A lease that waits for its snapshot has no data of its own, and no request could send it again.
        let closes_failed_lease = is_temporary || snapshot.is_some();

        let terms = PlacingTerms { reserved, is_temporary, closes_failed_lease };
        let (id, deployed) = self.order_until_deployed(&mut rental, terms).await?;

        let max_final_cost = deployed.cost_at_end.units + renewal_budget.unwrap_or_default();
        // Give back only the excess of this request. Other requests may have paid for this lease meanwhile, and that
        // stays counted.
        self.limit.give_back(&Subject::Lease(id), reserved.saturating_sub(max_final_cost));
        if deployed.lease != id {
            self.renumber(id, deployed.lease);
        }

        let mut renewal = None;
        if renewal_budget.is_some() {
            // The lease is paid, so a failure to read its renewal must not make the caller order again.
            renewal = client.lease(deployed.lease).renewal().await.ok().flatten();
        }
        let url = deployed.urls.first().map(|url| page_url(url, order.template.as_ref()));
        let secret = order.template.and_then(|template| template.secret);
        let mut warnings = std::mem::take(&mut *warnings.lock());
        warnings.extend(warning_of_secret(url.as_deref(), secret.is_some()).map(str::to_owned));
        Ok(Rented { deployed, url, secret, renewal, warnings })
    }

    /// Orders, and orders again for as long as the `LeaseKeeper` asks for that, as when all providers were busy.
    /// Returns the number that the last order had when it was placed, and its lease.
    async fn order_until_deployed(
        &self,
        rental: &mut Rental,
        terms: PlacingTerms,
    ) -> Result<(u64, Deployed)> {
        loop {
            let pending = self.place(rental, terms.reserved).await?;
            let id = pending.id();
            if terms.is_temporary {
                self.temporary_leases.lock().insert(id);
            }
            match self.unless_stopped(rental.wait(pending)).await {
                Ok(Some(deployed)) => return Ok((id, deployed)),
                // An order without a bid has cost nothing.
                Ok(None) => self.note_end(id, Some(U256::ZERO)),
                Err(failure) => return Err(self.clean_up(id, terms.closes_failed_lease, failure).await),
            }
        }
    }

    /// Takes the most that an order and its renewals can cost from the limit, and then sends it.
    async fn place(&self, rental: &mut Rental, max_cost: U256) -> Result<PendingOrder> {
        // The reservation comes before the order, so that concurrent requests cannot exceed the limit together.
        let reservation = self.limit.reserve(max_cost)?;
        match rental.place().await {
            Ok(pending) => {
                self.created.lock().insert(Subject::Lease(pending.id()));
                reservation.assign(Subject::Lease(pending.id()));
                Ok(pending)
            }
            Err(failure) if has_paid_nothing(&failure) => Err(failure),
            Err(failure) => {
                // The order may still be mined.
                reservation.keep();
                Err(failure)
            }
        }
    }

    /// After a deployment has failed: ends the lease if asked to, and gives back what an order without a lease has taken.
    async fn clean_up(&self, order: u64, closes_lease: bool, failure: Error) -> Error {
        let mut failure = Error { message: format!("order {order}: {failure}"), ..failure };
        if self.has_ended_unmatched(order).await.unwrap_or(false) {
            self.note_end_without_lease(order).await;
        } else if closes_lease && self.give_up(order).await.is_ok() {
            failure = failure
                .hint("the lease is closed; without `temporary` and `snapshot` it stays, so that its log can be read");
        }
        failure
    }

    /// Moves the records of an order that has another number after a re-org of the chain. The old number may belong to
    /// a stranger's order.
    fn renumber(&self, old: u64, new: u64) {
        self.limit.forget(&Subject::Lease(old));
        let mut created = self.created.lock();
        created.remove(&Subject::Lease(old));
        created.insert(Subject::Lease(new));
        let mut temporary = self.temporary_leases.lock();
        if temporary.remove(&old) {
            temporary.insert(new);
        }
    }
}

/// The client for this request. `attested` and `renew` are settings of a client, not options of an order.
fn client_for(client: &Client, request: &LeaseRequest) -> Client {
    let client = if request.attested { client.attested_only() } else { client.clone() };
    match &request.renew {
        Some(renew) => client.renewing(renew.plan()),
        None => client,
    }
}

fn collecting_warnings(client: &Client, warnings: Arc<Mutex<Vec<String>>>, report: Progress) -> Client {
    client.reporting_to(move |event| {
        report(&event);
        if event.level() == Level::Warning {
            warnings.lock().push(with_field_names(&event.to_string()));
        }
    })
}

fn page_url(lease_url: &str, template: Option<&ServiceManifest>) -> String {
    match template.and_then(|template| template.url_path.as_ref()) {
        Some(path) => format!("{}{path}", lease_url.trim_end_matches('/')),
        None => lease_url.to_owned(),
    }
}
