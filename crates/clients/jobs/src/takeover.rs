//! Continues an array of tasks that another computer has started, on the leases that it has left.
//!
//! A *run* is one attempt at a task. Each run deletes the outputs of the run before it, so only one computer may start
//! runs on a lease. The other computer may only be asleep, and come back. So this one numbers its runs far above the
//! other's, and writes its first number into each container, whose script then refuses all lower ones.

use std::collections::BTreeSet;

use futures::future::try_join_all;
use iono_client::{Client, Error, ErrorKind, Result};

use crate::job::Job;
use crate::journal::Attempt;
use crate::task_range::TaskRange;
use crate::{billing, peek};

/// The other computer makes fewer attempts than this, so its runs keep lower numbers than ours.
const RUN_GAP: u64 = 1 << 24;
/// Prints a word if a client asks `follower.sh` meanwhile. One that follows a task asks about twice a second.
const WATCH_FOLLOWER: &str = "rm -f /job/followed; sleep 10; [ ! -e /job/followed ] || echo followed";

/// The number of the first run that this computer starts, after the attempts that it has found.
pub(crate) fn first_run(found: &[Attempt]) -> u64 {
    found.iter().map(|attempt| attempt.run).max().unwrap_or(0) + RUN_GAP
}

/// The tasks that are on the leases, and all later ones. Tasks start in order, so the others have had their turn.
pub(crate) fn remaining_tasks(all: &TaskRange, found: &[Attempt]) -> Option<TaskRange> {
    let mut tasks: BTreeSet<u32> = found.iter().map(|attempt| attempt.task).collect();
    let highest = *tasks.last()?;
    tasks.extend(all.tasks().range(highest..));
    let numbers: Vec<String> = tasks.iter().map(u32::to_string).collect();
    numbers.join(",").parse().ok()
}

/// Makes the job's leases refuse the runs of other computers. Fails, and changes nothing, if one still follows them.
pub(crate) async fn claim_leases(client: &Client, job: &Job) -> Result<()> {
    let open: Vec<u64> = job.state().open_rentals().filter_map(|rental| rental.order).collect();
    let mut running = Vec::new();
    for lease in open {
        if billing::is_running(client, lease).await? {
            running.push(client.lease(lease));
        }
    }
    let seen =
        try_join_all(running.iter().map(|lease| peek::script_output(lease, 0, WATCH_FOLLOWER))).await?;
    if seen.iter().any(|printed| !printed.is_empty()) {
        let id = job.id();
        return Err(Error::new(ErrorKind::Usage, format!("another computer still runs the array {id}"))
            .hint(format!("its outputs arrive there; `iono jobs cancel {id}` stops it")));
    }

    let first_run = job.description().first_run;
    let claim = format!("echo {first_run} >/job/first-run");
    for lease in &running {
        for rank in 0..job.spec().replicas() {
            peek::script_output(lease, rank, &claim).await?;
        }
    }
    let mut state = job.state();
    state.next_run = state.next_run.max(first_run);
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_array_goes_on_with_the_tasks_of_its_leases_and_all_later_ones() {
        let all: TaskRange = "0-50:10".parse().unwrap();
        for (on_leases, expected) in
            [(vec![], None), (vec![50], Some("50")), (vec![30, 10], Some("10,30,40,50"))]
        {
            let found: Vec<_> =
                on_leases.iter().map(|&task| Attempt { run: 0, task, is_check: false }).collect();
            assert_eq!(remaining_tasks(&all, &found).map(String::from).as_deref(), expected, "{on_leases:?}");
        }
    }
}
