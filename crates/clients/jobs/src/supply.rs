//! Decides whether a job orders another lease, and from whom.

use std::collections::BTreeSet;

use iono_client::{Error, ErrorKind, OrderOptions, Result, U256};

use crate::context::Context;
use crate::event::JobEvent;
use crate::journal::{Entry, Rental};
use crate::payment;
use crate::placement::Placement;
use crate::spec::MIN_SECONDS;

/// Leases in a row that may fail before they finish a task. Each costs a fee.
const MAX_FAILED_LEASES: u32 = 3;

/// An order that is in the journal, and not yet sent.
pub(crate) struct Request {
    pub(crate) index: usize,
    pub(crate) options: OrderOptions,
    /// The providers that its tasks avoid.
    pub(crate) avoided: Vec<u32>,
    group: Option<usize>,
}

#[derive(Default)]
pub(crate) struct Supply {
    pub(crate) placement: Option<Placement>,
    /// Providers that have failed the job, the latest first.
    failed_providers: Vec<u32>,
    /// Nobody else has taken an order that avoided these providers.
    exhausted: BTreeSet<Vec<u32>>,
    failed_leases: u32,
    has_worked: bool,
    /// Why nothing more is ordered.
    fatal: Option<Error>,
    /// Why the last order gave no lease, or was not sent.
    refusal: Option<Error>,
}

impl Supply {
    /// Reserves money for one of `wanted` orders.
    pub(crate) fn request(
        &mut self,
        context: &Context,
        avoided: &[u32],
        wanted: usize,
    ) -> Result<Option<Request>> {
        let may_order = self.fatal.is_none() && !self.exhausted.contains(avoided);
        let Some(placement) = self.placement.as_mut().filter(|_| may_order) else { return Ok(None) };
        // Some nodes of a spread job are of no use without the others.
        let (count, what) =
            if context.spec().is_spread { (wanted, "the nodes need") } else { (1, "a lease needs") };
        let (least, left) = (
            placement.price.of(MIN_SECONDS) * U256::from(count),
            payment::left(context, &context.job.state()),
        );
        if left < least {
            let why = format!(
                "{what} {} of the budget, and {} are left",
                context.token.show(least),
                context.token.show(left)
            );
            self.refusal = Some(
                Error::new(ErrorKind::Funds, why).hint("raise --budget, which `iono jobs resume` takes too"),
            );
            return Ok(None);
        }
        let all_avoided = [avoided, &self.failed_providers].concat();
        let Some((providers, group)) = placement.groups.next(&context.spec().terms, &all_avoided) else {
            return Ok(None);
        };
        context.job.record(|state| {
            let Some((seconds, cost)) = placement.price.next(payment::left(context, state), wanted) else {
                return (None, None);
            };
            let (index, mut options) =
                (state.rentals.len(), OrderOptions { providers, ..placement.options.clone() });
            options.price.duration = Some(seconds);
            let rental = Rental { index, seconds, cost, ..Rental::default() };
            (Some(Entry::Rental(rental)), Some(Request { index, options, avoided: avoided.to_vec(), group }))
        })
    }

    /// An order gave no lease that is ready. `provider` is 0 if it had no match.
    pub(crate) fn not_rented(&mut self, context: &Context, request: Request, provider: u32, error: Error) {
        let is_providers_fault = match error.kind {
            ErrorKind::NoMatch | ErrorKind::Provider | ErrorKind::Timeout => true,
            // An image that has run elsewhere.
            ErrorKind::Workload => self.has_worked,
            _ => false,
        };
        if !is_providers_fault {
            self.fatal.get_or_insert(error.clone());
        } else if provider != 0 {
            self.lost(provider, error.clone());
        } else if let (Some(group), Some(placement)) = (request.group, &mut self.placement) {
            return placement.groups.remove(group);
        } else {
            self.exhausted.insert(request.avoided);
            self.refusal = Some(error.clone());
        }
        if (context.spec().array.is_some() && error.plan.is_none()) || (is_providers_fault && provider != 0) {
            context.emit(JobEvent::NotRented { error });
        }
    }

    /// A provider has failed a lease.
    pub(crate) fn lost(&mut self, provider: u32, error: Error) {
        self.exhausted.clear();
        if !self.failed_providers.contains(&provider) {
            self.failed_providers.insert(0, provider);
            self.failed_leases += 1;
        }
        if self.failed_leases >= MAX_FAILED_LEASES {
            self.fatal.get_or_insert(error.clone());
        }
        self.refusal = Some(error);
    }

    /// A lease has finished a task.
    pub(crate) fn worked(&mut self) {
        (self.has_worked, self.failed_leases) = (true, 0);
    }

    /// A lease was closed, so its provider has room again.
    pub(crate) fn released(&mut self) {
        self.exhausted.remove(&Vec::new());
    }

    /// Why tasks are left without a lease.
    pub(crate) fn failure(&mut self, context: &Context) -> Error {
        let (mut error, has_paid) =
            (self.fatal.take().or(self.refusal.take()), !context.job.state().cost().is_zero());
        // That holds for one order, not for the job.
        error
            .iter_mut()
            .for_each(|error| _ = error.hint.take_if(|hint| has_paid && hint.contains("nothing is paid")));
        error.unwrap_or_else(|| Error::new(ErrorKind::NoMatch, "no provider is left that may run the job"))
    }
}
