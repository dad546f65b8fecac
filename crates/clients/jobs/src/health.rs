//! The findings of a job that no process follows, which `iono jobs show`, `iono watch` and the portal all show.

use std::time::Duration;

use iono_client::time::format_timestamp;
use iono_health::{About, Finding, Kind};
use iono_time::Timestamp;

use crate::status::{JobStatus, UnfetchedEnd};

/// Outputs that are deleted within this time are a critical finding.
const CRITICAL_TIME: Duration = Duration::from_hours(6);

impl JobStatus {
    /// What needs its owner, as of its last [`refresh`](Self::refresh). `now` is in Unix seconds.
    pub fn findings(&self, now: u64) -> Vec<Finding> {
        let now = Timestamp::from_secs(now);
        let id = &self.summary.job;
        let name = self.name.as_ref().unwrap_or(id);
        let is_billed_idle = self.has_not_started() && self.paid_until.is_some();
        let of_start = is_billed_idle.then(|| not_started(id, name));
        of_start.into_iter().chain(self.ended.and_then(|end| unfetched(id, name, end, now))).collect()
    }
}

fn about(id: &str, name: &str) -> About {
    About::new(format!("job:{id}"), format!("job {name}"))
}

fn not_started(id: &str, name: &str) -> Finding {
    let text = "its lease is billed, and its command has not started";
    let remedy = format!("`iono jobs resume {name}` starts it on the computer that has created it");
    about(id, name).finding(Kind::Job, "not_started", text, remedy).once_it_has_lasted()
}

fn unfetched(id: &str, name: &str, end: UnfetchedEnd, now: Timestamp) -> Option<Finding> {
    let fetch_by = end.fetch_by.filter(|_| !end.are_outputs_gone)?;
    let code = end.exit_code.map(|code| format!(" with code {code}")).unwrap_or_default();
    let date = format_timestamp(fetch_by.saturating_mul(1_000));
    let text = format!("it has ended{code}, and its outputs may be deleted from {date} on");
    let remedy = format!("`iono jobs fetch {name}` gets them");
    let finding = about(id, name).finding(Kind::Job, "outputs", text, remedy);
    let is_critical = Timestamp::from_secs(fetch_by) < now + CRITICAL_TIME;
    Some(finding.with_deadline(fetch_by, now.as_secs()).critical_if(is_critical))
}

#[cfg(test)]
mod tests {
    use iono_health::Severity;
    use iono_time::{DAY, HOUR};

    use super::*;

    #[test]
    fn outputs_are_a_finding_until_they_are_gone() {
        for (fetch_by, are_outputs_gone, expected) in [
            (Some(DAY), false, Some(Severity::Warning)),
            (Some(HOUR), false, Some(Severity::Critical)),
            (Some(HOUR), true, None),
            (None, false, None),
        ] {
            let end = UnfetchedEnd { exit_code: Some(0), fetch_by, are_outputs_gone };
            let severity =
                unfetched("0a1b2c3d", "train", end, Timestamp::EPOCH).map(|finding| finding.severity);
            assert_eq!(severity, expected, "{end:?}");
        }
    }
}
