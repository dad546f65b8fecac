//! Starts programs in a network namespace. One thread enters the namespace and starts them, so they inherit it. When
//! that thread ends, the kernel kills the servers that it has started.

use std::io;
use std::process::Stdio;
use std::sync::mpsc;
use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use nix::sched::{CloneFlags, unshare};
use nix::unistd::{Pid, gettid};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWriteExt as _};
use tokio::process::{Child, Command};
use tokio::sync::oneshot;

/// How long a program may run, and a server may take to start.
const TIMEOUT: Duration = Duration::from_secs(60);
/// The arguments of `setpriv` with which a server dies with its parent thread, and cannot enter or make namespaces.
const SETPRIV: &str = "--pdeathsig KILL --no-new-privs --inh-caps -sys_admin --ambient-caps -sys_admin";

/// Work for the thread in the namespace.
type Task = Box<dyn FnOnce() + Send>;

pub(super) struct Namespace {
    /// The id of the thread in the namespace, by which `ip` can name the namespace.
    pub(super) thread: Pid,
    tasks: mpsc::Sender<Task>,
}

/// A server that runs until this is dropped.
pub(super) struct Server(Child);

impl Namespace {
    pub(super) async fn current() -> Result<Self> {
        Self::start(|| Ok(())).await
    }

    /// Makes a namespace that has no name, and forwards packets.
    pub(super) async fn create() -> Result<Self> {
        let made = Self::start(|| {
            unshare(CloneFlags::CLONE_NEWNET)?;
            std::fs::write("/proc/sys/net/ipv4/ip_forward", "1")?;
            std::fs::write("/proc/sys/net/ipv6/conf/all/forwarding", "1")?;
            // Nobody else is on its links, and the check would delay IPv6 by seconds.
            std::fs::write("/proc/sys/net/ipv6/conf/default/accept_dad", "0")
        });
        made.await.context("cannot make a network namespace, which takes CAP_SYS_ADMIN and CAP_NET_ADMIN")
    }

    async fn start(enter: fn() -> io::Result<()>) -> Result<Self> {
        let (tasks, queue) = mpsc::channel::<Task>();
        let (started, thread) = oneshot::channel();
        let runtime = tokio::runtime::Handle::current();
        std::thread::Builder::new().name("namespace".to_owned()).spawn(move || {
            let _runtime = runtime.enter();
            let _ = started.send(enter().map(|()| gettid()));
            for task in queue {
                task();
            }
        })?;
        Ok(Self { thread: thread.await??, tasks })
    }

    /// Calls a function in the namespace. The sockets and processes that it makes stay there.
    pub(super) async fn call<T: Send + 'static>(
        &self,
        function: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T> {
        let (returned, result) = oneshot::channel();
        let task: Task = Box::new(move || _ = returned.send(function()));
        self.tasks.send(task).ok().context("the namespace is gone")?;
        Ok(result.await?)
    }

    /// Runs a program to its end, and returns its output.
    pub(super) async fn run(&self, program: &str, args: &[&str], input: &str) -> Result<String> {
        let mut child = self.spawn(program, args).await?;
        let mut stdin = child.stdin.take().context("no input")?;
        // A program that fails may not read all of it.
        let write = async move { _ = stdin.write_all(input.as_bytes()).await };
        let both = async { tokio::join!(write, child.wait_with_output()) };
        let ended = tokio::time::timeout(TIMEOUT, both).await;
        let ((), output) = ended.with_context(|| format!("{program} takes too long"))?;
        let output = output?;
        let message = String::from_utf8_lossy(&output.stderr);
        ensure!(
            output.status.success(),
            "{program}: {}",
            message.lines().take(2).collect::<Vec<_>>().join("; ")
        );
        Ok(String::from_utf8_lossy(&output.stdout).into_owned())
    }

    /// Runs lines of `ip`.
    pub(super) async fn ip(&self, lines: &str) -> Result<()> {
        self.run("ip", &["-batch", "-"], lines).await.map(drop)
    }

    /// Starts a server, and waits for `ready`. What it prints after that is discarded: it may name users.
    pub(super) async fn serve<T>(
        &self,
        command: &[&str],
        input: &str,
        ready: impl Future<Output = Result<T>>,
    ) -> Result<(Server, T)> {
        let args: Vec<&str> = SETPRIV.split(' ').chain(command.iter().copied()).collect();
        let mut child = self.spawn("setpriv", &args).await?;
        let _ = child.stdin.take().context("no input")?.write_all(input.as_bytes()).await;
        let (stdout, stderr) = child.stdout.take().zip(child.stderr.take()).context("no output")?;
        let ready = tokio::select! {
            status = child.wait() => {
                let mut printed = String::new();
                stdout.chain(stderr).read_to_string(&mut printed).await?;
                let lines: Vec<&str> = printed.lines().collect();
                let last_two = &lines[lines.len().saturating_sub(2)..];
                bail!("{}: {}", status?, last_two.join("; "));
            }
            ready = tokio::time::timeout(TIMEOUT, ready) => ready.context("it takes too long")??,
        };
        tokio::spawn(discard(stdout));
        tokio::spawn(discard(stderr));
        Ok((Server(child), ready))
    }

    async fn spawn(&self, program: &str, args: &[&str]) -> Result<Child> {
        let mut command = Command::new(program);
        command.args(args).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        // A process group of its own keeps Ctrl-C from the program. The daemon counts the traffic once more before it
        // ends its servers.
        command.process_group(0).kill_on_drop(true);
        self.call(move || command.spawn()).await?.with_context(|| format!("cannot run {program}"))
    }
}

impl Server {
    pub(super) fn require_running(&mut self, name: &str) -> Result<()> {
        if let Some(status) = self.0.try_wait()? {
            bail!("{name} has ended: {status}");
        }
        Ok(())
    }
}

/// Reads a server's output to its end, so that the server never blocks on a full pipe.
async fn discard(mut output: impl AsyncRead + Unpin) {
    let _ = tokio::io::copy(&mut output, &mut tokio::io::sink()).await;
}
