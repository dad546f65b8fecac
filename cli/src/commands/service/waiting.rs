//! Shows a service's progress while a command waits for it.

use std::collections::BTreeSet;

use iono_client::Level;
use iono_controller::{Control, Description, Status, usual_timeout};

use crate::args::service::Waiting;
use crate::commands::interrupt::{INTERRUPTED_STATUS, wait_for_signal};
use crate::context::Context;
use crate::output::Output;

/// Waits until the service runs as described, and returns the command's exit status. A failure goes only to stderr,
/// since the command still has a result to show.
pub(super) async fn until_settled(
    context: &Context,
    control: &dyn Control,
    description: &Description,
    args: &Waiting,
) -> u8 {
    if args.no_wait {
        return 0;
    }
    let output = &context.output;
    let timeout = args.timeout.unwrap_or_else(|| usual_timeout(description));
    let mut progress = Progress::default();
    let settled = iono_controller::until_settled(control, description, timeout, |status| {
        progress.show(output, &status)
    });
    let exit_status = tokio::select! {
        settled = settled => match settled {
            Ok(()) => 0,
            Err(failure) => {
                output.report_failure(&failure);
                failure.kind as u8
            }
        },
        () = wait_for_signal() => {
            let name = &description.name;
            output.warn(&format!("interrupted: the controller goes on, and `iono service down {name}` ends the service"));
            INTERRUPTED_STATUS
        }
    };
    output.end_progress();
    exit_status
}

/// What has been shown, so that each thing is said once.
#[derive(Default)]
struct Progress {
    /// The replicas that serve; `None` before the first status, whose replicas are no news.
    serving: Option<BTreeSet<u64>>,
    trouble: Option<String>,
    snapshot_failure: Option<String>,
    /// The replicas whose problem was shown.
    troubled: BTreeSet<u64>,
}

impl Progress {
    fn show(&mut self, output: &Output, status: &Status) {
        let serving = || status.replicas.iter().filter(|replica| replica.is_serving());
        let shown = self.serving.get_or_insert_with(|| serving().map(|replica| replica.lease).collect());
        for replica in serving().filter(|replica| shown.insert(replica.lease)) {
            let provider = replica.provider.unwrap_or_default();
            output.show(Level::Done, &format!("lease {} serves at provider {provider}", replica.lease));
        }
        for replica in status.replicas.iter().filter(|replica| replica.is_problem_lasting) {
            if let Some(problem) = &replica.problem
                && self.troubled.insert(replica.lease)
            {
                output.warn(&format!("lease {}: {problem}", replica.lease));
            }
        }
        // Only trouble that the controller may mend is a warning. A state that needs the owner ends the wait, and is
        // printed as the command's error.
        let is_passing_trouble = status.state.needs_attention() && !status.state.needs_owner();
        if is_passing_trouble && self.trouble.as_ref() != Some(&status.message) {
            output.warn(&status.message);
            self.trouble = Some(status.message.clone());
        }
        // An update that replaces a container with a volume waits until a snapshot succeeds.
        let failure = status.snapshots.as_ref().and_then(|snapshots| snapshots.failure.as_ref());
        if let Some(failure) = failure.filter(|failure| self.snapshot_failure.as_ref() != Some(failure)) {
            output.warn(failure);
            self.snapshot_failure = Some(failure.clone());
        }
        let waiting = format!(
            "{}: {} of {} replicas serve",
            status.state,
            status.serving,
            status.wanted.unwrap_or_default()
        );
        output.show(Level::Waiting, &waiting);
    }
}
