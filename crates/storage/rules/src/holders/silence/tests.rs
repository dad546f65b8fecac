use iono_storage_messages::HolderHealth;
use iono_storage_messages::HolderHealth::{Healthy, Silent, Unreachable};

use super::*;
use crate::fixtures::{DAY, HOUR, MINUTE};
use crate::holders::fixtures::{TERABYTE, attempt, holder, newly_chosen, numbered};

const ALL: [ProviderId; 5] = [ProviderId(1), ProviderId(2), ProviderId(3), ProviderId(4), ProviderId(5)];
const OTHERS: [ProviderId; 4] = [ProviderId(2), ProviderId(3), ProviderId(4), ProviderId(5)];

/// An indexer with the shipped intervals.
struct Indexer {
    members: MemberMap,
    clock: Clock,
}

impl Indexer {
    fn of_five(member: Member) -> Self {
        Self {
            members: numbered(vec![member; 5]),
            clock: Clock { unix_now: Timestamp::EPOCH, silence_timeout: HOUR },
        }
    }

    /// The `reachable` holders answer heartbeats, and the `proving` ones audits too.
    fn run(&mut self, time: Duration, reachable: &[ProviderId], proving: &[ProviderId]) {
        let free_bytes = reachable.iter().map(|provider| (*provider, TERABYTE)).collect();
        for _ in 0..time.as_secs() / MINUTE.as_secs() {
            let is_audit_round = self.clock.unix_now.as_secs().is_multiple_of(HOUR.as_secs());
            note_heartbeats(&mut self.members, &free_bytes, is_audit_round, self.clock);
            let mut visits = Vec::new();
            for &provider in reachable {
                let member = self.members.get_mut(&provider).unwrap();
                let answer =
                    if proving.contains(&provider) { AuditResult::Passed } else { AuditResult::Unanswered };
                let verdict = member.owes_audit.then_some(answer);
                if member.owes_audit {
                    member.note_audit_result(answer, attempt(1));
                }
                visits.push(Visit { provider, verdict, earns_rent: false, has_journal: true });
            }
            note_unanswered_audits(&mut self.members, &visits, self.clock);
            self.clock.unix_now += MINUTE;
        }
    }

    fn healths(&self) -> Vec<HolderHealth> {
        self.members.values().map(Member::health).collect()
    }
}

#[test]
fn no_number_of_outages_costs_a_holder_its_place() {
    let mut indexer = Indexer::of_five(holder());
    for outage in [2 * HOUR, 2 * HOUR, 2 * HOUR, 2 * HOUR, 3 * DAY] {
        indexer.run(outage, &OTHERS, &OTHERS);
        assert!(indexer.members[&ProviderId(1)].is_awaited(), "{:?}", indexer.members[&ProviderId(1)]);
        indexer.run(MINUTE, &ALL, &ALL);
        assert_eq!(indexer.healths(), [Healthy; 5]);
        assert_eq!(indexer.members[&ProviderId(1)].penalty, 0);
    }
    indexer.run(3 * DAY + MINUTE, &OTHERS, &OTHERS);
    assert!(!indexer.members[&ProviderId(1)].is_awaited());
}

#[test]
fn the_indexers_own_bad_link_counts_against_nobody() {
    for (what, member, reachable) in [
        ("it is cut", holder(), vec![]),
        ("it carries only heartbeats", holder(), ALL.to_vec()),
        ("a standby has only read of the holders", Member::default(), vec![]),
    ] {
        let mut indexer = Indexer::of_five(member);
        indexer.run(4 * DAY, &reachable, &[]);
        assert_eq!(indexer.healths(), [Unreachable; 5], "{what}");
        indexer.run(HOUR, &OTHERS, &OTHERS);
        assert_eq!(indexer.healths()[0], Unreachable, "{what}: the hour begins when the link is back");
    }
}

#[test]
fn the_indexers_own_outage_neither_adds_to_an_absence_nor_ends_it() {
    let mut indexer = Indexer::of_five(holder());
    indexer.run(2 * HOUR + MINUTE, &OTHERS, &OTHERS);
    indexer.run(MINUTE, &[], &[]);
    indexer.clock.unix_now += 40 * DAY;
    indexer.run(MINUTE, &OTHERS, &OTHERS);
    assert_eq!(indexer.healths()[0], Silent);
    assert_eq!(indexer.members[&ProviderId(1)].notes.absent_for, 2 * HOUR);
}

#[test]
fn heartbeats_do_not_save_a_holder_that_leaves_its_audit_unanswered() {
    let mut indexer = Indexer::of_five(holder());
    indexer.run(HOUR, &ALL, &OTHERS);
    assert_eq!(indexer.healths()[0], Unreachable);
    indexer.run(MINUTE, &ALL, &OTHERS);
    assert_eq!(indexer.healths()[0], Silent);
}

#[test]
fn a_new_vault_gives_up_providers_that_never_take_it() {
    let mut indexer = Indexer::of_five(newly_chosen(Member::default()));
    indexer.run(HOUR + MINUTE, &[], &[]);
    assert_eq!(indexer.healths(), [Silent; 5]);
}
