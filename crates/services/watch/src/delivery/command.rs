//! Runs the user's command for a message.

use std::process::Stdio;
use std::time::Duration;

use iono_client::time::format_span;
use iono_client::{Error, ErrorContext as _, ErrorKind, Result};
use iono_controller::span_export::OTLP_VARIABLE;
use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use serde_json::Value;
use tokio::io::AsyncWriteExt as _;
use tokio::process::{Child, Command};

use super::webhook::WEBHOOK_VARIABLE;
use crate::message::Message;

/// The fields of a message that a command also gets as variables of their own.
const VARIABLES: [(&str, &str); 4] = [
    ("IONO_WATCH_FINDING", "finding"),
    ("IONO_WATCH_KIND", "kind"),
    ("IONO_WATCH_CHANGE", "change"),
    ("IONO_WATCH_SEVERITY", "severity"),
];

/// A line for `/bin/sh`. It gets a message on stdin and in variables, so no text of a provider becomes a part of it.
#[derive(Debug, Clone)]
pub struct ShellCommand {
    /// The command line, as the user has written it.
    pub line: String,
    /// After this time the command is killed, with all that it has started.
    pub time_limit: Duration,
}

impl ShellCommand {
    pub(super) async fn run(&self, message: &Message) -> Result<()> {
        let mut child = self.start(message)?;
        let stdin = child.stdin.take();
        let finished = async {
            if let Some(mut stdin) = stdin {
                // A command that uses only the variables may end without reading.
                let _ = stdin.write_all(format!("{message}\n").as_bytes()).await;
            }
            child.wait().await
        };
        let Ok(status) = tokio::time::timeout(self.time_limit, finished).await else {
            kill_group(&mut child).await;
            let limit = format_span(self.time_limit.as_secs());
            return Err(Error::new(ErrorKind::Failed, format!("the command did not end within {limit}"))
                .hint("--exec-timeout gives it more time"));
        };
        let status = status.or_fail(ErrorKind::Failed, "cannot wait for the command")?;
        if status.success() {
            return Ok(());
        }
        Err(Error::new(ErrorKind::Failed, format!("the command failed ({status})"))
            .hint("it has to exit with 0 when it has passed the message on"))
    }

    fn start(&self, message: &Message) -> Result<Child> {
        let document = serde_json::to_value(message).or_fail(ErrorKind::Failed, "cannot write JSON")?;
        let mut command = Command::new("/bin/sh");
        command.arg("-c").arg(&self.line);
        command.env("IONO_WATCH_TEXT", message.to_string());
        command.env("IONO_WATCH_JSON", document.to_string());
        for (variable, field) in VARIABLES {
            command.env(variable, document.get(field).and_then(Value::as_str).unwrap_or_default());
        }
        command.env_remove(WEBHOOK_VARIABLE);
        command.env_remove(OTLP_VARIABLE);
        // Stdout has only messages, so that a program can read it.
        command.stdin(Stdio::piped()).stdout(std::io::stderr());
        command.process_group(0).kill_on_drop(true);
        command.spawn().or_fail(ErrorKind::Failed, "cannot start the command")
    }
}

async fn kill_group(child: &mut Child) {
    // The child has an id until it is waited for, so that id cannot be another process's yet.
    if let Some(leader) = child.id().and_then(|id| i32::try_from(id).ok()) {
        let _ = killpg(Pid::from_raw(leader), Signal::SIGKILL);
    }
    let _ = child.wait().await;
}

#[cfg(test)]
mod tests {
    use iono_client::Address;

    use super::*;

    fn command(line: String) -> ShellCommand {
        ShellCommand { line, time_limit: Duration::from_secs(120) }
    }

    #[tokio::test]
    async fn the_text_arrives_as_it_is_and_is_not_run() {
        let folder = tempfile::tempdir().unwrap();
        let text = "'; \"$(touch made)\" `touch made`".to_owned();
        let message = Message { text, ..Message::test(Address::ZERO, iono_time::Timestamp::EPOCH) };
        let line = format!(
            r#"cd '{}' && cat > stdin && printf '%s %s' "$IONO_WATCH_SEVERITY" "$IONO_WATCH_TEXT" > variables"#,
            folder.path().display()
        );
        command(line).run(&message).await.unwrap();
        let read = |name| std::fs::read_to_string(folder.path().join(name)).unwrap();
        assert_eq!(read("stdin"), format!("{message}\n"));
        assert_eq!(read("variables"), format!("info {message}"));
        assert!(!folder.path().join("made").exists());
    }

    #[tokio::test]
    async fn a_command_that_fails_or_hangs_has_not_delivered() {
        let message = Message::test(Address::ZERO, iono_time::Timestamp::EPOCH);
        let failure = command("exit 3".to_owned()).run(&message).await.unwrap_err();
        assert_eq!(failure.message, "the command failed (exit status: 3)");
        let hanging = ShellCommand { line: "sleep 600 | cat".to_owned(), time_limit: Duration::from_secs(1) };
        assert_eq!(hanging.run(&message).await.unwrap_err().message, "the command did not end within 1s");
    }
}
