//! Pays holders for the time in which they pass their audits.

use alloy::primitives::U256;
use alloy::primitives::aliases::U160;
use iono_storage_api::{Code, FundView, HolderState, Refusal, is_lasting};
use iono_vault::{DAY, GRACE, Price, Prices, SESSION_SECONDS};

use crate::channels::{no_money, reservable};
use crate::heartbeat::{States, Visit};
use crate::member::Member;
use crate::vault::Vault;

/// A channel with rent for less than the first time is raised to the second.
const RESERVE: [u64; 2] = [7 * DAY, 21 * DAY];

impl Member {
    /// For its bytes at the last audit.
    fn rent(&self, seconds: u64, view: &FundView) -> U256 {
        self.prices.map_or(U256::ZERO, |prices| prices.storage.rent(self.bytes, seconds, view.token.price))
    }
}

impl Vault {
    /// Gives each member a channel.
    pub(crate) async fn open_channels(&self, view: &mut FundView) -> Result<(), Refusal> {
        let mut outcome = Ok(());
        for (provider, _) in self.members().into_iter().filter(|(_, member)| !member.has_closed_channel) {
            match self.open_channel(view, U160::from(provider), U256::ZERO).await {
                Ok(channel) => {
                    _ = self.update(provider, |member| member.account.follow(&channel, view)).await?
                }
                Err(refusal) => outcome = Err(refusal),
            }
        }
        outcome
    }

    /// Whether a holder has a higher voucher of this indexer than the database, which gets each before it is sent.
    pub(crate) async fn has_older_database(&self, states: &States, view: &FundView) -> Result<bool, Refusal> {
        let vouchers = self.parts.market.usage().await?.vouchers();
        Ok(self.members().into_iter().filter(|(_, member)| member.prices.is_some()).any(
            |(provider, member)| {
                let voucher = states.get(&provider).and_then(|state| state.voucher.as_ref());
                let channel = view.channel(&self.channel_key(U160::from(provider), &member.account));
                voucher.zip(channel).is_some_and(|(voucher, channel)| {
                    U256::from(voucher.total) > member.account.signed
                        && vouchers.check(voucher, channel, channel.signer).is_ok()
                })
            },
        ))
    }

    /// After payments that the database lacks: the accounts begin anew, with what the holders have been paid.
    pub(crate) async fn reset_accounts(&self) -> Result<(), Refusal> {
        let mut members = self.members();
        self.checked_unused.lock().clear();
        for member in members.values_mut() {
            (member.prices, member.traffic.proven, member.bytes) = (None, None, 0);
        }
        self.save(crate::database::write(self.database()).await?, members).await
    }

    /// Learns the holders' prices, and what the owner or a lost database has signed for them.
    pub(crate) async fn note_terms(&self, states: &States, view: &FundView) -> Result<(), Refusal> {
        let (vouchers, descriptor) = (self.parts.market.usage().await?.vouchers(), self.descriptor());
        // All were paid at about the same time, so none is believed that it has waited much longer than most.
        let mut times: Vec<u64> = states.values().map(|state| state.paid_at).collect();
        times.sort_unstable();
        let longest = if states.len() < descriptor.write_quorum() { 7 * DAY } else { 6 * GRACE };
        let usual = times.get(times.len() / 2).map_or(view.now, |usual| usual.saturating_sub(DAY));
        let earliest = usual.clamp(view.now.saturating_sub(longest), view.now);
        for (provider, state) in states {
            self.update(*provider, |member| {
                let (account, ceiling) = (&mut member.account, descriptor.ceiling);
                let key = self.channel_key(U160::from(*provider), account);
                let voucher = state.voucher.as_ref().zip(view.channel(&key));
                let voucher = voucher
                    .filter(|(voucher, channel)| vouchers.check(voucher, channel, view.fund.owner).is_ok());
                account.signed =
                    account.signed.max(voucher.map_or(U256::ZERO, |(voucher, _)| U256::from(voucher.total)));
                if member.prices.is_none() {
                    let known = account.counted_at.filter(|_| account.is_paid(view));
                    let bounded = |time: u64| time.max(known.unwrap_or(0)).clamp(earliest, view.now);
                    // Its debt is more exact than `paid_at`, which allows small arrears and ignores partial payments.
                    let daily = state.prices.storage.rent(state.bytes, DAY, view.token.price);
                    let unpaid = state.debt.saturating_mul(U256::from(DAY)).checked_div(daily);
                    let unpaid_since = unpaid.map_or(state.paid_at, |seconds| {
                        state.counted_at.saturating_sub(seconds.saturating_to())
                    });
                    (account.earned, account.counted_at) =
                        (view.precise(account.signed), Some(bounded(unpaid_since)));
                    account.traffic = account.traffic.max(
                        view.precise(voucher.map_or(U256::ZERO, |(voucher, _)| U256::from(voucher.traffic))),
                    );
                    let waited = view.now - bounded(state.paid_at);
                    member.traffic.paid_before =
                        iono_identity::unix_now().saturating_sub(waited + SESSION_SECONDS);
                }
                // A holder cannot raise its prices. One that a lower ceiling sends away is paid as before until it has left.
                let asked = *member.asked.get_or_insert(state.prices);
                let paid = member.prices.unwrap_or(Prices { storage: Price(0), traffic: Price(0) });
                let storage = asked.storage.min(ceiling.storage).max(paid.storage);
                member.prices =
                    Some(Prices { storage, traffic: asked.traffic.min(ceiling.traffic).max(paid.traffic) });
                member.is_too_expensive = !asked.is_within(ceiling);
            })
            .await?;
        }
        Ok(())
    }

    /// Adds the rent of those that have passed. The others lose that of one audit, and keep older arrears.
    pub(crate) async fn count_rent(
        &self,
        view: &FundView,
        states: &States,
        visits: &[Visit],
    ) -> Result<U256, Refusal> {
        let mut total = U256::ZERO;
        for (provider, member) in self.members() {
            let (Some(prices), Some(counted_at)) = (member.prices, member.account.counted_at) else {
                continue;
            };
            let (visit, billed) = (
                visits.iter().find(|visit| visit.provider == provider),
                self.billed_bytes(provider, counted_at).await?,
            );
            let bytes = billed.min(states.get(&provider).map_or(u64::MAX, |state| state.bytes));
            let seconds = view.now.saturating_sub(counted_at);
            let (seconds, rent, bytes) = if visit.is_some_and(|visit| visit.earns_rent) {
                // Data may have been deleted while the indexer was away. The holder's claim counts up to the earlier size.
                let rent = |bytes| prices.storage.rent(bytes, seconds, view.token.price);
                let claim = states
                    .get(&provider)
                    .map_or(U256::ZERO, |state| member.account.uncounted(state.debt, view));
                (seconds, rent(bytes).max(claim.min(rent(billed.max(member.bytes)))), bytes)
            } else {
                // Bytes that no audit has shown must not become that earlier size.
                (
                    seconds.min(2 * self.parts.settings.audit_seconds.get()),
                    U256::ZERO,
                    bytes.min(member.bytes),
                )
            };
            self.update(provider, |member| {
                member.account.earned += rent;
                (member.account.counted_at, member.bytes) = (Some(counted_at + seconds), bytes);
            })
            .await?;
            total += rent;
            // One that is away or unpaid does not learn what has been freed, and keeps it for longer.
            if visit.is_some_and(|visit| visit.has_journal || member.account.is_paid(view)) {
                self.begin_retention(provider, view.now).await?;
            }
        }
        self.expire_copies(view.now).await?;
        Ok(total)
    }

    /// What a channel may reserve ahead: an equal part of what the debts to all holders leave.
    pub(crate) fn spare_money(&self, view: &FundView) -> U256 {
        let (mut left, mut short) = (reservable(view), 0_u32);
        for (provider, member) in self.members() {
            let channel = view.channel(&self.channel_key(U160::from(provider), &member.account));
            let Some(channel) = channel.filter(|channel| is_lasting(channel)) else { continue };
            left = left.saturating_sub(view.units(member.account.earned).saturating_sub(channel.limit));
            short +=
                u32::from(channel.limit <= view.units(member.account.earned + member.rent(RESERVE[0], view)));
        }
        view.precise(left) / U256::from(short.max(1))
    }

    /// Signs what a holder has earned, and keeps money reserved for it, up to `spare`.
    pub(crate) async fn pay(
        &self,
        view: &mut FundView,
        provider: u32,
        state: &HolderState,
        spare: U256,
    ) -> Result<(), Refusal> {
        let (Some(member), payee) = (self.members().remove(&provider), U160::from(provider)) else {
            return Ok(());
        };
        if member.prices.is_none() || member.has_closed_channel || member.account.salt.is_none() {
            return Ok(());
        }
        let ([low, high], mut account) = (RESERVE.map(|seconds| member.rent(seconds, view)), member.account);
        let is_covered = self.cover(view, payee, &mut account, [low, high.min(spare)]).await?;
        self.update(provider, |member| member.account.signed = account.signed).await?;
        let holder = self.holder(provider)?;
        let taken = holder.pay(&self.voucher(view, payee, &account).await?).await;
        if state.is_unpaid && account.is_paid(view) && holder.state().await.is_ok_and(|state| state.is_unpaid)
        {
            tracing::warn!(vault = %self.id, provider, "a holder asks for more than it has earned");
            self.update(provider, |member| member.penalise()).await?;
        }
        taken.map_err(|refusal| {
            Code::Unavailable.because(format_args!("provider {provider} takes no voucher: {refusal}"))
        })?;
        if is_covered { Ok(()) } else { Err(no_money()) }
    }
}
