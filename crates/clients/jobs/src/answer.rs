//! The answers of `follower.sh`. They come from a stranger's machine.

/// As in `follower.sh`.
const MAX_LOG_BYTES: usize = 262_144;
pub(crate) const MAX_LINE_BYTES: usize = 100;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RunState {
    Waiting,
    /// It cannot start.
    DiskFull,
    Running,
    /// All of its log has been sent.
    Exited {
        code: u8,
        has_outputs: bool,
    },
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Answer {
    pub(crate) state: RunState,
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

/// `None` while the answer is not complete.
pub(crate) fn parse(bytes: &[u8]) -> Result<Option<Answer>, Invalid> {
    let Some(end) = bytes.iter().take(MAX_LINE_BYTES).position(|byte| *byte == b'\n') else {
        return if bytes.len() < MAX_LINE_BYTES { Ok(None) } else { Err(Invalid::Unreadable) };
    };
    let (line, logs) = (String::from_utf8_lossy(&bytes[..end]), &bytes[end + 1..]);
    let (state, stdout, stderr, has_outputs) = match line.split(' ').collect::<Vec<_>>()[..] {
        ["lacks", program] => return Err(Invalid::Lacks(program.to_owned())),
        [state, stdout, stderr, has_outputs] => (state, stdout, stderr, has_outputs == "1"),
        _ => return Err(Invalid::Unreadable),
    };
    let state = match state {
        "waiting" => RunState::Waiting,
        "full" => RunState::DiskFull,
        "running" => RunState::Running,
        code => RunState::Exited { code: code.parse().or(Err(Invalid::Unreadable))?, has_outputs },
    };
    let size =
        |text: &str| text.parse().ok().filter(|size| *size <= MAX_LOG_BYTES).ok_or(Invalid::Unreadable);
    let (stdout, stderr): (usize, usize) = (size(stdout)?, size(stderr)?);
    if logs.len() > stdout + stderr {
        return Err(Invalid::Unreadable);
    }
    let whole = (logs.len() == stdout + stderr).then(|| logs.split_at(stdout));
    Ok(whole.map(|(stdout, stderr)| Answer { state, stdout: stdout.to_vec(), stderr: stderr.to_vec() }))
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

    proptest! {
        #[test]
        fn an_answer_is_whole_only_at_its_last_byte(code: u8, stdout: Vec<u8>, stderr: Vec<u8>) {
            let bytes = [format!("{code} {} {} 1\n", stdout.len(), stderr.len()).as_bytes(), &stdout, &stderr].concat();
            prop_assert!((0..bytes.len()).all(|cut| parse(&bytes[..cut]) == Ok(None)));
            let state = RunState::Exited { code, has_outputs: true };
            prop_assert_eq!(parse(&bytes), Ok(Some(Answer { state, stdout, stderr })));
        }
    }
}
