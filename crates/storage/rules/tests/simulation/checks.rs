//! What has to hold. The checks go by what has really happened, and by the times that the manual states.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::time::Duration;

use iono_primitives::ProviderId;
use iono_records::{PreciseAmount, TokenUnits};
use iono_time::{Timestamp, days};
use iono_vault::{Prices, Slice};

use crate::client::Client;
use crate::holder::File;
use crate::indexer::Indexer;
use crate::journal::Journal;
use crate::meter::Meter;
use crate::network::Party;
use crate::time::HOUR;
use crate::world::World;

const STATED_OUTAGE: Duration = days(3);
pub(crate) const STATED_RETENTION: Duration = days(7);
/// Both sides sample a holder's bytes once an hour, so a season's pay may differ from the meter by this much rent.
const SAMPLING_TIME: Duration = Duration::from_hours(6);

/// What has happened to a provider since it was chosen.
#[derive(Debug, Default)]
struct Tenure {
    /// The last round in which the manager could reach it, and it could reach the chain.
    reached_at: Timestamp,
    /// Why it may be released.
    reason: Option<&'static str>,
    has_lost_data: bool,
    /// After the loss of its disk it has taken the vault at another price than the indexer pays.
    has_changed_price: bool,
    first_prices: Option<Prices>,
}

#[derive(Default)]
pub(crate) struct Tenures {
    by_provider: BTreeMap<ProviderId, Tenure>,
}

impl Tenures {
    pub(crate) fn note_loss(&mut self, provider: ProviderId) {
        let tenure = self.by_provider.entry(provider).or_default();
        tenure.has_lost_data = true;
        tenure.reason = Some("releases after a loss of data");
    }

    pub(crate) fn has_changed_price(&self, provider: ProviderId) -> bool {
        self.by_provider.get(&provider).is_some_and(|tenure| tenure.has_changed_price)
    }

    /// No honest holder is expelled for a short outage. This follows each round of the manager.
    pub(crate) fn check(&mut self, world: &mut World, manager: &Indexer) {
        let now = world.now();
        for &provider in manager.members.keys().chain(&world.released) {
            let is_extra = self.by_provider.len() >= world.descriptor.wanted_holders();
            let new = Tenure {
                reached_at: now,
                reason: is_extra.then_some("releases of stand-ins"),
                ..Tenure::default()
            };
            let tenure = self.by_provider.entry(provider).or_insert(new);
            if let Some(holder) = world.holders.get(&provider) {
                tenure.has_changed_price |=
                    *tenure.first_prices.get_or_insert(holder.prices) != holder.prices;
            }
            let reaches = |other| world.network.connects(Party::Holder(provider), other);
            if reaches(Party::Indexer(world.manager())) && reaches(Party::Chain) {
                tenure.reached_at = now;
            } else if now >= tenure.reached_at + STATED_OUTAGE && !is_managers_outage(world, manager) {
                tenure.reason = Some("releases after a long outage");
            }
        }
        for provider in std::mem::take(&mut world.released) {
            let reason = match world.holders.get(&provider) {
                None if self.by_provider[&provider].first_prices.is_none() => {
                    Some("releases of providers that never took the vault")
                }
                Some(holder) if !manager.index.journal.contains(holder.journal.head()) => {
                    Some("releases for a commit that was never acknowledged")
                }
                _ => self.by_provider[&provider].reason,
            };
            let Some(reason) = reason else {
                panic!("{}: the honest holder {provider} is expelled", world.moment())
            };
            world.note(reason, provider);
            if !manager.members.contains_key(&provider) {
                self.by_provider.remove(&provider);
            }
        }
    }

    /// A holder that counts after a calm has its place like any other, whatever came before.
    pub(crate) fn renew(&mut self, manager: &Indexer) {
        self.by_provider.retain(|provider, _| manager.members.contains_key(provider));
        for provider in manager.counted() {
            if let Some(tenure) =
                self.by_provider.get_mut(&provider).filter(|tenure| !tenure.has_changed_price)
            {
                tenure.reason = None;
                tenure.has_lost_data = false;
            }
        }
    }
}

fn is_managers_outage(world: &World, manager: &Indexer) -> bool {
    let party = Party::Indexer(world.manager());
    !manager.members.keys().any(|provider| world.network.connects(party, Party::Holder(*provider)))
}

/// A new machine reads each object as it was acknowledged, or as a later write has left it. All copies are restored.
pub(crate) fn objects_are_readable(world: &mut World, owner: &Client) {
    let moment = world.moment();
    let mut machine = Client::default();
    assert!(machine.sync(world).is_ok(), "{moment}: the vault does not open");
    let mut objects = machine.cache.objects();
    for (name, expected) in &owner.expected {
        let found = objects.remove(name);
        assert!(expected.contains(&found), "{moment}: an acknowledged write of object {name} is undone");
        let Some(slice) = found else { continue };
        slice_is_whole(world, &slice, &format!("object {name}"));
        world.note("objects read", name);
    }
}

/// A slice can be read, and has all its copies. `what` names it in a message.
pub(crate) fn slice_is_whole(world: &mut World, slice: &Slice, what: &str) {
    let moment = world.moment();
    let present = world.view().providers();
    let is_read = world.read(Party::Client, slice, present.iter().copied()).unwrap_or(false);
    let keepers = world.holders.values().filter(|holder| !holder.held(slice.pieces()).is_empty()).count();
    assert!(is_read, "{moment}: {what} is unreadable, and {keepers} holders have {:#}", slice.piece.root);
    for piece in slice.pieces() {
        let is_keeper = |provider: &&ProviderId| {
            let file = world.holders.get(provider).and_then(|holder| holder.files.get(&piece.root));
            file.is_some_and(File::is_live)
        };
        let copies = present.iter().filter(is_keeper).count();
        let wanted = if slice.shards.is_empty() { world.descriptor.replicas.into() } else { 1 };
        assert!(
            copies >= wanted,
            "{moment}: {:#} of {what} is not repaired, and has {copies} copies",
            piece.root
        );
    }
}

/// Each slice is whole until it is freed, and none is freed before its notice has had the undo time less seven days.
pub(crate) fn undo_time_is_kept(world: &mut World, journal: &Journal, owner: &Client, undo_days: u16) {
    for slice in journal.kept_slices().values() {
        slice_is_whole(world, slice, "a slice that is not freed");
    }
    let notice_period = days(undo_days.into()) - STATED_RETENTION;
    for commit in journal.commits() {
        let Some(slice) = &commit.freed else { continue };
        let noticed_at = owner.noticed_at.get(&slice.piece.root).copied().unwrap_or(commit.signed_at);
        let is_in_time = noticed_at + notice_period <= commit.signed_at;
        assert!(is_in_time, "{}: {:#} is freed too early", world.moment(), slice.piece.root);
    }
}

/// What a season has brought that bears on the rent.
pub(crate) struct Season {
    pub(crate) first_manager: usize,
    pub(crate) token_prices: RangeInclusive<u128>,
}

/// Both sides have the same total, all of it is paid, and it is the price of what the holder has kept.
pub(crate) fn rent_is_agreed(world: &mut World, manager: &Indexer, tenures: &Tenures, season: &Season) {
    let moment = world.moment();
    let has_new_manager = world.manager() != season.first_manager;
    for (&provider, member) in &manager.members {
        let view = &world.chain.view;
        let Some(holder) = world.holders.get_mut(&provider) else {
            panic!("{moment}: holder {provider} lacks the vault")
        };
        let earlier =
            view.channels_of(provider).filter(|channel| Some(channel.key.salt) != member.account.salt);
        let paid = member.account.signed + earlier.map(|channel| channel.paid).sum::<TokenUnits>();
        let got = paid.saturating_sub(holder.paid_before_meter);
        holder.paid_before_meter = paid;
        let next_meter = Meter::starting_at(view.now, holder.recorded_bytes());
        let meter = std::mem::replace(&mut holder.meter, next_meter);
        // A holder that has lost data forfeits rent, and may have lost its account too.
        if tenures.by_provider[&provider].has_lost_data {
            continue;
        }
        let owed = view.units(holder.account.owed - holder.account.bill().rent);
        assert!(member.account.is_paid(view), "{moment}: holder {provider} is not paid what it has earned");
        assert!(paid == owed, "{moment}: holder {provider} counts {owed}, and the indexer {paid}");

        let sampling = u128::from(meter.peak_bytes) * u128::from(SAMPLING_TIME.as_secs());
        let unprovable = if has_new_manager { meter.deleted_unpaid } else { 0 };
        let cost = |byte_seconds: u128, token_price: &u128| {
            let byte_hours = (byte_seconds / u128::from(HOUR.as_secs())) as u64;
            let rent = holder.prices.storage.rent(byte_hours, HOUR.as_secs(), *token_price);
            view.units(PreciseAmount::from_attotokens(rent))
        };
        let least = cost(meter.least.saturating_sub(sampling + unprovable), season.token_prices.end());
        let most = cost(meter.most + sampling, season.token_prices.start());

        assert!(
            least <= got + TokenUnits::ONE && got <= most + TokenUnits::ONE,
            "{moment}: holder {provider} got {got} for rent of {least} to {most}"
        );

        world.note("agreed accounts", provider);
    }
}
