//! Lowers the rate of an extended lease, so that the tenant does not pay for the provider's gas again.
//!
//! A provider's bid spreads the provider's gas over the ordered time, and an extension keeps that rate. A lease that is
//! ordered for an hour and extended to ten would thus pay for the gas ten times. So the client asks the provider for a
//! quote for the same resources, whose rate has only the gas that is still unpaid, and updates the lease to it.

use alloy::eips::BlockId;
use alloy::primitives::U256;
use iono_bindings::{ILeaseBook, Spec};
use iono_error::{Error, ErrorKind, Result};
use iono_primitives::{Rate, Resources};
use iono_reader::provider_api::query_provider;
use iono_reader::providers::Provider;
use iono_reader::token::Token;
use iono_transactor::tx::StepReceipt;

use super::update::{missing_deposit, price_change};
use super::{Lease, signed_quote, terms};
use crate::event::Event;
use crate::leases::existing_lease;
use crate::offers::{ANSWER_TIMEOUT, ProviderOffer};
use crate::prices::dollars;
use crate::remote::{Permission, RemoteLease};

/// What the tenant's own transactions for a new rate cost, roughly, as a share of what the provider asks for its gas.
const UPDATE_COST_IN_PROVIDER_GAS: f64 = 0.75;

impl Lease {
    /// Takes a lower rate from the provider if that saves more in the expected time than it costs. Returns by how
    /// much the rate has fallen. The caller holds the lock of the funds.
    pub(super) async fn drop_repeated_gas(
        &self,
        token: &Token,
        expected_seconds: u64,
        sent: &mut Vec<StepReceipt>,
    ) -> Result<Rate> {
        let chain = self.client.chain();
        let words = existing_lease(chain, self.id).await?;
        let Some(gas_dollars) = self.provider_gas_dollars(words.provider).await? else {
            return Ok(Rate::default());
        };
        let is_worth_saving = |rate: Rate| {
            let saved_dollars = dollars(rate, token.price) * expected_seconds as f64 / 3_600.0;
            saved_dollars > gas_dollars * UPDATE_COST_IN_PROVIDER_GAS
        };
        // If even a rate of zero would save too little, the provider need not be asked.
        if !is_worth_saving(words.rate()) {
            return Ok(Rate::default());
        }

        let remote = RemoteLease::open(&self.client, self.id, Permission::Write).await?;
        let terms = terms::load(chain, self.id).await?;
        let spec = Spec { manifestHash: terms.manifest_hash, providers: U256::ZERO, ..terms.spec };
        let quote = signed_quote::request(chain, &remote, &spec, Rate::MAX).await?;
        let rate = quote.rate();
        let saved_rate = Rate(words.rate.saturating_sub(rate.0));
        if !is_worth_saving(saved_rate) {
            return Ok(Rate::default());
        }

        let sender = self.client.sender().await?;
        let resources = Resources::from_word(spec.resources).unwrap_or_default();
        let missing = missing_deposit(chain, &words, rate, &resources, token).await?;
        if !missing.is_zero() {
            self.client.top_up(&sender, token, words.wallet, missing, sent).await?;
        }
        // A tenant can allow the provider to close the lease when its workload has ended. An update takes that right
        // back, so it is read first, and given again afterwards.
        let call = ILeaseBook::isCompletionAllowedCall { lease: U256::from(self.id) };
        let may_complete = chain.view_if_present(chain.book.lease_book, call, BlockId::latest()).await?;
        let step = self.update_step(&words, quote, spec, false).await?;
        sent.push(self.send_as_tenant(step).await?);
        self.client.emit(price_change(&words, rate, token));
        if may_complete == Some(true) {
            match self.send_as_tenant(self.completion_step()).await {
                Ok(receipt) => sent.push(receipt),
                Err(error) => self.client.emit(Event::CompletionLost { lease: self.id, error }),
            }
        }
        Ok(saved_rate)
    }

    /// The dollars that the provider says it adds to the price of a whole lease for its gas; `None` if it names none.
    async fn provider_gas_dollars(&self, provider: u32) -> Result<Option<f64>> {
        // Such a client must not connect to whatever address a provider has registered.
        if self.client.is_public_only() {
            return Ok(None);
        }
        let provider = Provider::load(self.client.chain(), provider).await?;
        let answer =
            query_provider(&provider, ANSWER_TIMEOUT, |api| async move { api.provider().await }).await;
        let info = answer
            .map_err(|why| Error::new(ErrorKind::Provider, format!("the provider does not answer: {why}")))?;
        let gas_dollars = ProviderOffer::read(&info).gas_dollars();
        Ok((gas_dollars > 0.0).then_some(gas_dollars))
    }
}
