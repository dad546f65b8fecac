//! Extends, closes and rates a lease.
//!
//! An extension *locks* the price of the added time: it moves that from the free balance of the lease's *wallet*, an
//! escrow account, into the lease. A close frees what is not used. If a spending key owns the wallet, the calls go through
//! the key's contract. `words` are a lease's fields as the contract stores them.

use alloy::primitives::U256;
use iono_bindings::{ILeaseBook, IRatings, OrderWords};
use iono_error::{Error, ErrorKind, Result};
use iono_primitives::{CloseReason, Group, LeaseState, Rate};
use iono_reader::amount::Amount;
use iono_reader::token::Token;
use iono_transactor::tx::{Sender, Step, StepReceipt};
use schemars::JsonSchema;
use serde::Serialize;

use super::{Approval, Lease, terms};
use crate::event::Event;
use crate::funds::free_balance;
use crate::funds::holdings::lock_of;
use crate::leases::{self, existing_lease, order_words};
use crate::remote::{Permission, RemoteContext as _};

/// By rounding, an extension may cost this many units more than the lock for the added seconds.
const MAX_ROUNDING: U256 = U256::from_limbs([3, 0, 0, 0]);

/// What a close does with the volumes of a lease that is a service's replica. Its provider keeps them even after the
/// tenant's close, unless it is asked to delete them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ReplicaVolumes {
    Delete,
    Keep,
}

/// An extended lease.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Extended {
    /// The lease's number.
    pub lease: u64,
    /// End of the paid time in unix seconds.
    pub ends_at: u64,
    /// Paid time that remains.
    pub seconds_left: u64,
    /// What was locked for the added time.
    pub locked: Amount,
    /// Symbol of the payment token.
    pub token: String,
    /// The transactions that were sent.
    pub transactions: Vec<StepReceipt>,
}

/// A closed lease.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Closed {
    /// The lease's number.
    pub lease: u64,
    /// The escrow wallet's number.
    pub wallet: u64,
    /// Whether the lease had ended before, and the provider has deleted the volumes that it kept.
    pub deleted_kept_volumes: bool,
    /// What is free in the escrow account again.
    pub refund: Amount,
    /// What the lease's order paid to be matched.
    pub match_fee: Amount,
    /// All that the lease has cost: its time, and the match fee. `None` if the chain did not tell.
    pub cost: Option<Amount>,
    /// Symbol of the payment token.
    pub token: String,
    /// The transactions that were sent.
    pub transactions: Vec<StepReceipt>,
}

/// A rating of a lease's provider.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Rated {
    /// The lease's number.
    pub lease: u64,
    /// The provider's number.
    pub provider: u32,
    /// The stars of this rating.
    pub stars: u8,
    /// The provider's average stars, with this rating.
    pub average: f64,
    /// The transactions that were sent.
    pub transactions: Vec<StepReceipt>,
}

impl Lease {
    /// Pays for more time, and deposits what the wallet lacks for it. If the added time would pay the provider's gas
    /// again, the lease also gets a lower rate. The owner of a spending key is refused if the key's signer has raised the
    /// rate.
    pub async fn extend(&self, seconds: u32) -> Result<Extended> {
        self.extend_expecting(seconds, 0).await
    }

    /// [`Lease::extend`] at any rate of up to `max_rate` whole tokens an hour, whoever has set it.
    pub async fn extend_at_most(&self, seconds: u32, max_rate: &str) -> Result<Extended> {
        let max_rate = Rate::from_hourly(max_rate).map_err(|error| Error::new(ErrorKind::Usage, error))?;
        self.pay_for_time(seconds, 0, Some(max_rate), &|_, _| Ok(())).await
    }

    /// [`Lease::extend`] for a lease that will probably run for `expected_seconds` more, by further extensions. A lower
    /// rate is then worth its transaction sooner.
    pub async fn extend_expecting(&self, seconds: u32, expected_seconds: u64) -> Result<Extended> {
        self.pay_for_time(seconds, expected_seconds, None, &|_, _| Ok(())).await
    }

    /// [`Lease::extend`] that sends nothing unless `approve` accepts the most that the added time can cost.
    pub async fn extend_approved(&self, seconds: u32, approve: Approval<'_>) -> Result<Extended> {
        self.pay_for_time(seconds, 0, None, approve).await
    }

    /// Extends the lease by `seconds`. It is refused if the lease's rate is above `max_rate`, or if `approve` rejects the
    /// highest cost. `expected_seconds` only decides whether a lower rate is worth its transaction, and may be 0.
    async fn pay_for_time(
        &self,
        seconds: u32,
        expected_seconds: u64,
        max_rate: Option<Rate>,
        approve: Approval<'_>,
    ) -> Result<Extended> {
        let chain = self.client.chain();
        let words = existing_lease(chain, self.id).await?;
        let tokens = self.client.tokens_at_feed_prices().await?;
        let token = tokens.by_id(words.token)?;
        let sender = self.client.sender().await?;

        // Find out what the added time locks in escrow.
        let payable = words.payable_seconds();
        let added = u64::from(seconds);
        let price = words.rate().extension_cost(payable, payable + added, words.decimals, words.payer_fee);
        // A settlement before the transaction is mined changes the rounding of `price`, but cannot raise it above
        // `max_price`.
        let max_price = lock_of(words.rate(), added, words.decimals, words.payer_fee) + MAX_ROUNDING;

        // Check the rate and the amount. The signer of a spending key can raise a lease's rate, and the key's owner
        // must not pay that rate without having accepted it.
        let paying_key = self.key_with_record(&words).await?;
        match (max_rate, &paying_key) {
            (Some(max_rate), _) if words.rate() > max_rate => return Err(self.too_dear(token, words.rate())),
            (None, Some(paying)) => self.check_accepted_rate(paying, &words, token).await?,
            _ => {}
        }
        approve(token, max_price)?;
        let _funds = self.client.lock_funds().await;
        if let Some(paying) = &paying_key {
            paying.key.check_spending(words.rate(), price).await?;
        }

        // Deposit what the wallet lacks, and extend the lease.
        let free = free_balance(chain, words.wallet, token).await?;
        let step = self.extension_step(paying_key.as_ref(), &words, seconds);
        let mut sent = Vec::new();
        if free < price {
            check_extendable(&sender, &step).await?;
            self.client.top_up(&sender, token, words.wallet, max_price - free, &mut sent).await?;
        }
        let extended = sender.send_last(step).await?;
        let event = extended
            .event::<ILeaseBook::LeaseExtended>()
            .ok_or_else(|| Error::new(ErrorKind::Rpc, "the receipt shows no extension"))?;
        sent.push(extended);
        // The rate has risen between the checks and the transaction. That can only happen with a spending key whose
        // contract cannot cap the rate of an extension.
        if event.amount > max_price {
            self.client
                .emit(Event::RateRaisedMeanwhile { lease: self.id, locked: token.amount(event.amount) });
        }
        // The time is paid for, so nothing below may fail: an error would make the caller pay again. What remains is to
        // take the provider's gas out of the rate, if that is worth a transaction.
        let now = chain.head().await.map_or_else(|_| iono_time::unix_now(), |(_, now)| now);
        let ends_at: u64 = event.end.saturating_to();
        let left = ends_at.saturating_sub(now);
        let saved_rate = self.try_to_lower_rate(token, left.max(expected_seconds), &mut sent).await;
        let freed = lock_of(saved_rate, left, words.decimals, words.payer_fee);
        Ok(Extended {
            lease: self.id,
            ends_at,
            seconds_left: left,
            locked: token.amount(event.amount.saturating_sub(freed)),
            token: token.symbol.clone(),
            transactions: sent,
        })
    }

    /// A provider's rate spreads its gas over the time that was first ordered, so a longer lease would pay for that gas
    /// again. This asks for a rate without it, and returns by how much the rate has fallen. A failure is only reported.
    async fn try_to_lower_rate(
        &self,
        token: &Token,
        expected_seconds: u64,
        sent: &mut Vec<StepReceipt>,
    ) -> Rate {
        let lowered = self.drop_repeated_gas(token, expected_seconds, sent).await;
        lowered.unwrap_or_else(|error| {
            self.client.emit(Event::RateNotLowered { lease: self.id, error });
            Rate::default()
        })
    }

    fn too_dear(&self, token: &Token, rate: Rate) -> Error {
        let price = token.hourly(rate).exact();
        let why = format!("lease {} costs {price}, which is more than you pay at most", self.id);
        Error::new(ErrorKind::Refused, why)
            .hint("nothing was sent; name a higher --max-rate, or close the lease")
    }

    /// Ends the lease. The provider removes the workload with its data, also the volumes that it has kept of an ended one.
    pub async fn close(&self) -> Result<Closed> {
        self.close_with(ReplicaVolumes::Delete).await
    }

    pub(crate) async fn close_with(&self, replica_volumes: ReplicaVolumes) -> Result<Closed> {
        let chain = self.client.chain();
        let words = existing_lease(chain, self.id).await?;
        let tokens = self.client.tokens().await?;
        let token = tokens.by_id(words.token)?;
        let sender = self.client.sender().await?;
        let order = order_words(chain, self.id).await?;
        let closed = |refund, cost: Option<U256>, transactions, deleted_kept_volumes| Closed {
            lease: self.id,
            wallet: words.wallet,
            refund: token.amount(refund),
            match_fee: token.amount(order.paid_match_fee()),
            cost: cost.map(|cost| token.amount(cost)),
            token: token.symbol.clone(),
            deleted_kept_volumes,
            transactions,
        };

        // The volumes of a replica that has ended by itself may be the only copy of its service's data.
        let may_delete_volumes = async || {
            replica_volumes == ReplicaVolumes::Delete || !self.may_be_replica_with_volumes(words.wallet).await
        };

        // If the lease has ended already, a close only asks its provider to delete the volumes that it has kept.
        let deletes_replica_volumes =
            replica_volumes == ReplicaVolumes::Delete && self.may_be_replica_with_volumes(words.wallet).await;
        let is_closed = words.lease_state() == Some(LeaseState::Closed);
        // After the tenant's own close, a provider keeps only the volumes of a service's replica.
        let is_closed_by_tenant = words.close_reason() == Some(CloseReason::TenantClosed);
        let may_have_kept_volumes = is_closed && (!is_closed_by_tenant || deletes_replica_volumes);
        if may_have_kept_volumes && !self.client.is_dry_run() && may_delete_volumes().await {
            let has_deleted = self.delete_volumes().await;
            if has_deleted {
                let cost = self.final_cost(&order).await;
                return Ok(closed(U256::ZERO, cost, Vec::new(), has_deleted));
            }
        }

        // Close the lease on the chain.
        let call = ILeaseBook::closeCall { lease: U256::from(self.id) };
        let step = Step::new("close", format!("close lease {}", self.id), chain.book.lease_book, &call);
        let step = self.client.route_for(words.wallet, step).await?;
        let sent = sender.send_last(step).await.map_err(with_billing_reminder)?;
        let event = sent.event::<ILeaseBook::LeaseClosed>();
        // If the paid time had run out, the contract gives that as the reason, and not the tenant's close. The provider
        // then cannot tell from the chain that the data is not wanted, so it is asked to delete the volumes.
        let has_expired = event.as_ref().is_some_and(|event| event.reason == CloseReason::Expired.code());
        let has_deleted = has_expired && may_delete_volumes().await && self.delete_volumes().await;
        if deletes_replica_volumes && !has_expired {
            self.delete_volumes().await;
        }
        let refund = event.map_or(U256::ZERO, |event| event.refund);
        let cost = self.final_cost(&order).await;
        Ok(closed(refund, cost, vec![sent], has_deleted))
    }

    /// What the closed lease has cost. A failure gives `None`, since an error would tell the caller that it still runs.
    async fn final_cost(&self, order: &OrderWords) -> Option<U256> {
        let chain = &self.client.chain().snapshot().await.ok()?;
        let words = existing_lease(chain, self.id).await.ok()?;
        // A node that is behind still shows the lease as running.
        if words.lease_state() != Some(LeaseState::Closed) {
            return None;
        }
        let (locked, head) = tokio::try_join!(leases::locked(chain, self.id), chain.head()).ok()?;
        let cost = leases::cost(chain, self.id, order, &words, locked, head).await.ok()??;
        Some(cost.with_match_fee(order, &words))
    }

    /// Whether the lease may be a service's replica with persistent volumes. Services pay from spending keys, so no
    /// other lease is one. This never fails, since a failure to read the chain must not keep a lease from being closed.
    async fn may_be_replica_with_volumes(&self, wallet: u64) -> bool {
        if matches!(self.client.spending_key_of(wallet).await, Ok(None)) {
            return false;
        }
        let Ok(terms) = terms::load(self.client.chain(), self.id).await else { return true };
        let groups = Group::decode(&terms.spec.groups).unwrap_or_default();
        groups.iter().any(|group| group.persistent > 0)
    }

    /// Deletes the volumes that are kept after its end, and tells whether there were any. A failure is reported as an
    /// event.
    pub async fn delete_volumes(&self) -> bool {
        let deleted = async {
            let remote = self.connect(Permission::Write).await?;
            let deleted = remote.api.delete_kept_volumes(remote.lease).await;
            deleted.or_remote("the provider did not delete the kept volumes")
        };
        match deleted.await {
            Err(error) if error.kind != ErrorKind::NotFound => {
                self.client.emit(Event::VolumesNotDeleted { lease: self.id, error });
                false
            }
            deleted => deleted.is_ok(),
        }
    }

    /// Gives the provider 0 to 5 stars.
    pub async fn rate(&self, stars: u8) -> Result<Rated> {
        self.rate_after(Vec::new(), stars).await
    }

    /// As [`Self::rate`], but first pays the provider what is due, since only settled time counts for a rating. The
    /// provider may then be unable to refund downtime.
    pub async fn settle_and_rate(&self, stars: u8) -> Result<Rated> {
        // Unlike `settle`, this call succeeds if nothing is due.
        let call = ILeaseBook::settleManyCall { leases: vec![U256::from(self.id)] };
        let lease_book = self.client.chain().book.lease_book;
        let step = Step::new("settle", format!("settle lease {}", self.id), lease_book, &call);
        self.rate_after(vec![step], stars).await
    }

    async fn rate_after(&self, first_steps: Vec<Step>, stars: u8) -> Result<Rated> {
        let chain = self.client.chain();
        let words = existing_lease(chain, self.id).await?;
        let sender = self.client.sender().await?;
        let mut transactions = sender.send_each(first_steps).await?;
        let call = IRatings::rateCall { lease: U256::from(self.id), stars: U256::from(stars) };
        let step = Step::new("rate", format!("rate lease {}", self.id), chain.book.ratings, &call);
        let step = self.client.route_for(words.wallet, step).await?;
        let sent = sender.send_last(step).await.map_err(|error| {
            let may_lack_settlement = transactions.is_empty() && words.payable_seconds() > 0;
            if error.kind == ErrorKind::Refused && error.hint.is_none() && may_lack_settlement {
                error.hint("only settled time counts; if the provider is late with that, add --settle")
            } else {
                error
            }
        })?;
        let average_hundredths: u16 =
            sent.event::<IRatings::Rated>().map_or(0, |event| event.average.saturating_to());
        transactions.push(sent);
        Ok(Rated {
            lease: self.id,
            provider: words.provider,
            stars,
            average: f64::from(average_hundredths) / 100.0,
            transactions,
        })
    }
}

/// Fails if the lease book would refuse an extension even after a deposit, whose gas would then be lost.
async fn check_extendable(sender: &Sender, extension: &Step) -> Result<()> {
    // The lease book looks at the lease before it asks the escrow, so a lack of money hides none of its refusals.
    match sender.simulate(extension).await {
        Err(error) if is_refused_for_the_lease(&error) => Err(error),
        _ => Ok(()),
    }
}

/// Whether the lease does not run, its provider drains, or it would become too long.
fn is_refused_for_the_lease(error: &Error) -> bool {
    error.is_revert::<ILeaseBook::LeaseBook_WrongState>()
        || error.is_revert::<ILeaseBook::LeaseBook_Draining>()
        || error.is_revert::<ILeaseBook::LeaseBook_TooLong>()
}

/// A tenant who cannot reach the chain must not think that the lease has stopped costing money.
fn with_billing_reminder(error: Error) -> Error {
    const REMINDER: &str = "a running lease is billed until it is closed";
    match (error.kind, error.hint.clone()) {
        (ErrorKind::Rpc, Some(hint)) => error.hint(format!("{hint}; {REMINDER}")),
        (ErrorKind::Rpc, None) => error.hint(REMINDER),
        _ => error,
    }
}
