//! Tests of commands and terminals in a replica, which every container engine has to pass. Each test starts a lease
//! with one service, `app`, and runs commands in it through `Runtime::exec`.

use std::time::Duration;

use futures::StreamExt;

use super::support::{eventually, log_text, run, shell, workload};
use super::{Harness, with_lease};
use crate::api::NoEndpointUpdater;
use crate::{ExecInput, ExecOutput, ExecRequest, RuntimeError, TtySize};

/// Exit codes, separate outputs, and output after the end of input.
pub async fn runs_commands(harness: &dyn Harness) {
    with_lease(harness, async |lease| {
        let runtime = harness.runtime();
        let service = shell(harness, "app", "exec sleep 1000");
        runtime.apply(&workload(lease, vec![service]), &NoEndpointUpdater).await.expect("applied");
        let result = run(&*runtime, lease, "app", "echo out; echo err >&2; exit 7", "").await;
        assert_eq!((result.out.as_str(), result.err.as_str(), result.code), ("out\n", "err\n", 7));
        let result = run(&*runtime, lease, "app", "wc -c; sleep 0.3; echo after", "12345").await;
        assert_eq!((result.out.as_str(), result.code), ("5\nafter\n", 0));
        let request = |service: &str| ExecRequest {
            user: None,
            service: service.to_owned(),
            replica: None,
            command: vec!["/bin/true".to_owned()],
            tty: None,
        };
        let missing = runtime.exec(lease, request("other")).await;
        assert!(matches!(missing, Err(RuntimeError::NotFound(_))));
        let result = run(&*runtime, lease, "app", "no-such-program", "").await;
        assert_eq!(result.code, 127);
    })
    .await;
}

/// A terminal has the requested size and can be resized; its output is passed on unchanged.
pub async fn shell_has_a_terminal(harness: &dyn Harness) {
    with_lease(harness, async |lease| {
        let runtime = harness.runtime();
        let service = shell(harness, "app", "exec sleep 1000");
        runtime.apply(&workload(lease, vec![service]), &NoEndpointUpdater).await.expect("applied");
        let request = ExecRequest {
            user: None,
            service: "app".to_owned(),
            replica: None,
            command: vec!["/bin/sh".to_owned()],
            tty: Some(TtySize { rows: 33, columns: 77 }),
        };
        let mut session = runtime.exec(lease, request).await.expect("a shell");
        let mut seen = String::new();
        let mut read_until = async |session: &mut crate::ExecSession, text: &str| {
            while !seen.contains(text) {
                let next = tokio::time::timeout(Duration::from_secs(20), session.output.next()).await;
                match next.unwrap_or_else(|_| panic!("no `{text}` in {seen:?}")) {
                    Some(Ok(ExecOutput::Output(_, bytes))) => seen += &String::from_utf8_lossy(&bytes),
                    other => panic!("{other:?}"),
                }
            }
        };
        let send = |text: &str| ExecInput::Stdin(text.to_owned().into());
        // A size takes another way than input, and may arrive after it, so the shell asks for it in a loop. A terminal
        // echoes its input, so the pattern has brackets: only the real answer then contains `33 77`.
        session
            .input
            .send(send("until stty size | grep '3[3] 77'; do sleep 0.1; done\n"))
            .await
            .expect("input");
        read_until(&mut session, "33 77").await;
        session.input.send(ExecInput::Resize(TtySize { rows: 44, columns: 99 })).await.expect("a size");
        session
            .input
            .send(send("until stty size | grep '4[4] 99'; do sleep 0.1; done\n"))
            .await
            .expect("input");
        read_until(&mut session, "44 99").await;
        // These bytes look like the head of one of Docker's frames, with a huge length. An engine that parsed them
        // would swallow the text that follows. The quotes keep the echo of the input from matching.
        let binary = "printf '\\001\\000\\000\\000\\377\\377\\377\\377'; echo still-''here\n";
        session.input.send(send(binary)).await.expect("input");
        read_until(&mut session, "still-here\r\n").await;
        session.input.send(send("exit 7\n")).await.expect("input");
        let mut last = None;
        while let Some(item) = session.output.next().await {
            last = Some(item.expect("output"));
        }
        assert_eq!(last, Some(ExecOutput::Exit(7)));
    })
    .await;
}

/// Dropping the session ends the command.
pub async fn dropping_a_shell_ends_it(harness: &dyn Harness) {
    with_lease(harness, async |lease| {
        let runtime = harness.runtime();
        // The service logs, ten times a second, whether the process whose id is in `/pid` exists.
        let line = "while true; do [ -e /proc/$(cat /pid 2>/dev/null || echo x) ] && echo alive || echo gone; sleep 0.1; done";
        runtime.apply(&workload(lease, vec![shell(harness, "app", line)]), &NoEndpointUpdater).await.expect("applied");
        let sleeper = |pid_file: &str| ExecRequest {
            user: None,
            service: "app".to_owned(),
            replica: None,
            command: crate::shell::command(r#"echo $$ > "$1"; exec sleep 1000"#, &[pid_file]),
            tty: None,
        };
        let _other_session = runtime.exec(lease, sleeper("/other")).await.expect("another command");
        let is_other_alive = async || run(&*runtime, lease, "app", "kill -0 $(cat /other)", "").await.code == 0;
        eventually("the other command runs", async || is_other_alive().await.then_some(())).await;
        let session = runtime.exec(lease, sleeper("/pid")).await.expect("a command");
        eventually("the command runs", async || {
            log_text(&*runtime, lease, "app").await.ends_with("alive").then_some(())
        })
        .await;
        drop(session);
        eventually("the command is gone", async || log_text(&*runtime, lease, "app").await.ends_with("gone").then_some(()))
            .await;
        assert!(is_other_alive().await, "the other command was ended too");
    })
    .await;
}
