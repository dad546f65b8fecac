//! Parses the answers of `follower.sh`, the script in a job's container that reports on a run (one attempt at a task).
//! They come from a stranger's machine, so all sizes are limited.
//!
//! An answer is the line `STATE STDOUT_BYTES STDERR_BYTES HAS_OUTPUTS`, followed by that many bytes of each log.
//! `STATE` is a word or an exit code, and an exit code may be followed by causes, as in `137:memory`.

/// The most bytes of each log in one answer, as in `follower.sh`.
const MAX_LOG_BYTES: usize = 262_144;
/// The most bytes of an answer's first line, with its end.
const MAX_LINE_BYTES: usize = 100;

/// How far a run is on one node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RunState {
    /// The run has not started yet.
    Waiting,
    /// The run starts once the client has sent its checkpoint.
    LacksCheckpoint,
    /// The run cannot start.
    DiskFull,
    /// The run may not start, since another computer has taken the lease over.
    TakenOver,
    /// The run goes on, or more of its logs is left than this answer has.
    Running,
    /// The run has ended, and this answer completes its logs.
    Exited { code: u8, has_outputs: bool },
}

/// Why a run has ended, where its exit code does not tell. Of several causes, the last variant counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Cause {
    /// The run's container was restarted. Any other cause tells why.
    Restart,
    /// A client has signalled the run, and it has ended in time.
    Stopped,
    /// A client has stopped the run, and could not wait for it.
    Killed,
    Setup,
    /// The volume with the working directory is full.
    Disk,
    /// The provider has killed the container for what it wrote outside of the volume.
    ContainerDisk,
    Memory,
}

impl Cause {
    /// Reads the end of the name of a file `cause-WHY`. A later release may have further words.
    pub(crate) fn parse(why: &str) -> Option<Self> {
        match why {
            "restart" => Some(Self::Restart),
            "stopped" => Some(Self::Stopped),
            "killed" => Some(Self::Killed),
            "setup" => Some(Self::Setup),
            "disk" => Some(Self::Disk),
            "memory" => Some(Self::Memory),
            _ => None,
        }
    }
}

/// The state of a run, and the bytes of its logs from the offsets in the request on.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct FollowerResponse {
    pub(crate) state: RunState,
    pub(crate) cause: Option<Cause>,
    pub(crate) stdout: Vec<u8>,
    pub(crate) stderr: Vec<u8>,
}

/// Why bytes are no answer.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Invalid {
    Unreadable,
    /// The image lacks this program.
    Lacks(String),
}

/// Reads the bytes that have come since a request. `None` while the answer is not complete.
pub(crate) fn parse(bytes: &[u8]) -> Result<Option<FollowerResponse>, Invalid> {
    let Some(line_end) = bytes.iter().take(MAX_LINE_BYTES).position(|byte| *byte == b'\n') else {
        return if bytes.len() < MAX_LINE_BYTES { Ok(None) } else { Err(Invalid::Unreadable) };
    };
    let header = Header::parse(&String::from_utf8_lossy(&bytes[..line_end]))?;
    let logs = &bytes[line_end + 1..];
    let announced_bytes = header.stdout_bytes + header.stderr_bytes;
    if logs.len() < announced_bytes {
        return Ok(None);
    }
    if logs.len() > announced_bytes {
        return Err(Invalid::Unreadable);
    }
    let (stdout, stderr) = logs.split_at(header.stdout_bytes);
    Ok(Some(FollowerResponse {
        state: header.state,
        cause: header.cause,
        stdout: stdout.to_vec(),
        stderr: stderr.to_vec(),
    }))
}

/// The first line of an answer.
struct Header {
    state: RunState,
    cause: Option<Cause>,
    stdout_bytes: usize,
    stderr_bytes: usize,
}

impl Header {
    fn parse(line: &str) -> Result<Self, Invalid> {
        let words: Vec<&str> = line.split(' ').collect();
        match words[..] {
            ["lacks", program] => Err(Invalid::Lacks(program.to_owned())),
            [state, stdout_bytes, stderr_bytes, has_outputs] => {
                let (state, causes) = state.split_once(':').unwrap_or((state, ""));
                Ok(Self {
                    state: parse_state(state, has_outputs == "1")?,
                    cause: causes.split(':').filter_map(Cause::parse).max(),
                    stdout_bytes: parse_log_bytes(stdout_bytes)?,
                    stderr_bytes: parse_log_bytes(stderr_bytes)?,
                })
            }
            _ => Err(Invalid::Unreadable),
        }
    }
}

fn parse_state(word: &str, has_outputs: bool) -> Result<RunState, Invalid> {
    Ok(match word {
        "waiting" => RunState::Waiting,
        "restore" => RunState::LacksCheckpoint,
        "full" => RunState::DiskFull,
        "taken" => RunState::TakenOver,
        "running" => RunState::Running,
        code => RunState::Exited { code: code.parse().map_err(|_| Invalid::Unreadable)?, has_outputs },
    })
}

fn parse_log_bytes(word: &str) -> Result<usize, Invalid> {
    match word.parse() {
        Ok(bytes) if bytes <= MAX_LOG_BYTES => Ok(bytes),
        _ => Err(Invalid::Unreadable),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn wrong_answers_are_refused_at_once() {
        for answer in
            ["256 0 0 0\n", "running 262145 0 0\n", "0 -1 0 0\n", "0 1 0 0\nab", "\n", &"x".repeat(100)]
        {
            assert_eq!(parse(answer.as_bytes()), Err(Invalid::Unreadable), "{answer}");
        }
        assert_eq!(parse(b"lacks mkfifo\n"), Err(Invalid::Lacks("mkfifo".into())));
    }

    #[test]
    fn the_gravest_known_cause_counts() {
        let answer = parse(b"137:killed:later:memory:stopped 0 0 0\n").unwrap().unwrap();
        assert_eq!(answer.state, RunState::Exited { code: 137, has_outputs: false });
        assert_eq!(answer.cause, Some(Cause::Memory));
    }

    proptest! {
        #[test]
        fn an_answer_is_whole_only_at_its_last_byte(code: u8, stdout: Vec<u8>, stderr: Vec<u8>) {
            let bytes = [format!("{code} {} {} 1\n", stdout.len(), stderr.len()).as_bytes(), &stdout, &stderr].concat();
            prop_assert!((0..bytes.len()).all(|cut| parse(&bytes[..cut]) == Ok(None)));
            let state = RunState::Exited { code, has_outputs: true };
            prop_assert_eq!(parse(&bytes), Ok(Some(FollowerResponse { state, cause: None, stdout, stderr })));
        }
    }
}
