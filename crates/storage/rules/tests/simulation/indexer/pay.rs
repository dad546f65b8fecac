//! Counts and pays rent, as in `operator/indexer/src/pay`.

use alloy_primitives::aliases::U96;
use alloy_primitives::{B256, Bytes, U256};
use iono_primitives::ProviderId;
use iono_records::{ChannelKey, SignedVoucher, TokenUnits};
use iono_storage_messages::SignedStatement;
use iono_storage_rules::holders::{AuditResult, Member, Visit};
use iono_storage_rules::money::channels::is_left_over;
use iono_storage_rules::money::handover::{Arrears, earliest_believed};
use iono_storage_rules::money::rent::Claim;
use iono_storage_rules::money::shortage::{self, Need};
use iono_storage_rules::payouts::terms::{self, History, ProvenPayment, TermsResponse};
use iono_storage_rules::payouts::{collateral, payout, rent};
use iono_storage_rules::standby::is_takeover_near;

use super::{AUDIT_INTERVAL, Indexer, States};
use crate::chain::Chain;
use crate::network::{Party, Step};
use crate::world::{World, account_of};

fn key(provider: ProviderId, member: &Member) -> ChannelKey {
    ChannelKey {
        fund: B256::ZERO,
        payee: ChannelKey::payee_of(provider),
        salt: member.account.salt.unwrap_or_default(),
    }
}

pub(super) fn voucher(provider: ProviderId, member: &Member) -> SignedVoucher {
    SignedVoucher {
        key: key(provider, member),
        total: member.account.signed.to(),
        traffic: U96::ZERO,
        signature: Bytes::new(),
    }
}

pub(super) fn learn_terms(indexer: &mut Indexer, world: &mut World, states: &States) -> Step {
    let party = indexer.party;
    let account = account_of(indexer.number);
    let paid_times = states.values().map(|state| state.arrears.paid_at).collect();
    let earliest = earliest_believed(paid_times, world.descriptor.write_quorum(), world.now());
    for (&provider, state) in states {
        let member = indexer.member(provider);
        let mut answer =
            TermsResponse { prices: state.prices, payment: ProvenPayment::default(), history: None };
        if let Some(voucher) = state.voucher.as_ref().filter(|voucher| voucher.key == key(provider, member)) {
            answer.payment.total = U256::from(voucher.total);
        }
        if !member.has_taken_vault()
            && let Some(voucher) = &state.voucher
            && let Some(channel) = world.view().channel(&voucher.key)
            && is_left_over(voucher, channel, account)
        {
            world.transact(party, |chain| chain.redeem(voucher))?;
        }
        if terms::needs_history(member)
            && let Ok(bill) = world.ask(party, provider, |holder, view| Ok(holder.bill(view.now)))?
        {
            let statement = bill.last_statement.map(|signed| signed.statement);
            answer.history = Some(History { arrears: state.arrears, statement, earliest });
        }
        terms::learn(member, &answer, world.descriptor.ceiling, world.view(), world.now());
    }
    Ok(())
}

pub(super) fn settle(
    indexer: &mut Indexer,
    world: &mut World,
    states: &States,
    visits: &[Visit],
    offered_commit: u64,
) -> Step {
    if states.is_empty() {
        return Ok(());
    }
    let visit_of = |provider| visits.iter().find(|visit| visit.provider == provider);
    let mut proven = Vec::new();
    for provider in indexer.providers_where(|_| true) {
        let mut claim = None;
        if visit_of(provider).is_some_and(|visit| visit.earns_rent)
            && let Ok(bill) = world.ask(indexer.party, provider, |holder, view| Ok(holder.bill(view.now)))?
        {
            let Arrears { bytes, debt, counted_at, .. } = states[&provider].arrears;
            claim = Some(Claim { bytes, debt, counted_at, bill: Some(Box::new(bill)) });
            proven.push(provider);
        }
        count(indexer, world, provider, visit_of(provider), claim);
    }
    indexer.index.copies.retain(|copy| !copy.has_expired(world.now()));

    let mut payees = indexer.providers_where(payout::is_payable);
    let is_spent = |provider| payout::has_spent_channel(provider, &indexer.members[&provider], world.view());
    payees.retain(|provider| states.contains_key(provider) || is_spent(*provider));
    raise_low_channels(indexer, world, &payees)?;
    payees.retain(|provider| states.contains_key(provider));
    for provider in payees {
        let is_proven = proven.contains(&provider);
        let is_delivered = pay(indexer, world, provider, is_proven)?;
        let member = indexer.member(provider);
        if !states[&provider].is_unpaid {
            payout::note_no_complaint(member, is_proven);
        } else if is_proven
            && member.account.is_paid(world.view())
            && payout::note_full_payment(member, is_delivered, world.now())
        {
            penalise_if_still_unpaid(indexer, world, provider)?;
        }
    }
    prevent_takeover(indexer, world)?;
    begin_retentions(indexer, world, visits, offered_commit);
    top_up_collateral(indexer, world)
}

pub(super) fn count_late_audits(indexer: &mut Indexer, world: &World, visits: &[Visit], offered_commit: u64) {
    for visit in visits.iter().filter(|visit| visit.verdict == Some(AuditResult::Failed)) {
        count(indexer, world, visit.provider, Some(visit), None);
    }
    if visits.iter().any(Visit::has_answered_audit) {
        begin_retentions(indexer, world, visits, offered_commit);
    }
}

fn begin_retentions(indexer: &mut Indexer, world: &World, visits: &[Visit], offered_commit: u64) {
    for visit in visits {
        if rent::begins_retention(&indexer.members[&visit.provider], Some(visit), world.view()) {
            indexer.index.begin_retention(visit.provider, offered_commit, world.now());
        }
    }
}

fn count(
    indexer: &mut Indexer,
    world: &World,
    provider: ProviderId,
    visit: Option<&Visit>,
    claim: Option<Claim>,
) {
    let Some(counted_at) = indexer.members[&provider].account.counted_at else { return };
    let indexed_bytes = indexer.index.billed_bytes(provider, counted_at, world.scale);
    let member = indexer.member(provider);
    let finding = rent::finding(member, visit, claim, 2 * AUDIT_INTERVAL);
    rent::apply(member, indexed_bytes, finding, world.view());
}

fn raise_low_channels(indexer: &Indexer, world: &mut World, payees: &[ProviderId]) -> Step {
    let view = world.view();
    let mut keys = Vec::new();
    let mut needs = Vec::new();
    for provider in payees {
        let member = &indexer.members[provider];
        if let Some(channel) = view.channel(&key(*provider, member)).filter(|channel| channel.is_lasting()) {
            let earned = payout::expected_earnings(member, view);
            keys.push(channel.key.clone());
            needs.push(Need { limit: channel.limit, earned, reserve: payout::reserve(member, view) });
        }
    }
    for (key, amount) in keys.iter().zip(shortage::raises(&needs, view)) {
        raise(indexer, world, key, amount)?;
    }
    Ok(())
}

fn raise(indexer: &Indexer, world: &mut World, key: &ChannelKey, amount: TokenUnits) -> Step {
    if amount.is_zero() { Ok(()) } else { world.transact(indexer.party, |chain| chain.raise(key, amount)) }
}

/// Returns false if the statement was not confirmed.
fn pay(indexer: &mut Indexer, world: &mut World, provider: ProviderId, is_proven: bool) -> Step<bool> {
    let member = indexer.member(provider);
    let view = world.view();
    let Some(channel) = view.channel(&key(provider, member)).filter(|channel| !channel.closed) else {
        return Ok(true);
    };
    if is_proven {
        member.account.accept_owners_payments(view);
    }
    member.account.sign_up_to(channel.limit, view);
    let statement = payout::statement(member, voucher(provider, member));
    // A holder checks each voucher on the chain.
    if !world.network.connects(Party::Holder(provider), Party::Chain) {
        return Ok(false);
    }
    let answer = world.ask(indexer.party, provider, |holder, view| {
        holder.settle(SignedStatement { statement, signature: Bytes::new() }, view);
        Ok(())
    })?;
    Ok(answer.is_ok())
}

fn penalise_if_still_unpaid(indexer: &mut Indexer, world: &mut World, provider: ProviderId) -> Step {
    if world.state(indexer.party, provider)?.is_ok_and(|state| state.is_unpaid) {
        indexer.member(provider).penalise();
        world.note("disputes", provider);
    } else {
        indexer.member(provider).end_excuse();
    }
    Ok(())
}

fn prevent_takeover(indexer: &Indexer, world: &mut World) -> Step {
    let is_near = |world: &World| is_takeover_near(world.view().fund.take_over_at, world.now());
    if world.view().fund.settings.standby.is_zero() || !is_near(world) {
        return Ok(());
    }
    world.transact(indexer.party, Chain::ping)?;
    for (&provider, member) in &indexer.members {
        if is_near(world) && member.account.has_channel() {
            world.transact(indexer.party, |chain| chain.redeem(&voucher(provider, member)))?;
        }
    }
    Ok(())
}

fn top_up_collateral(indexer: &mut Indexer, world: &mut World) -> Step {
    let gaps = collateral::gaps(&indexer.members, world.nominal_price, world.view());
    indexer.memory.was_collateral_short = !collateral::shortfall(&gaps, world.view()).is_zero();
    if !indexer.memory.was_collateral_short {
        for (gap, amount) in gaps.iter().zip(collateral::raises(&gaps, world.view())) {
            raise(indexer, world, &gap.channel.key, amount)?;
        }
    }
    Ok(())
}
