//! Chooses and releases holders, as in `placement` and `channels.rs` of `operator/indexer`.

use alloy_primitives::B256;
use iono_records::{Channel, ChannelKey};
use iono_storage_messages::{HolderHealth, Offer};
use iono_storage_rules::holders::recruit::{self, Candidate};
use iono_storage_rules::holders::release::{awaits_payment, to_release};
use iono_storage_rules::holders::repair::wanted_copies;
use iono_storage_rules::holders::roster::{self, Size};
use iono_storage_rules::holders::{Choice, Visit};
use iono_storage_rules::money::channels::{self, Ending, MIN_RESERVE_CENTS};
use iono_storage_rules::payouts::terms::follow_channel;

use super::{Indexer, pay, pins};
use crate::network::{Party, Step};
use crate::world::{FREE_BYTES, World, account_of};

pub(super) fn choose_holders(indexer: &mut Indexer, world: &mut World) -> Step {
    if roster::adopt(&mut indexer.members, world.view()) {
        indexer.memory.is_caught_up = false;
    }
    indexer.members.retain(|provider, member| {
        !roster::is_void(member, world.view().channels_of(*provider).any(Channel::is_lasting))
    });
    let vacancies = roster::review(&mut indexer.members, Size::of(&world.descriptor));
    if vacancies > 0 && !channels::reservable(world.view()).is_zero() {
        fill(indexer, world, vacancies)?;
    }
    open_channels(indexer, world)?;
    end_old_channels(indexer, world)
}

fn fill(indexer: &mut Indexer, world: &mut World, vacancies: usize) -> Step {
    let mut candidates = Vec::new();
    for (&provider, &prices) in &world.offers {
        let offer = Offer { provider, prices, free: FREE_BYTES };
        if !indexer.members.contains_key(&provider)
            && recruit::may_join(provider, world.view())
            && world.network.connects(indexer.party, Party::Holder(provider))
            && !world.holders.contains_key(&provider)
            && recruit::is_usable(&offer, world.descriptor.ceiling)
        {
            candidates.push(Candidate { offer, region: 0, trust_tier: 1 });
        }
    }
    for _ in 0..vacancies {
        let Some(Candidate { offer, .. }) = recruit::draw(&mut candidates, &[], &mut world.random) else {
            break;
        };
        indexer.members.entry(offer.provider).or_default().notes.choice =
            Some(Choice { offered: offer.prices });
        world.note("chosen holders", offer.provider);
        world.step(indexer.party)?;
    }
    Ok(())
}

fn open_channels(indexer: &mut Indexer, world: &mut World) -> Step {
    let signer = account_of(indexer.number);
    for provider in roster::by_seniority(&indexer.members) {
        let payee = ChannelKey::payee_of(provider);
        let view = world.view();
        if channels::lasting_channel(view, payee, signer).is_none() {
            let key = ChannelKey { fund: B256::ZERO, payee, salt: channels::next_salt(view, payee) };
            let limit = view.cents(MIN_RESERVE_CENTS).min(channels::reservable(view));
            if !limit.is_zero() {
                world.transact(indexer.party, |chain| chain.open(key, signer, limit))?;
            }
        }
        if let Some(channel) = channels::lasting_channel(world.view(), payee, signer) {
            follow_channel(indexer.member(provider), channel, world.view());
        }
    }
    Ok(())
}

fn end_old_channels(indexer: &Indexer, world: &mut World) -> Step {
    let holders = indexer.providers_where(|_| true);
    let unheard = indexer.providers_where(|member| !member.has_taken_vault());
    let mut to_notify = Vec::new();
    let mut to_close = Vec::new();
    for channel in &world.view().channels {
        match channels::ending(channel, world.view(), account_of(indexer.number), &holders, &unheard) {
            Ending::Keep => {}
            Ending::GiveNotice => to_notify.push(channel.key.clone()),
            Ending::Close => to_close.push(channel.key.clone()),
        }
    }
    for key in to_notify {
        world.transact(indexer.party, |chain| chain.give_notice(&key))?;
    }
    for key in to_close {
        world.transact(indexer.party, |chain| chain.close(&key))?;
    }
    Ok(())
}

pub(super) fn release_holders(indexer: &mut Indexer, world: &mut World, visits: &[Visit]) -> Step {
    // The contract takes no notice from an indexer that has yet to learn of its dismissal.
    if indexer.members.values().all(|member| member.health().counts()) || world.manager() != indexer.number {
        return Ok(());
    }
    let size = Size::of(&world.descriptor);
    for provider in to_release(&indexer.members, visits, size, is_data_safe(indexer, world), world.now()) {
        let member = &indexer.members[&provider];
        if awaits_payment(member, member.account.is_paid(world.view()), world.now()) {
            continue;
        }
        if member.is_silent && member.account.has_channel() {
            world.transact(indexer.party, |chain| chain.redeem(&pay::voucher(provider, member)))?;
        }
        world.released.insert(provider);
        world.note("released holders", format_args!("{provider}, {:?}", member.health()));
        let lasting = world.view().channels_of(provider).filter(|channel| channel.is_lasting());
        for key in lasting.map(|channel| channel.key.clone()).collect::<Vec<_>>() {
            world.transact(indexer.party, |chain| chain.give_notice(&key))?;
        }
        indexer.remove(provider);
    }
    Ok(())
}

fn is_data_safe(indexer: &Indexer, world: &World) -> bool {
    let healthy = indexer.providers_where(|member| member.health() == HolderHealth::Healthy);
    let copies =
        |piece| indexer.index.holders_of(piece).iter().filter(|provider| healthy.contains(provider)).count();
    if pins::awaits_holders(indexer) {
        return false;
    }
    indexer.index.wanted_slices().iter().all(|slice| {
        let wanted = wanted_copies(slice, &world.descriptor).into();
        slice.pieces().iter().all(|piece| copies(*piece) >= wanted)
    })
}
