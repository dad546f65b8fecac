//! Marks a lease of a spending key as renewing, and reads that mark.
//!
//! The *mark* is an entry in the contract of the spending key that pays for the lease. It lets anybody extend the lease
//! from the key's money by one *period* at a time, within a budget and up to a last time. The lease's provider does
//! that. A tenant who rents without a spending key gets one for this purpose, the *renewal key*.

use alloy::primitives::U256;
use alloy::primitives::aliases::U40;
use iono_bindings::{ISpendingKey, ISpendingKeys, LeaseWords, Renewal};
use iono_error::{Error, ErrorKind, Result};
use iono_lease_api::Hosting;
use iono_primitives::LeaseState;
use iono_reader::providers::Provider;
use iono_time::format::format_span;
use iono_transactor::tx::{Step, StepReceipt};

use super::Lease;
use super::notice::hosting_of;
use crate::event::Event;
use crate::leases::{existing_lease, not_found, order_words, state_name};
use crate::offers::gas_dollars_of;
use crate::prices::{dollars, per_hour, rate_of_dollars};
use crate::spending_keys::limits::{Pricing, default_period, min_paying_period};
use crate::spending_keys::{RenewalPlan, RenewalStatus, RenewalTerms, SpendingKey};

impl Lease {
    /// The lease's renewal; `None` unless it is marked as renewing.
    pub async fn renewal(&self) -> Result<Option<RenewalStatus>> {
        Ok(self.client.renewals(&[self.id]).await?.remove(&self.id))
    }

    /// Marks the lease as renewing in place of an earlier mark, or ends its renewal with `None`. This works for an open
    /// order too. It neither asks the provider nor deposits anything.
    pub async fn set_renewal(&self, terms: Option<RenewalTerms>) -> Result<StepReceipt> {
        let key = self.paying_key().await?;
        let renewal = terms.map_or_else(Renewal::default, |terms| Renewal {
            period: terms.period_seconds,
            until: U40::saturating_from(terms.until),
            budget: terms.budget.saturating_to(),
        });
        let call = ISpendingKey::setRenewalCall { lease: U256::from(self.id), renewal };
        let doing = format!("set the renewal of lease {}", self.id);
        self.client.send(Step::new("set_renewal", doing, key.contract(), &call)).await
    }

    /// Lets a running lease renew, in place of an earlier renewal. Without a period, its price and the key's daily limit
    /// decide. The owner's renewal key gets the money that it lacks.
    pub async fn start_renewal(
        &self,
        plan: &RenewalPlan,
        period_seconds: Option<u32>,
    ) -> Result<RenewalStatus> {
        let key = self.paying_key().await?;
        let lease = existing_lease(self.client.chain(), self.id).await?;
        if !matches!(lease.lease_state(), Some(LeaseState::Active | LeaseState::Paused)) {
            return Err(Error::new(
                ErrorKind::Refused,
                format!("lease {} is {}", self.id, state_name(&lease)),
            )
            .hint("only an active or paused lease can renew"));
        }
        if let Some(budget) = &plan.budget {
            key.token().parse(budget)?;
        }
        let Some(hosting) = self.renewing_provider(&lease).await? else {
            let why = format!("provider {} does not renew lease {}", lease.provider, self.id);
            return Err(Error::new(ErrorKind::Provider, why)
                .hint("nothing was sent; extend it by hand, or deploy again with --renew"));
        };
        let period_seconds = period_for(&key, &lease, plan, period_seconds, gas_dollars_of(&hosting)).await?;
        self.mark_as_planned(plan, period_seconds).await?;
        // The rate has the provider's gas, spread over the lease's duration so far. With a longer period each renewal
        // would pay too much for gas, so the provider is asked for a lower rate. That comes after the mark, since the
        // quote for a marked lease keeps the gas of one renewal in each period.
        if period_seconds > lease.duration {
            self.drop_gas_of_renewals(&key, plan).await;
        }
        self.fund_own_renewal().await?;
        let unread = || Error::new(ErrorKind::Rpc, "the renewal is set, but the RPC does not show it yet");
        self.renewal().await?.ok_or_else(unread)
    }

    /// Extends the lease by one period, if that is due. Anybody may, and the provider does it by itself.
    pub async fn renew(&self) -> Result<StepReceipt> {
        let call = ISpendingKeys::renewCall { lease: U256::from(self.id) };
        let factory = self.client.factory().await?;
        self.client.send(Step::new("renew", format!("renew lease {}", self.id), factory, &call)).await
    }

    /// The features that the lease's provider states; `None` if it does not renew this lease. A lease with a `fizz`
    /// other than 0 runs on a light node, whose features the provider states in a list of their own.
    pub(crate) async fn renewing_provider(&self, lease: &LeaseWords) -> Result<Option<Hosting>> {
        let provider = Provider::load(self.client.chain(), lease.provider).await?;
        let hosting = hosting_of(&self.client, &provider).await?;
        let renews = match lease.fizz {
            0 => hosting.has(Hosting::RENEWAL),
            _ => hosting.light_node_features.iter().any(|feature| feature == Hosting::RENEWAL),
        };
        Ok(renews.then_some(hosting))
    }

    pub(crate) async fn mark_as_planned(
        &self,
        plan: &RenewalPlan,
        period_seconds: u32,
    ) -> Result<StepReceipt> {
        let chain = self.client.chain();
        let key = self.paying_key().await?;
        let lease = existing_lease(chain, self.id).await?;
        let (_, now) = chain.head().await?;
        let terms = plan.terms(&lease, key.token(), period_seconds, now)?;
        let receipt = self.set_renewal(Some(terms)).await?;
        let budget = key.token().amount(terms.budget);
        self.client.emit(Event::Renewing { lease: self.id, period_seconds, until: terms.until, budget });
        Ok(receipt)
    }

    /// After a rise of the rate, pays into the renewal key again, and warns if the budget no longer reaches the end of
    /// the renewal. The lease has its new rate whatever happens here, so a failure is only reported.
    pub(super) async fn review_renewal(&self) {
        if let Err(error) = self.try_review_renewal().await {
            self.client.emit(Event::RenewalNotReviewed { lease: self.id, error });
        }
    }

    async fn try_review_renewal(&self) -> Result<()> {
        let lease = existing_lease(self.client.chain(), self.id).await?;
        if self.client.spending_key_of(lease.wallet).await?.is_none() {
            return Ok(());
        }
        // The update may have taken money that the key's other leases need for their renewals.
        self.fund_own_renewal().await?;
        let Some(renewal) = self.renewal().await? else { return Ok(()) };
        let budget_seconds = Pricing::of(&lease).affordable_seconds(renewal.budget.units, lease.rate());
        let ends_at = lease.end.saturating_add(budget_seconds);
        if ends_at < renewal.until {
            self.client.emit(Event::RenewalEndsEarly { lease: self.id, ends_at });
        }
        Ok(())
    }

    /// Deposits what the renewals need, if the account's own renewal key pays for the lease. No other key is filled
    /// unasked: how much its signer has to spend is its owner's decision.
    pub(crate) async fn fund_own_renewal(&self) -> Result<()> {
        let key = self.paying_key().await?;
        if key.is_renewal_key() && key.is_used_by_owner().await? {
            key.fund_renewals().await?;
        }
        Ok(())
    }

    /// Asks the provider for a lower rate. The present one spreads the provider's gas over the ordered time, so each
    /// longer period would pay for that gas several times. A failure is only reported.
    async fn drop_gas_of_renewals(&self, key: &SpendingKey, plan: &RenewalPlan) {
        let _funds = self.client.lock_funds().await;
        if let Err(error) = self.drop_repeated_gas(key.token(), plan.seconds, &mut Vec::new()).await {
            self.client.emit(Event::RenewalKeepsRate { lease: self.id, error });
        }
    }

    async fn paying_key(&self) -> Result<SpendingKey> {
        let wallet = order_words(self.client.chain(), self.id).await?.wallet;
        if wallet == 0 {
            return Err(not_found("lease", self.id));
        }
        if let Some(key) = self.client.spending_key_of(wallet).await? {
            return Ok(key);
        }
        self.client.require_spending_keys().await?;
        let why = format!("lease {} cannot renew, since no spending key pays for it", self.id);
        Err(Error::new(ErrorKind::Usage, why).hint("extend it by hand, or deploy again with --renew"))
    }
}

/// The period that was asked for, if the provider would renew for that, or else the default.
async fn period_for(
    key: &SpendingKey,
    lease: &LeaseWords,
    plan: &RenewalPlan,
    asked_seconds: Option<u32>,
    gas_dollars: f64,
) -> Result<u32> {
    let token_price = key.token().price;
    let dollars_per_hour = dollars(lease.rate(), token_price);
    let min_seconds = min_paying_period(dollars_per_hour, gas_dollars, lease.duration);
    if let Some(seconds) = asked_seconds {
        if seconds >= min_seconds {
            return Ok(seconds);
        }
        let why = format!(
            "the rent of {} does not pay the provider's gas for a renewal",
            format_span(seconds.into())
        );
        let least = format_span(min_seconds.into());
        return Err(Error::new(ErrorKind::Usage, why)
            .hint(format!("nothing was sent; name more than {least}, or no period")));
    }
    // A higher price makes the default period shorter. The provider's gas is left out of that price, since a longer
    // period takes most of it out of the rate.
    let rent_per_hour = (dollars_per_hour - per_hour(gas_dollars, lease.duration)).max(0.0);
    let pricing = Pricing::of(lease);
    let daily_limit = key.info().await?.limits.daily;
    // Half of the limit is left for the gas, and for the key's other leases.
    let amount_for_rent = daily_limit / U256::from(2);
    let seconds_in_limit =
        pricing.affordable_seconds(amount_for_rent, rate_of_dollars(rent_per_hour, token_price));
    Ok(default_period(rent_per_hour, seconds_in_limit, plan.seconds).max(min_seconds))
}
