//! Signs the undo time and gives it out, as in `crates/storage/storage/src/undo.rs`.

use iono_storage_api::Code;
use iono_storage_rules::journal::majority;
use iono_vault::UndoTime;

use crate::indexer::{self, Indexer};
use crate::network::{Aborted, Party, Step};
use crate::world::World;

/// It succeeds, and returns the record, if most holders have taken that.
pub(crate) fn change_undo_time(
    world: &mut World,
    manager: &mut Indexer,
    change: impl FnOnce(UndoTime) -> UndoTime,
) -> Step<UndoTime> {
    let needed = majority(world.view().providers().len(), world.descriptor.write_quorum());
    let records = survey(world)?;
    if records.len() < needed {
        return Err(Aborted);
    }
    let latest = records.into_iter().flatten().max_by_key(|time| time.revision);
    let mut time = change(latest.unwrap_or_default());
    if latest != Some(time) {
        time.revision = world.now().as_secs().max(time.revision + 1);
    }
    let to = Party::Indexer(world.manager());
    let take =
        |world: &mut World| indexer::take_undo_time(manager, world, time).map_err(|_| Code::Unavailable);
    if world.send(Party::Client, to, take)?.is_err() {
        world.note("records given to the holders alone", time);
        for provider in world.view().providers() {
            // The survey below shows who has taken it.
            let _ = world.give_undo_time(Party::Client, provider, time)?;
        }
    }
    let records = survey(world)?;
    let is_latest = records.iter().flatten().all(|record| record.revision <= time.revision);
    let keepers = records.iter().filter(|record| **record == Some(time)).count();
    if is_latest && keepers >= needed { Ok(time) } else { Err(Aborted) }
}

/// What each holder that answers has.
fn survey(world: &mut World) -> Step<Vec<Option<UndoTime>>> {
    let mut records = Vec::new();
    for provider in world.view().providers() {
        records.extend(world.ask(Party::Client, provider, |holder, _| Ok(holder.undo_time))?);
    }
    Ok(records)
}
