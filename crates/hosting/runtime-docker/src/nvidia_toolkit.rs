//! Whether NVIDIA's container toolkit is safe for the images of strangers. It runs as root on their files.

use std::time::Duration;

use iono_runtime::isolation::{check_nvidia_toolkit, first_safe_nvidia_toolkit};
use tokio::process::Command;

/// The programs of NVIDIA's container toolkit that tell its version. These come in separate packages with the same
/// version, and a machine may have only one.
const PROGRAMS: [&str; 2] = ["nvidia-ctk", "nvidia-container-cli"];
const TIMEOUT: Duration = Duration::from_secs(4);

/// Describes the toolkit of this machine; an error if it must not be used.
pub(crate) async fn check() -> Result<String, String> {
    let mut outputs = Vec::new();
    for program in PROGRAMS {
        let mut command = Command::new(program);
        command.arg("--version").kill_on_drop(true);
        match tokio::time::timeout(TIMEOUT, command.output()).await {
            Ok(Ok(output)) => outputs.push(String::from_utf8_lossy(&output.stdout).into_owned()),
            Ok(Err(error)) if error.kind() == std::io::ErrorKind::NotFound => {}
            _ => {
                return Err(format!(
                    "`{program} --version` does not answer; install nvidia-container-toolkit again"
                ));
            }
        }
    }
    judge(&outputs)
}

/// Checks the toolkit's version in what the installed programs print for `--version`: the first line ends with it.
fn judge(outputs: &[String]) -> Result<String, String> {
    let needed = first_safe_nvidia_toolkit();
    let mut found = format!("the toolkit is not in PATH, so make sure that it is {needed} or later");
    for output in outputs {
        let version = output.lines().next().and_then(|line| line.split_whitespace().last());
        let version = version.unwrap_or("of an unknown version");
        check_nvidia_toolkit(version)?;
        found = format!("toolkit {version}");
    }
    Ok(found)
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    #[rstest]
    #[case(&["NVIDIA Container Toolkit CLI version 1.19.1\ncommit: 0a"], true)]
    #[case(&["NVIDIA Container Toolkit CLI version 1.20.0-rc.1"], true)]
    #[case(&["cli-version: 2.0.0\nlib-version: 2.0.0"], true)]
    #[case(&[], true)]
    #[case(&["NVIDIA Container Toolkit CLI version 1.19.0"], false)]
    #[case(&["NVIDIA Container Toolkit CLI version 1.19.1", "cli-version: 1.17.8"], false)]
    #[case(&["cli-version: 1.19.1~rc.2"], false)]
    #[case(&["version: 1.3.3"], false)]
    #[case(&[""], false)]
    fn toolkits_with_known_escapes_are_refused(#[case] outputs: &[&str], #[case] is_accepted: bool) {
        let outputs: Vec<String> = outputs.iter().map(|output| (*output).to_owned()).collect();
        assert_eq!(judge(&outputs).is_ok(), is_accepted, "{:?}", judge(&outputs));
    }
}
