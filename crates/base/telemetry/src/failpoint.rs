//! Fail-points: named places in the code at which a test can kill the process by SIGKILL.
//!
//! `IONO_FAILPOINT=name` kills it when that place is reached for the first time, `IONO_FAILPOINT=name:3` for the
//! third. Fail-points are in every build, so that tests run the released binary; without the variable each costs
//! one atomic load. Each crate lists its names in a `FAIL_POINTS` constant, and a daemon refuses a name that none
//! of its crates has.
//!
//! `IONO_FAILPOINT=panic:name` lets the task with that name panic when it starts.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

/// The environment variable that arms a fail-point.
const VARIABLE: &str = "IONO_FAILPOINT";
/// Precedes, in [`VARIABLE`], the name of a task that is to panic.
const PANIC_PREFIX: &str = "panic:";

struct Armed {
    name: String,
    /// Times that the place must still be reached until the process is killed.
    remaining: AtomicU64,
}

fn armed() -> Option<&'static Armed> {
    static ARMED: OnceLock<Option<Armed>> = OnceLock::new();
    ARMED.get_or_init(|| parse(&std::env::var(VARIABLE).ok()?)).as_ref()
}

fn parse(text: &str) -> Option<Armed> {
    let (name, nth) = match text.split_once(':') {
        Some((name, nth)) => (name, nth.parse().ok()?),
        None => (text, 1),
    };
    (!name.is_empty() && nth > 0).then(|| Armed { name: name.to_owned(), remaining: AtomicU64::new(nth) })
}

/// Kills the process by SIGKILL if this place is armed.
pub fn fail_point(name: &'static str) {
    let Some(armed) = armed() else { return };
    if armed.name != name || armed.remaining.fetch_sub(1, Ordering::SeqCst) != 1 {
        return;
    }
    // A process can always signal itself; the loop waits until the signal arrives.
    let _ = kill(Pid::this(), Signal::SIGKILL);
    loop {
        std::thread::park();
    }
}

/// Panics if the variable names this task.
pub(crate) fn panic_if_armed(task: &str) {
    let is_armed = std::env::var(VARIABLE).is_ok_and(|text| text.strip_prefix(PANIC_PREFIX) == Some(task));
    assert!(!is_armed, "{VARIABLE} asks for a panic");
}

/// The variable names a fail-point that the daemon does not have.
#[derive(Debug, thiserror::Error)]
#[error("{VARIABLE}={0} names no fail-point of this daemon; --list-failpoints shows them")]
pub struct UnknownFailPoint(String);

/// Refuses a name that is in none of `known`, so that no test passes only because it misspelt the name.
///
/// # Errors
/// [`UnknownFailPoint`].
pub fn check_fail_points(known: &[&[&str]]) -> Result<(), UnknownFailPoint> {
    let Ok(text) = std::env::var(VARIABLE) else { return Ok(()) };
    match parse(&text) {
        Some(armed) if known.iter().any(|names| names.contains(&armed.name.as_str())) => Ok(()),
        None if text.starts_with(PANIC_PREFIX) => Ok(()),
        _ => Err(UnknownFailPoint(text)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_and_counts() {
        let armed = parse("chain.after_send:3").map(|a| (a.name, a.remaining.into_inner()));
        assert_eq!(armed, Some(("chain.after_send".to_owned(), 3)));
        assert_eq!(parse("x").map(|a| a.remaining.into_inner()), Some(1));
        for bad in ["", ":1", "x:0", "x:y"] {
            assert!(parse(bad).is_none(), "{bad}");
        }
    }
}
