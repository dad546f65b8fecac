//! What the system's tools say about this machine.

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
