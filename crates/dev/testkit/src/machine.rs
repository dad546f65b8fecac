//! This machine's processors, by the system's tools.

use std::process::Command;

use anyhow::{Result, ensure};

/// Hardware threads that the first process may use, also if the tests are confined to fewer.
///
/// # Errors
/// When `taskset` or `nproc` fails.
pub fn threads() -> Result<u64> {
    let script = r#"taskset "$(taskset --pid 1 | sed 's/.*: //')" nproc"#;
    let mut shell = Command::new("sh");
    // These variables change the result of `nproc`.
    shell.args(["-c", script]).env_remove("OMP_NUM_THREADS").env_remove("OMP_THREAD_LIMIT");
    let output = shell.output()?;
    ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    Ok(String::from_utf8(output.stdout)?.trim().parse()?)
}

/// Lets the calling thread, and the threads that it starts, run before other work. A proof of hardware counts the work of
/// real seconds, so its result would otherwise depend on what else runs.
///
/// # Errors
/// When the tests do not run as root.
pub fn prefer_this_thread() -> Result<()> {
    let thread = nix::unistd::gettid().to_string();
    let output = Command::new("renice").args(["--priority", "-20", "--pid", &thread]).output()?;
    ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    Ok(())
}
