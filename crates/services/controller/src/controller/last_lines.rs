//! The last lines of a replica that does not serve. They mostly say why, and its log ends with its lease.

use std::time::Duration;

use futures::{StreamExt as _, TryStreamExt as _};
use iono_lease_api::{Client as ApiClient, LogLine, LogQuery};
use iono_primitives::LeaseId;

use super::schedule::Job;
use super::{Controller, Outcome};

const SHOWN_LINES: usize = 5;
const MAX_LINE_CHARS: usize = 160;
/// A provider may send more than it was asked for.
const MAX_READ_LINES: usize = 200;
const READ_TIMEOUT: Duration = Duration::from_secs(5);
/// The pause between two reads for a replica whose provider names a lasting problem, which soon gets it closed.
const FAILING_PAUSE: Duration = Duration::from_secs(3);
/// The same for one that may only be starting. Its provider records each read for the owner.
const SILENT_PAUSE: Duration = Duration::from_secs(20);

impl Controller {
    pub(super) fn read_last_lines(&mut self) {
        for (id, replica) in self.replicas.iter() {
            let Some(report) = replica.report_of_failure() else { continue };
            let pause = if replica.has_lasting_problem() { FAILING_PAUSE } else { SILENT_PAUSE };
            if self.jobs.is_due(Job::ReadLog(id), pause)
                && let Some(api) = replica.lease_api()
            {
                // If the provider sees no problem, the container that fails its probes is at fault.
                let probed = &self.description.workload.target.service;
                let query = LogQuery {
                    service: Some(report.failing_service.as_ref().unwrap_or(probed).clone()),
                    follow: false,
                    tail: Some(SHOWN_LINES as u32),
                    since: replica.updated_at,
                };
                self.jobs.start(Job::ReadLog(id), async move {
                    Outcome::LastLines(id, read(api, id, query).await)
                });
            }
        }
    }

    pub(super) fn take_last_lines(&mut self, id: u64, lines: Option<String>) {
        let Some(lines) = lines else { return };
        let wanted = self.releases.wanted().workload.version;
        if self.replicas.get(id).is_some_and(|replica| replica.version() == Some(wanted)) {
            self.causes.last_lines = Some(lines.clone());
        }
        self.replicas.note_last_lines(id, lines);
    }
}

/// A reason, followed by the last lines if there are any.
pub(super) fn with_last_lines(reason: String, lines: Option<&str>) -> String {
    match lines {
        Some(lines) => format!("{}; its last lines: {lines}", reason.trim_end_matches('.')),
        None => reason,
    }
}

/// This is `None` without an answer or a line.
async fn read(api: ApiClient, id: u64, query: LogQuery) -> Option<String> {
    let reading = async { api.logs(LeaseId(id), &query).await?.take(MAX_READ_LINES).try_collect().await };
    quote(tokio::time::timeout(READ_TIMEOUT, reading).await.ok()?.ok()?)
}

/// The newest lines in one short line that cannot control a terminal.
fn quote(mut lines: Vec<LogLine>) -> Option<String> {
    lines.retain(|line| !line.text.trim().is_empty());
    lines.sort_by_key(|line| line.at_ms);
    let quote_one = |line: &LogLine| {
        let start: String = line.text.trim().chars().take(MAX_LINE_CHARS).collect();
        format!("\"{}\"", start.replace(char::is_control, " "))
    };
    let newest: Vec<String> =
        lines[lines.len().saturating_sub(SHOWN_LINES)..].iter().map(quote_one).collect();
    (!newest.is_empty()).then(|| newest.join(", "))
}

#[cfg(test)]
mod tests {
    use iono_lease_api::OutputKind;

    use super::*;

    fn line(at_ms: u64, text: &str) -> LogLine {
        LogLine { at_ms, service: "web".into(), replica: 0, output: OutputKind::Stderr, text: text.into() }
    }

    #[test]
    fn the_newest_lines_are_quoted_briefly_and_harmlessly() {
        let mut lines = vec![line(9, "no\u{1b}[2J\ndatabase"), line(8, " ")];
        lines.extend((1..=6).map(|number| line(number, &number.to_string())));
        assert_eq!(quote(lines).unwrap(), r#""3", "4", "5", "6", "no [2J database""#);
        assert_eq!(quote(vec![line(1, &"ü".repeat(999))]).unwrap().chars().count(), MAX_LINE_CHARS + 2);
        assert_eq!(quote(Vec::new()), None);
    }
}
