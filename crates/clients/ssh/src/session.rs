//! A session channel: a shell, a command or SFTP in the replica.

use futures::TryStreamExt as _;
use iono_client::lease::{Replica, ShellInput, ShellOutput, ShellSession, TtySize};
use iono_client::{Error, ErrorKind, Result};
use russh::server::Msg;
use russh::{Channel, ChannelMsg, ChannelReadHalf, ChannelWriteHalf};

pub(crate) const SFTP: &str = "sftp";
const STDERR: u32 = 1;
/// The exit status of OpenSSH's own failures.
const FAILED: u32 = 255;

/// Starts a shell in the container. `$1` is the terminal's type, and the other arguments go to the shell. It is no
/// login shell, since that would replace the image's `PATH`.
const SHELL_SCRIPT: &str = r#"
[ -z "$1" ] || export TERM="$1"
shift
cd 2> /dev/null
SHELL=$(command -v bash || echo /bin/sh)
export SHELL
exec "$SHELL" "$@"
"#;
const SFTP_SCRIPT: &str = r#"
cd 2> /dev/null
for program in /usr/lib/openssh /usr/libexec/openssh /usr/lib/ssh /usr/libexec /opt/conda/libexec; do
  [ ! -x "$program/sftp-server" ] || exec "$program/sftp-server"
done
command -v sftp-server > /dev/null && exec sftp-server
echo "the image has no sftp-server, which scp and sftp need: install openssh-sftp-server, or use iono cp" >&2
exit 127
"#;

/// Runs what the client asks for, and closes the channel.
pub(crate) async fn run(replica: &Replica, user: Option<&str>, channel: Channel<Msg>) {
    let (mut requests, replies) = channel.split();
    let ran = async {
        let Some((command, tty)) = read_command(&mut requests).await? else { return Ok(None) };
        relay(replica.shell(command, tty, user).await?, &mut requests, &replies).await
    };
    let status = match ran.await {
        Ok(status) => status,
        Err(Error { message, hint, .. }) => {
            let hint = hint.map(|hint| format!("hint: {hint}\r\n")).unwrap_or_default();
            drop(replies.extended_data_bytes(STDERR, format!("error: {message}\r\n{hint}")).await);
            Some(FAILED)
        }
    };
    // Errors of these last replies are ignored: they fail only if the client has gone.
    if let Some(status) = status {
        drop(replies.eof().await.and(replies.exit_status(status).await));
    }
    drop(replies.close().await);
}

/// Reads the client's requests until one asks for a shell, a command or SFTP. Returns the command line for the
/// container and the size of the terminal, if the client wants one; `None` if the client closes the channel first.
async fn read_command(requests: &mut ChannelReadHalf) -> Result<Option<(Vec<String>, Option<TtySize>)>> {
    let mut terminal = String::new();
    let mut tty = None;
    let script = |script: &str, arguments: &[&str]| {
        ["/bin/sh", "-c", script, "sh"].iter().chain(arguments).map(|word| (*word).to_owned()).collect()
    };
    loop {
        let command = match requests.wait().await {
            None | Some(ChannelMsg::Close) => return Ok(None),
            Some(ChannelMsg::RequestPty { term, col_width, row_height, .. }) => {
                (terminal, tty) = (term, Some(size(row_height, col_width)));
                continue;
            }
            Some(ChannelMsg::RequestShell { .. }) => script(SHELL_SCRIPT, &[&terminal]),
            Some(ChannelMsg::Exec { command, .. }) => {
                let line = str::from_utf8(&command)
                    .map_err(|_| Error::new(ErrorKind::Usage, "the command is not UTF-8"))?;
                script(SHELL_SCRIPT, &[&terminal, "-c", line])
            }
            Some(ChannelMsg::RequestSubsystem { name, .. }) if name == SFTP => script(SFTP_SCRIPT, &[]),
            Some(_) => continue,
        };
        return Ok(Some((command, tty)));
    }
}

/// The terminal's size. A client without a terminal of its own sends zeros, and gets the default size.
fn size(rows: u32, columns: u32) -> TtySize {
    match (u16::try_from(rows), u16::try_from(columns)) {
        (Ok(rows @ 1..), Ok(columns @ 1..)) => TtySize { rows, columns },
        _ => TtySize::default(),
    }
}

/// Copies input and output between the SSH channel and the shell in the container. Returns the exit status; `None` if
/// the client closes the channel first.
async fn relay(
    ShellSession { input, mut output }: ShellSession<Error>,
    requests: &mut ChannelReadHalf,
    replies: &ChannelWriteHalf<Msg>,
) -> Result<Option<u32>> {
    let up = async {
        loop {
            let message = match requests.wait().await {
                None | Some(ChannelMsg::Close) => return,
                Some(ChannelMsg::Data { data }) => ShellInput::Stdin(data),
                Some(ChannelMsg::Eof) => ShellInput::Eof,
                Some(ChannelMsg::WindowChange { col_width, row_height, .. }) => {
                    ShellInput::Resize(size(row_height, col_width))
                }
                Some(_) => continue,
            };
            // Sending fails once the command has ended. That is ignored, since its remaining output still has to be
            // relayed.
            drop(input.send(message).await);
        }
    };
    let down = async {
        while let Some(item) = output.try_next().await? {
            let sent = match item {
                ShellOutput::Stdout(bytes) => replies.data_bytes(bytes).await,
                ShellOutput::Stderr(bytes) => replies.extended_data_bytes(STDERR, bytes).await,
                ShellOutput::Exit(code) => return Ok(Some(u32::try_from(code).unwrap_or(FAILED))),
            };
            if sent.is_err() {
                return Ok(None);
            }
        }
        Err(Error::new(ErrorKind::Provider, "the shell ended without an exit code"))
    };
    tokio::select! {
        () = up => Ok(None),
        status = down => status,
    }
}
