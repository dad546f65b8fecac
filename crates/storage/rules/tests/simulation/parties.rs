//! Lets time pass: the daemons make their rounds, outages end, and the owner answers warnings about money.

use std::time::Duration;

use iono_records::TokenUnits;
use iono_storage_rules::money::limit::{self, MIN_AUTOMATIC_CENTS};
use iono_storage_rules::money::outlook::{Cause, Creditor, danger};
use iono_time::{Timestamp, days};

use crate::checks::Tenures;
use crate::client::Client;
use crate::indexer::Indexer;
use crate::network::Party;
use crate::time::{DAY, random_duration};
use crate::world::{World, account_of};

const FIRST_DEPOSIT_CENTS: u64 = 2_000;
/// The owner adds money at least this long before the date of deletion that a warning names.
const LAST_TOP_UP_DAYS: u64 = 18;

pub(crate) struct Parties {
    pub(crate) world: World,
    pub(crate) indexers: [Indexer; 2],
    pub(crate) client: Client,
    pub(crate) tenures: Tenures,
    next_day_at: Timestamp,
    top_up_at: Option<Timestamp>,
}

impl Parties {
    pub(crate) fn new(mut world: World) -> Self {
        world.chain.hand_to(account_of(0));
        let view = &mut world.chain.view;
        view.fund.free = view.cents(FIRST_DEPOSIT_CENTS);
        view.fund.settings.daily_limit = limit::first(view.fund.free, view.cents(MIN_AUTOMATIC_CENTS));
        Self {
            next_day_at: world.now() + DAY,
            world,
            indexers: [Indexer::new(0), Indexer::new(1)],
            client: Client::default(),
            tenures: Tenures::default(),
            top_up_at: None,
        }
    }

    pub(crate) fn pass(&mut self, time: Duration) {
        let end = self.world.now() + time;
        self.stir();
        while self.world.now() < end {
            let holders = self.world.holders.values().map(|holder| holder.next_round_at);
            let indexers = self.indexers.iter().map(|indexer| indexer.next_round_at);
            let next_return = self.world.network.next_return();
            let now =
                holders.chain(indexers).chain(next_return).fold(end.min(self.next_day_at), Timestamp::min);
            self.world.chain.advance_to(now);
            if next_return == Some(now) {
                self.end_outages(now);
            }
            self.run_rounds(now);
            if now == self.next_day_at {
                self.next_day_at += DAY;
                self.heed_warning();
                if self.world.is_traced {
                    self.print_records();
                }
            }
        }
    }

    fn stir(&mut self) {
        for indexer in &mut self.indexers {
            indexer.stir(self.world.now());
        }
    }

    fn end_outages(&mut self, now: Timestamp) {
        self.world.network.cuts.retain(|cut| cut.until > now);
        for (party, restart_at) in self.world.network.restarts.clone() {
            if restart_at > now {
                continue;
            }
            self.world.network.restarts.remove(&party);
            self.world.note("restarts", party);
            match party {
                Party::Indexer(number) => self.indexers[number].restart(now),
                Party::Holder(provider) => {
                    self.world.holders.entry(provider).and_modify(|holder| holder.restart(now));
                }
                Party::Chain | Party::Client => {}
            }
        }
        self.stir();
    }

    fn run_rounds(&mut self, now: Timestamp) {
        let World { holders, chain, network, .. } = &mut self.world;
        holders
            .retain(|_, holder| holder.next_round_at > now || !holder.round(chain, network).unwrap_or(false));
        for (number, indexer) in self.indexers.iter_mut().enumerate() {
            if indexer.next_round_at > now {
                continue;
            }
            // The next round makes up for one that was aborted.
            let _ = indexer.round(&mut self.world);
            if number == self.world.manager() {
                self.tenures.check(&mut self.world, indexer);
            }
        }
    }

    fn creditors(&self) -> Vec<Creditor> {
        let view = self.world.view();
        let mut creditors = Vec::new();
        for provider in view.providers() {
            let Some(holder) = self.world.holders.get(&provider) else { continue };
            let redeemed: TokenUnits = view.channels_of(provider).map(|channel| channel.paid).sum();
            creditors.push(Creditor {
                daily_rent: view.rent(holder.prices.storage, holder.billed_bytes(), DAY),
                outstanding: view.units(holder.account.owed).saturating_sub(redeemed),
                deletes_at: holder.account.bill().deletes_at,
            });
        }
        creditors
    }

    /// The owner adds money when it is short, and often late. Other warnings must pass without the owner's help.
    fn heed_warning(&mut self) {
        let now = self.world.now();
        let Some(danger) = danger(&self.creditors(), self.world.view()) else { return };
        let time_left = match danger.cause {
            Cause::Money { time_left } => time_left,
            Cause::Reserved => Duration::ZERO,
            Cause::Closed | Cause::DailyLimit | Cause::Indexer => return,
        };
        let planned_at = *self
            .top_up_at
            .get_or_insert_with(|| now + random_duration(&mut self.world.random, Duration::ZERO..30 * DAY));
        if now >= planned_at.min(danger.deletes_at - days(LAST_TOP_UP_DAYS)) {
            if time_left.is_zero() {
                self.world.note("top-ups after the money had ended", danger);
            }
            self.top_up();
        }
    }

    /// Brings the free money up to the debts, the collateral and a month's rent.
    pub(crate) fn top_up(&mut self) {
        let view = self.world.view();
        let mut wanted = view.cents(FIRST_DEPOSIT_CENTS);
        for creditor in self.creditors() {
            wanted += creditor.outstanding + view.units(creditor.daily_rent * 30);
        }
        for holder in view.providers().iter().filter_map(|provider| self.world.holders.get(provider)) {
            wanted += view.units(view.cost(self.world.nominal_price, holder.billed_bytes()));
        }
        self.world.chain.view.fund.free = wanted.max(view.fund.free);
        self.top_up_at = None;
        self.world.note("top-ups", wanted);
        if self.client.sync(&mut self.world).is_ok() {
            let _ = self.client.fit_daily_limit(&mut self.world);
        }
    }

    fn print_records(&self) {
        let view = self.world.view();
        let down = self.world.network.restarts.keys();
        println!(
            "{}: free {}, reserved {}, down {down:?}",
            self.world.moment(),
            view.fund.free,
            view.fund.reserved
        );
        for (provider, member) in &self.indexers[self.world.manager()].members {
            let Some(holder) = self.world.holders.get(provider) else { continue };
            println!(
                "  holder {provider}: {:?}, commit {}, bytes {} of {}, signed {} of {}, owed {}, debt {}, unpaid {}",
                member.health(),
                holder.journal.head().number,
                member.bytes,
                holder.billed_bytes(),
                member.account.signed,
                view.units(member.account.earned),
                view.units(holder.account.owed),
                view.units(holder.account.debt()),
                holder.account.is_unpaid(),
            );
        }
    }
}
