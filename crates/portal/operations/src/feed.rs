//! The events of a job that runs here, for any number of readers. Each of them starts at the oldest event that is kept.

use std::collections::{BTreeMap, VecDeque};

use futures::StreamExt as _;
use futures::stream::{self, BoxStream};
use iono_client::Level;
use iono_jobs::{Observer, Stream, TaskResult};
use schemars::JsonSchema;
use serde::Serialize;
use tokio::sync::watch;

use crate::field_names::with_field_names;
use crate::job_view::{JobView, Notices, result_with_field_names};

/// How many bytes of events a reader may fall behind before it misses some. The job never waits for a reader.
const MAX_KEPT_BYTES: usize = 16 << 20;
/// The bytes that an event counts towards that limit beside its text.
const EVENT_BYTES: usize = 128;
/// Largest number of warnings that are kept. An array can warn of each of its tasks, and the first warnings are those
/// about the job as a whole.
const MAX_WARNINGS: usize = 20;

/// Something that has happened in a job.
#[derive(Debug, Clone, Serialize, JsonSchema)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum JobEvent {
    /// A step of the job, in words for people.
    Message {
        /// The importance of the message, which decides how to show it.
        level: Level,
        /// The text of the message.
        text: String,
    },
    /// What the command of a job without an array has written. It need not be a whole line.
    Output {
        /// The node's number.
        rank: u32,
        /// Whether the text was written to standard error.
        is_stderr: bool,
        /// The text that was written. Bytes that are not UTF-8 are replaced.
        text: String,
    },
    /// A task has succeeded or has finally failed, and its outputs have arrived.
    TaskEnded {
        /// How the task has ended.
        result: TaskResult,
    },
    /// The reader was too slow or too late for some events.
    Skipped {
        /// The number of events that the reader has missed.
        events: u64,
    },
    /// The job runs here no more. This is the last event.
    Ended {
        /// The job as it is now.
        job: Box<JobView>,
    },
}

impl JobEvent {
    fn counted_bytes(&self) -> usize {
        match self {
            Self::Message { text, .. } | Self::Output { text, .. } => EVENT_BYTES + text.len(),
            Self::TaskEnded { .. } | Self::Skipped { .. } | Self::Ended { .. } => EVENT_BYTES,
        }
    }
}

/// The events of one run of a job, for any number of readers. Clones share their events.
#[derive(Clone, Default)]
pub(crate) struct Feed(watch::Sender<Events>);

#[derive(Default)]
struct Events {
    notices: Notices,
    kept: VecDeque<JobEvent>,
    kept_bytes: usize,
    /// The number of events before the first that is kept.
    dropped: u64,
    /// For each node and stream, the first bytes of a character whose rest has not arrived.
    partial_characters: BTreeMap<(u32, Stream), Vec<u8>>,
}

impl Events {
    fn push(&mut self, event: JobEvent) {
        self.kept_bytes += event.counted_bytes();
        self.kept.push_back(event);
        while self.kept_bytes > MAX_KEPT_BYTES
            && let Some(oldest) = self.kept.pop_front()
        {
            self.kept_bytes -= oldest.counted_bytes();
            self.dropped += 1;
        }
    }

    /// The event for a reader that has read `position` of them, and its next position.
    fn at(&self, position: u64) -> Option<(JobEvent, u64)> {
        let Some(index) = position.checked_sub(self.dropped) else {
            return Some((JobEvent::Skipped { events: self.dropped - position }, self.dropped));
        };
        let event = self.kept.get(usize::try_from(index).ok()?)?;
        Some((event.clone(), position + 1))
    }
}

impl Feed {
    pub(crate) fn push(&self, event: JobEvent) {
        self.0.send_modify(|events| events.push(event));
    }

    pub(crate) fn say(&self, level: Level, text: &str) {
        let text = with_field_names(text);
        self.0.send_modify(|events| {
            let warnings = &mut events.notices.warnings;
            if level == Level::Warning && warnings.len() < MAX_WARNINGS && !warnings.contains(&text) {
                warnings.push(text.clone());
            }
            events.push(JobEvent::Message { level, text });
        });
    }

    pub(crate) fn notices(&self) -> Notices {
        self.0.borrow().notices.clone()
    }

    /// Whether the run in this process has ended while the job goes on in its leases, as after `detach`.
    pub(crate) fn has_left_job(&self) -> bool {
        let events = self.0.borrow();
        matches!(events.kept.back(), Some(JobEvent::Ended { job }) if job.status.is_active())
    }

    /// All events up to and including [`JobEvent::Ended`].
    pub(crate) fn read(&self) -> BoxStream<'static, JobEvent> {
        let reader = Some((self.0.subscribe(), 0));
        let events = stream::unfold(reader, |reader| async move {
            let (mut receiver, position) = reader?;
            let (event, next_position) = loop {
                if let Some(found) = receiver.borrow_and_update().at(position) {
                    break found;
                }
                receiver.changed().await.ok()?;
            };
            let is_last = matches!(event, JobEvent::Ended { .. });
            Some((event, (!is_last).then_some((receiver, next_position))))
        });
        events.boxed()
    }
}

impl Observer for Feed {
    fn event(&self, event: iono_jobs::JobEvent) {
        use iono_jobs::JobEvent::{CanBeLeft, TaskFailed};
        // A job can be left once it goes on without this process. A failed task takes that back, since only this
        // process can start the next attempt.
        if matches!(event, CanBeLeft | TaskFailed { .. }) {
            self.0.send_modify(|events| events.notices.can_be_left = matches!(event, CanBeLeft));
        }
        self.say(event.level(), &event.to_string());
    }

    fn output(&self, rank: u32, stream: Stream, bytes: &[u8]) {
        self.0.send_modify(|events| {
            let pending = events.partial_characters.entry((rank, stream)).or_default();
            pending.extend_from_slice(bytes);
            let text = take_whole_characters(pending);
            events.push(JobEvent::Output { rank, is_stderr: stream == Stream::Stderr, text });
        });
    }

    fn task_ended(&self, result: &TaskResult) {
        self.push(JobEvent::TaskEnded { result: result_with_field_names(result.clone()) });
    }
}

/// Decodes the bytes, and leaves only those of a last character that is not complete yet.
fn take_whole_characters(bytes: &mut Vec<u8>) -> String {
    let invalid_end = bytes.utf8_chunks().last().map_or(&[][..], |chunk| chunk.invalid());
    let may_continue = std::str::from_utf8(invalid_end).is_err_and(|error| error.error_len().is_none());
    let partial_bytes = if may_continue { invalid_end.len() } else { 0 };
    let partial = bytes.split_off(bytes.len() - partial_bytes);
    String::from_utf8_lossy(&std::mem::replace(bytes, partial)).into_owned()
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    fn text_of(event: JobEvent) -> String {
        match event {
            JobEvent::Output { text, .. } => text,
            other => panic!("{other:?} is no output"),
        }
    }

    #[tokio::test]
    async fn a_character_may_arrive_in_pieces_between_those_of_another_stream() {
        let feed = Feed::default();
        let reader = feed.read();
        for byte in "ü€😀".bytes().chain([0xff, b'!']) {
            feed.output(0, Stream::Stdout, &[byte]);
            feed.output(0, Stream::Stderr, b"");
        }
        drop(feed);
        assert_eq!(reader.map(text_of).collect::<String>().await, "ü€😀\u{fffd}!");
    }

    #[test]
    fn a_client_that_reads_no_events_still_gets_each_warning_once() {
        let feed = Feed::default();
        for level in [Level::Note, Level::Warning, Level::Warning] {
            feed.say(level, "raise --disk");
        }
        assert_eq!(feed.notices().warnings, ["raise `disk`"]);
    }

    #[tokio::test]
    async fn a_late_reader_is_told_what_it_has_missed() {
        let feed = Feed::default();
        let third_of_the_room = vec![b'x'; MAX_KEPT_BYTES / 3];
        for _ in 0..5 {
            feed.output(0, Stream::Stdout, &third_of_the_room);
        }
        let mut reader = feed.read();
        drop(feed);
        assert_matches!(reader.next().await, Some(JobEvent::Skipped { events: 3 }));
        assert_eq!(reader.count().await, 2);
    }
}
