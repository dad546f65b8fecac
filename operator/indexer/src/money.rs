//! Channels to holders, and their rent.

use alloy::primitives::U256;
use alloy::primitives::aliases::U96;
use alloy::sol_types::SolCall;
use iono_bindings::IUsageBook;
use iono_storage_api::database::{self, MIN_BILLED_BYTES};
use iono_storage_api::{Code, FundView, HolderHealth, HolderState, Refusal, is_lasting};
use iono_telemetry::fail_point;
use iono_usage::{ChannelKey, channel_id};
use iono_vault::{DAY, RETENTION};

use crate::member::Member;
use crate::vault::Vault;

/// What a new channel reserves, and the least that is added.
const MIN_RESERVE_CENTS: u64 = 10;
/// A channel with rent for less than the first time is raised to the second.
const RESERVE: (u64, u64) = (7 * DAY, 21 * DAY);
/// After the loss of the database it believes a holder that this much time is unpaid, at most.
const MAX_UNKNOWN_ARREARS: u64 = 7 * DAY;

impl Vault {
    /// Gives each member a channel, and closes those whose notice has ended. `view` follows what is reserved.
    pub(crate) async fn open_channels(&self, view: &mut FundView) -> Result<(), Refusal> {
        let (manager, mut outcome) = (self.parts.sender.address(), Ok(()));
        for channel in view.channels.iter().filter(|channel| !channel.closed && !channel.closesAt.is_zero()) {
            if channel.closesAt <= U256::from(view.now) {
                self.submit(&channel.key, IUsageBook::closeCall { key: channel.key.clone() }).await?;
            }
        }
        for (provider, member) in
            self.members().into_iter().filter(|(_, member)| self.health(member) != HolderHealth::Failed)
        {
            // One of another indexer is given notice, since this one cannot sign its vouchers.
            let lasting: Vec<_> =
                view.channels_of(provider).filter(|channel| is_lasting(channel)).cloned().collect();
            let own = lasting.iter().find(|channel| channel.signer == manager);
            let salt = own
                .map(|channel| channel.key.salt)
                .or(member.channel)
                .unwrap_or_else(|| U96::from(rand::random::<u64>()));
            let key = self.channel_key(provider, salt);
            self.update(provider, |member| {
                let paid = own.map_or(U256::ZERO, |channel| channel.paid);
                (member.channel, member.signed) = (Some(salt), member.signed.max(paid));
                member.earned = member.earned.max(view.precise(paid));
            })
            .await?;
            if own.is_none() {
                let limit = reserve(view, view.cents(MIN_RESERVE_CENTS));
                if limit.is_zero() {
                    outcome = Err(no_money());
                    continue;
                }
                self.submit(
                    &key,
                    IUsageBook::openCall { key: key.clone(), signer: manager, limit: limit.saturating_to() },
                )
                .await?;
                fail_point("indexer.after_open");
            }
            for other in lasting.iter().filter(|channel| channel.signer != manager) {
                self.submit(&other.key, IUsageBook::giveNoticeCall { key: other.key.clone() }).await?;
            }
        }
        outcome
    }

    /// When a holder first answers: learns its price, and what a lost database had signed for it.
    pub(crate) async fn note_terms(
        &self,
        provider: u32,
        state: &HolderState,
        view: &FundView,
    ) -> Result<(), Refusal> {
        let vouchers = self.parts.market.usage().await?.vouchers();
        let change = |member: &mut Member| {
            member.price = Some(state.price);
            let Some((voucher, paid_at)) = &state.voucher else { return };
            let Some(channel) = view.channels_of(provider).find(|channel| channel.key == voucher.key) else {
                return;
            };
            if vouchers.check(voucher, channel, view.fund.owner).is_ok() {
                member.counted_at =
                    Some((*paid_at).clamp(view.now.saturating_sub(MAX_UNKNOWN_ARREARS), view.now));
                if member.channel == Some(voucher.key.salt) {
                    member.signed = member.signed.max(U256::from(voucher.total));
                    member.earned = member.earned.max(view.precise(member.signed));
                }
            }
        };
        self.update(provider, change).await.map(drop)
    }

    /// Counts every member's rent, and signs it for those in `audited`. The others get it when they pass again.
    pub(crate) async fn pay(&self, view: &mut FundView, audited: &[u32]) -> Result<(), Refusal> {
        let mut outcome = Ok(());
        for (provider, member) in self.members() {
            let (Some(price), Some(salt)) = (member.price, member.channel) else { continue };
            let (price, bytes) = (price.min(self.descriptor().max_price), self.billed_bytes(provider).await?);
            let rent = |seconds| price.rent(bytes, seconds, view.token.price);
            let (due, reserves) = (
                rent(view.now.saturating_sub(member.counted_at.unwrap_or(view.now))),
                [RESERVE.0, RESERVE.1].map(rent),
            );
            let member = self
                .update(provider, |member| {
                    (member.earned, member.bytes) = (member.earned + due, bytes);
                    member.counted_at = member.counted_at.max(Some(view.now));
                })
                .await?;
            if audited.contains(&provider) {
                outcome = outcome.and(
                    self.sign(view, provider, self.channel_key(provider, salt), &member, reserves).await,
                );
            }
        }
        self.forget_freed(view.now).await?;
        outcome
    }

    pub(crate) async fn submit<C: SolCall>(&self, key: &ChannelKey, call: C) -> Result<(), Refusal> {
        let (name, data) = (C::SIGNATURE.split('(').next().unwrap_or_default(), call.abi_encode());
        let intent = format!("{name}:{}", alloy::primitives::keccak256(&data));
        let sent = self.parts.sender.submit_again(&intent, self.parts.market.book.1, data.into()).await;
        sent.map(drop).map_err(|error| {
            tracing::warn!(channel = %channel_id(key), %error, "cannot call {name}");
            Code::Unavailable
                .because(format_args!("the indexer cannot call `{name}` of UsageBook; its log says why"))
        })
    }

    async fn sign(
        &self,
        view: &mut FundView,
        provider: u32,
        key: ChannelKey,
        member: &Member,
        [low, high]: [U256; 2],
    ) -> Result<(), Refusal> {
        let Some(mut limit) =
            view.channels_of(provider).find(|channel| channel.key == key).map(|channel| channel.limit)
        else {
            return Ok(());
        };
        if limit <= view.units(member.earned + low) {
            let wanted = (view.units(member.earned + high) - limit).max(view.cents(MIN_RESERVE_CENTS));
            let more = reserve(view, wanted);
            if !more.is_zero() {
                limit += more;
                self.submit(&key, IUsageBook::raiseCall { key: key.clone(), limit: limit.saturating_to() })
                    .await?;
            }
        }
        let total = view.units(member.earned).min(limit).max(member.signed);
        self.update(provider, |member| member.signed = total).await?;
        let voucher = self.parts.market.usage().await?.vouchers().sign(
            &self.parts.gas_key,
            key,
            total.saturating_to(),
            U96::ZERO,
        )?;
        let taken = self.holder(provider)?.pay(&voucher).await;
        taken.map_err(|refusal| {
            Code::Unavailable.because(format_args!("provider {provider} takes no voucher: {refusal}"))
        })?;
        if limit <= view.units(member.earned + low) { Err(no_money()) } else { Ok(()) }
    }

    async fn billed_bytes(&self, provider: u32) -> Result<u64, Refusal> {
        let bytes = sqlx::query_scalar(
            "SELECT journal_bytes + (SELECT COALESCE(SUM(MAX(size, ?3)), 0) FROM slices JOIN replicas ON slice = id AND provider = ?2 WHERE vault = ?1)
             FROM vaults WHERE vault = ?1",
        );
        Ok(bytes.bind(&self.id[..]).bind(provider).bind(MIN_BILLED_BYTES).fetch_one(self.database()).await?)
    }

    /// Freed slices are billed for as long as holders keep them.
    async fn forget_freed(&self, now: u64) -> Result<(), Refusal> {
        let forget = sqlx::query(
            "UPDATE slices SET freed_at = ?2 WHERE vault = ?1 AND is_freed AND freed_at IS NULL;
             DELETE FROM slices WHERE vault = ?1 AND freed_at <= ?2 - ?3",
        );
        forget
            .bind(&self.id[..])
            .bind(database::integer(now))
            .bind(database::integer(RETENTION))
            .execute(self.database())
            .await?;
        Ok(())
    }
}

/// As much of `wanted` as the fund and its daily limit allow; notes it in the view.
fn reserve(view: &mut FundView, wanted: U256) -> U256 {
    let fund = &mut view.fund;
    let amount =
        wanted.min(fund.free).min(U256::from(fund.settings.dailyLimit).saturating_sub(fund.reservedToday));
    (fund.free, fund.reservedToday) = (fund.free - amount, fund.reservedToday + amount);
    amount
}

fn no_money() -> Refusal {
    Code::Unpaid.because("the fund, or its daily limit, does not cover a week of rent")
}
