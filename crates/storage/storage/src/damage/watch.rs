//! Decides which changes of a vault are large enough to tell its owner. No I/O.
//!
//! Commits that remove or overwrite objects are taken together as a **burst** while they follow each other closely. A
//! burst is compared with the state before it, which is its **baseline**.
//!
//! A **run** is one backup of a folder, whose start and end are recorded by commits. Changes can be undone for the
//! vault's undo time, for which holders keep removed data.
//!
//! For each commit, the store calls [`Watch::begin_commit`], counts the commit's [`Effect`] against
//! [`Watch::baseline`], and calls [`Watch::end_commit`].

use std::collections::BTreeMap;

use iono_storage_rules::undo::earliest_time;
use iono_time::{DAY, HOUR, Timestamp};
use iono_vault::{Head, MAX_CLOCK_SKEW, UndoTime};
use serde::{Deserialize, Serialize};

use crate::runs::Run;

/// A burst ends after this time without a removal or an overwrite.
const MAX_PAUSE_SECONDS: u64 = HOUR;
/// Longest time of one burst. The steady change of a busy vault must not add up for good.
const MAX_BURST_SECONDS: u64 = DAY;
/// Fewest lost objects that count as damage. A few dumps that are replaced each night are no damage.
const MIN_LOST_OBJECTS: u64 = 20;
/// A burst is damage if it loses at least one in this many of the objects. Ransomware that renames files doubles the
/// objects before it removes the old ones, so a threshold of one half would be too high.
const LOST_PART_OF_OBJECTS: u64 = 3;
/// A vault has shrunk if less than a quarter of its bytes is left. The threshold is below one half, since replacing one
/// dump by the next leaves a half.
const LEFT_PART_OF_BYTES: u64 = 4;
const MIN_SHRUNK_BYTES: u64 = 100 << 20;

/// A number of objects, and their size together.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Totals {
    objects: u64,
    bytes: u64,
}

impl Totals {
    pub(super) fn add(&mut self, objects: u64, bytes: u64) {
        self.objects += objects;
        self.bytes = self.bytes.saturating_add(bytes);
    }
}

/// What one commit has done to the objects of buckets.
#[derive(Debug, Default)]
pub(super) struct Effect {
    /// The contents that the commit has written.
    pub(super) new: Totals,
    /// The contents that the commit has removed or overwritten.
    pub(super) gone: Totals,
    /// The number of the baseline's objects that the commit has removed.
    pub(super) removed: u64,
    /// The number of the baseline's objects that the commit has given another content.
    pub(super) overwritten: u64,
    /// The number of the baseline's objects that the commit has removed or overwritten in each folder with regular
    /// backups.
    pub(super) lost_by_folder: CountsByFolder,
    /// The folders with regular backups whose last file the commit has removed.
    pub(super) emptied_backups: Vec<String>,
}

/// A number of objects for each folder, which is written `BUCKET/FOLDER/`.
pub(super) type CountsByFolder = BTreeMap<String, u64>;

/// A change that has removed or overwritten much of a vault.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Damage {
    /// The last commit before the change.
    pub last_good_commit: u64,
    /// The Unix time at which the change began.
    pub began_at: u64,
    /// The Unix time until which the change can be undone, unless the vault is locked by then.
    pub undo_until: u64,
    /// The number of objects that the vault had before the change.
    pub objects_before: u64,
    /// The number of those objects that the change has removed.
    pub removed: u64,
    /// The number of those objects that the change has given another content.
    pub overwritten: u64,
    /// Whether the change is a commit that cannot be decrypted, after which the vault is of no use.
    pub is_unreadable: bool,
}

/// The removals and overwrites since a baseline, added up.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
struct Burst {
    /// What the owner is told if the burst becomes large.
    damage: Damage,
    /// The baseline's objects that were removed or overwritten in each folder with regular backups.
    lost_by_folder: CountsByFolder,
    /// Whether such a folder was left without a file.
    has_removed_backup: bool,
    /// The size of the baseline's objects together.
    bytes_before: u64,
    /// The Unix time of the change's last removal or overwrite.
    continued_at: u64,
}

impl Burst {
    /// Whether the burst counts as damage. Each folder with regular backups is also judged alone, or a large neighbour
    /// in the same vault would hide its loss.
    fn is_large(&self, left: Totals, backups: &CountsByFolder) -> bool {
        let is_emptied = left.objects == 0 || self.has_removed_backup;
        let is_many_of_folder = |(folder, lost): (&String, &u64)| {
            backups.get(folder).is_some_and(|objects| is_many(*lost, *objects))
        };
        let lost_objects = self.damage.removed + self.damage.overwritten;
        let has_lost_many = is_many(lost_objects, self.damage.objects_before)
            || self.lost_by_folder.iter().any(is_many_of_folder);
        let has_shrunk =
            self.bytes_before >= MIN_SHRUNK_BYTES && left.bytes < self.bytes_before / LEFT_PART_OF_BYTES;
        is_emptied || has_lost_many || has_shrunk
    }

    /// Whether a commit at this Unix time no longer belongs to the burst. `totals` are the vault's before that commit.
    fn is_over(&self, totals: Totals, time: u64) -> bool {
        // The baseline would otherwise lack most of what there is to lose.
        let has_doubled = totals.objects > 2 * self.damage.objects_before;
        let has_paused = time > self.continued_at + MAX_PAUSE_SECONDS;
        let is_too_long = time > self.damage.began_at + MAX_BURST_SECONDS;
        has_doubled || has_paused || is_too_long
    }
}

fn is_many(lost_objects: u64, all_objects: u64) -> bool {
    lost_objects >= MIN_LOST_OBJECTS && lost_objects * LOST_PART_OF_OBJECTS >= all_objects
}

/// What a machine has learnt from the commits so far.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct Watch {
    /// The last commit that is counted.
    pub(super) head: Head,
    /// The Unix time of the last commit that has changed an object of a bucket, or belongs to a run.
    pub(crate) written_at: Option<u64>,
    /// The objects of all buckets after that commit.
    totals: Totals,
    /// The folders that have a schedule or were backed up more than once, with their objects after the last run.
    pub(super) backups: CountsByFolder,
    /// No further commit can have been made before this Unix time, whatever it claims.
    time: u64,
    /// The burst that the next commit may continue.
    burst: Option<Burst>,
    /// The large bursts that can still be undone, oldest first.
    damages: Vec<Damage>,
    /// The owner has accepted the changes up to this commit.
    dismissed_commit: u64,
}

impl Watch {
    /// The large changes that the owner has not dismissed, oldest first.
    pub(crate) fn damages(&self) -> Vec<Damage> {
        let is_open = |damage: &&Damage| damage.last_good_commit >= self.dismissed_commit;
        self.damages.iter().filter(is_open).copied().collect()
    }

    /// The number of the last commit that can be read.
    pub(crate) fn last_commit(&self) -> u64 {
        self.head.number
    }

    /// A watch that counts anew from the commit after `base`. It keeps only the owner's dismissal.
    pub(super) fn restarted_at(self, base: Head) -> Self {
        Self { head: base, dismissed_commit: self.dismissed_commit, ..Self::default() }
    }

    /// Takes the time that the next commit claims. `run` is the one whose start or end it records.
    pub(super) fn begin_commit(&mut self, claimed_time: Option<u64>, run: Option<&Run>, now: u64) {
        let believable_time = claimed_time.filter(|time| *time <= now + MAX_CLOCK_SKEW.as_secs());
        self.time = self.time.max(believable_time.unwrap_or(0));
        if let Some(run) = run {
            self.written_at = Some(self.time);
            self.note_run(run);
        }
        // The start or the end of a run also ends a burst.
        self.burst.take_if(|burst| run.is_some() || burst.is_over(self.totals, self.time));
    }

    /// The last commit before the present burst, or before the one that the next commit may begin.
    pub(super) fn baseline(&self) -> u64 {
        self.burst.as_ref().map_or(self.head.number, |burst| burst.damage.last_good_commit)
    }

    /// Adds a commit's effect to the totals. If it has removed or overwritten anything, it begins or continues a burst.
    pub(super) fn end_commit(&mut self, head: Head, effect: Effect) {
        let bytes_before = self.totals.bytes;
        let new_damage = self.damage_from_here();
        self.head = head;
        self.totals.add(effect.new.objects, effect.new.bytes);
        self.totals.objects = self.totals.objects.saturating_sub(effect.gone.objects);
        self.totals.bytes = self.totals.bytes.saturating_sub(effect.gone.bytes);
        if effect.new.objects + effect.gone.objects > 0 {
            self.written_at = Some(self.time);
        }
        if effect.gone.objects == 0 {
            return;
        }
        let burst = self.burst.get_or_insert(Burst { damage: new_damage, bytes_before, ..Burst::default() });
        burst.continued_at = self.time;
        burst.damage.removed += effect.removed;
        burst.damage.overwritten += effect.overwritten;
        burst.has_removed_backup |= !effect.emptied_backups.is_empty();
        for (folder, lost) in effect.lost_by_folder {
            *burst.lost_by_folder.entry(folder).or_default() += lost;
        }
        if burst.is_large(self.totals, &self.backups) {
            let damage = burst.damage;
            self.record(damage);
        }
        // Its owner may have given the backup up, so the folder counts as one again only with its next run.
        self.backups.retain(|folder, _| !effect.emptied_backups.contains(folder));
    }

    /// Notes that the next commit cannot be read. It tells no time, so it counts from its discovery.
    pub(super) fn note_unreadable(&mut self, now: u64) {
        if !self.damages.last().is_some_and(|damage| damage.is_unreadable) {
            self.record(Damage { began_at: now, is_unreadable: true, ..self.damage_from_here() });
        }
    }

    /// Notes that all commits up to the Unix time `now` are counted, and forgets what can no longer be undone.
    pub(super) fn note_check(&mut self, undo_time: UndoTime, now: u64) {
        self.time = self.time.max(now);
        // Damage stays listed for the whole undo time, also if that was raised only after the damage.
        let full_undo_time = UndoTime { kept_since: 0, ..undo_time };
        let earliest = earliest_time(full_undo_time, Timestamp::from_secs(now)).as_secs();
        self.damages.retain(|damage| damage.began_at >= earliest);
        for damage in &mut self.damages {
            // The undo time was raised at `kept_since`. What was removed before that is certain to be kept only for the
            // default of a week.
            let is_before_raise = damage.began_at < undo_time.kept_since;
            let certain_undo_time = if is_before_raise { UndoTime::default() } else { undo_time };
            damage.undo_until = damage.began_at + certain_undo_time.seconds();
        }
    }

    /// Accepts all changes so far, so that they are no longer reported.
    pub(super) fn dismiss(&mut self) {
        self.dismissed_commit = self.head.number;
        self.burst = None;
    }

    /// Notes a folder as a regular backup if it has a schedule, or is backed up for the second time. A folder that is
    /// written only once, such as one for each day, is not noted, since it is meant to be removed some time.
    fn note_run(&mut self, run: &Run) {
        let Some(last_end) = run.last_end else { return };
        // An earlier run has ended, so an unfinished one is at least the second.
        let is_repeated = !run.is_finished || self.backups.contains_key(&run.folder);
        let has_schedule = run.interval_seconds.is_some();
        if is_repeated || has_schedule {
            self.backups.insert(run.folder.clone(), last_end.objects);
        }
    }

    /// A damage without losses yet, whose baseline is the present state.
    fn damage_from_here(&self) -> Damage {
        Damage {
            last_good_commit: self.head.number,
            began_at: self.time,
            objects_before: self.totals.objects,
            ..Damage::default()
        }
    }

    /// Adds a damage, or brings the figures of the last one up to date.
    fn record(&mut self, damage: Damage) {
        self.damages.pop_if(|last| last.last_good_commit == damage.last_good_commit);
        self.damages.push(damage);
    }
}
