//! The command lines that run a job's shell scripts in its containers. The tenant's command is passed as arguments, so
//! no shell ever parses it.

/// Prepares the folders as `runner.sh` does, and becomes the tenant's command.
const INTERACTIVE: &str = r#"mkdir -p /job/work ${IONO_OUT:+"$IONO_OUT"} && cd /job/work && exec "$@""#;
/// The name by which a shell's error messages call the scripts that run the tenant's command.
const SCRIPT_NAME: &str = "job";

/// The main process of a container. The tenant's command has to follow.
pub(crate) fn runner() -> Vec<String> {
    let mut words = shell_command(&without_comments(include_str!("runner.sh")));
    words.push(SCRIPT_NAME.to_owned());
    words
}

/// The shell session through which the client starts and follows tasks.
pub(crate) fn follower() -> Vec<String> {
    shell_command(&without_comments(include_str!("follower.sh")))
}

/// The shell session of an interactive job.
pub(crate) fn interactive(command: &[String]) -> Vec<String> {
    let mut words = shell_command(INTERACTIVE);
    words.push(SCRIPT_NAME.to_owned());
    words.extend_from_slice(command);
    words
}

/// The command line that runs a script. A further word is its `$0`, and those after that are its arguments.
pub(crate) fn shell_command(script: &str) -> Vec<String> {
    vec!["/bin/sh".to_owned(), "-c".to_owned(), script.to_owned()]
}

/// Removes comment lines, empty lines and indentation. The runner shares the size limit of a manifest with the tenant's
/// command and variables, and the follower is sent in a URL.
fn without_comments(script: &str) -> String {
    let mut code = String::new();
    for line in script.lines().map(str::trim) {
        if !line.is_empty() && !line.starts_with('#') {
            code.push_str(line);
            code.push('\n');
        }
    }
    code
}

#[cfg(test)]
mod tests;
