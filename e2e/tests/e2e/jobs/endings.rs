//! Jobs that are stopped or hit a limit: what reaches the command, what is kept, and what the tenant is told.

use iono_e2e::Market;
use iono_e2e::cli::{number, text};
use iono_e2e::jobs::{self, ended, run, until};
use iono_e2e::workload::local;
use iono_primitives::LeaseState;

use crate::jobs::{in_lease, read};

/// Its handler takes a while to write the model, and exits with 0.
const WITH_HANDLER: &str =
    "trap 'echo first > out/model; sleep 2; echo second >> out/model; echo handled >&2; exit 0' TERM
    touch /dev/shm/runs; while true; do echo step; sleep 0.2; done";

#[tokio::test(flavor = "multi_thread")]
async fn a_time_limit_and_a_closed_stdout_end_a_job_in_order() {
    let market = Market::open().await.unwrap();
    for (options, closes_stdout, code) in
        [("--timeout 10s", false, 124), ("", true, 141), ("--unattended 2h", true, 141)]
    {
        let dir = tempfile::tempdir().unwrap();
        let mut client =
            run(&market.tenant, dir.path(), &format!("--out out {options}"), WITH_HANDLER).spawn().unwrap();
        if closes_stdout {
            drop(client.stdout.take());
        }
        let output = client.wait_with_output().await.unwrap();
        let stderr = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(code), "{options}: {stderr}");
        assert!(stderr.contains("handled") && !stderr.contains("broke"), "{options}: {stderr}");
        assert_eq!(read(dir.path(), "out/model"), "first\nsecond\n", "{options}: {stderr}");
    }
    assert_eq!(jobs::leases_left(&market.tenant).await.unwrap(), 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_end_of_the_paid_time_reaches_the_handler_and_a_returning_client_continues_from_there() {
    let market = Market::open().await.unwrap();
    let tenant = &market.tenant;
    let dir = tempfile::tempdir().unwrap();
    let script = format!("cat out/model && exit; {WITH_HANDLER}");
    let mut client = run(tenant, dir.path(), "--checkpoint out", &script).spawn().unwrap();
    let job = in_lease(tenant, "until [ -e /dev/shm/runs ]; do sleep 0.2; done").await;
    client.kill().await.unwrap();
    market.network.anvil.advance(3_700).await.unwrap();

    let resume = tenant.command(&["jobs", "resume", &text(&job, "/job").unwrap()]);
    let (code, stdout, stderr) = ended(resume).await.unwrap();
    assert!(code == 0 && stdout.ends_with("step\nfirst\nsecond\n"), "{code}: {stdout}{stderr}");
    for told in ["while iono runs", "handled", "paid time ran out", "continuing from the checkpoint"] {
        assert!(stderr.contains(told), "no {told:?} in\n{stderr}");
    }
    assert!(!stderr.contains("cut off"), "{stderr}");
}

#[tokio::test(flavor = "multi_thread")]
async fn stopping_a_detached_job_saves_its_checkpoint_even_if_it_has_ended() {
    let market = Market::open().await.unwrap();
    let tenant = &market.tenant;
    for (script, state) in [(WITH_HANDLER, "stopped"), ("{ echo first; echo second; } > out/model", "done")] {
        let dir = tempfile::tempdir().unwrap();
        let (code, id, stderr) = ended(run(tenant, dir.path(), "-d --checkpoint out", script)).await.unwrap();
        assert!(code == 0 && stderr.contains("only the provider has the checkpoint"), "{code}: {stderr}");
        if script == WITH_HANDLER {
            in_lease(tenant, "until [ -e /dev/shm/runs ]; do sleep 0.2; done").await;
        } else {
            let job = tenant.json(&["jobs", "show", id.trim()]).await.unwrap();
            market.until_state(number(&job, "/leases/0/lease").unwrap(), LeaseState::Closed).await.unwrap();
        }
        assert_eq!(tenant.json(&["jobs", "stop", id.trim()]).await.unwrap()["state"], state);
        assert_eq!(read(dir.path(), "out/model"), "first\nsecond\n");
    }
    assert_eq!(jobs::leases_left(tenant).await.unwrap(), 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn closing_a_lease_fails_its_task_and_an_array_goes_on_with_its_others() {
    let market = Market::open().await.unwrap();
    let tenant = &market.tenant;
    let dir = tempfile::tempdir().unwrap();
    let script = "touch /dev/shm/runs; until [ -e /dev/shm/go ]; do sleep 0.2; done";
    let until_it_runs = "until [ -e /dev/shm/runs ]; do sleep 0.2; done";
    let single = run(tenant, dir.path(), "", script).spawn().unwrap();
    let job = in_lease(tenant, until_it_runs).await;
    market.close(number(&job, "/leases/0/lease").unwrap()).await.unwrap();
    let output = single.wait_with_output().await.unwrap();
    assert_eq!(output.status.code(), Some(125), "{output:?}");

    let array = run(tenant, dir.path(), "--array 1-2 --retries 0", script).spawn().unwrap();
    let job = until(tenant, "a second lease", |job| job["leases"][1]["provider"].is_u64()).await.unwrap();
    let second = job["leases"][1]["lease"].to_string();
    in_lease(tenant, until_it_runs).await;
    tenant.json(&["shell", &second, "--", "sh", "-c", until_it_runs]).await.unwrap();
    tenant.json(&["close", &second]).await.unwrap();
    until(tenant, "a failed task", |job| job["failed"][0].is_object()).await.unwrap();
    in_lease(tenant, "touch /dev/shm/go").await;
    let output = array.wait_with_output().await.unwrap();
    assert!(String::from_utf8_lossy(&output.stderr).contains("1 of 2 done, 1 failed"), "{output:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_job_at_a_limit_says_which_and_gives_its_outputs() {
    let market = Market::open().await.unwrap();
    for (script, cause) in [
        ("dd if=/dev/zero of=/dev/null bs=200M count=1", "out of memory; raise --memory"),
        ("cat /dev/zero > large", "the disk is full; raise --disk"),
        ("touch /dev/shm/waits; sleep 1000", "the disk is full outside"),
    ] {
        let dir = tempfile::tempdir().unwrap();
        let client = run(&market.tenant, dir.path(), "--out out", &format!("echo kept > out/file; {script}"))
            .spawn()
            .unwrap();
        if script.contains("waits") {
            // In this image only root can write outside of the volume. The shell may die with the container.
            let job = in_lease(&market.tenant, "until [ -e /dev/shm/waits ]; do sleep 0.2; done").await;
            let lease = job["leases"][0]["lease"].to_string();
            let fill = [
                "shell",
                &lease,
                "--user",
                "0",
                "--",
                "dd",
                "if=/dev/zero",
                "of=/large",
                "bs=1M",
                "count=100",
            ];
            market.tenant.output(&fill).await.unwrap();
        }
        let output = client.wait_with_output().await.unwrap();
        let stderr = String::from_utf8_lossy(&output.stderr);
        assert!(
            !output.status.success() && stderr.contains(cause) && !stderr.contains("broke"),
            "{script}: {stderr}"
        );
        assert_eq!(read(dir.path(), "out/file"), "kept\n", "{stderr}");
    }
}

mod smoke {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn a_stopped_job_hears_the_signal_and_no_run_destroys_earlier_outputs() {
        let market = Market::open().await.unwrap();
        let tenant = &market.tenant;
        let dir = tempfile::tempdir().unwrap();
        let dir = dir.path();
        std::fs::write(dir.join("train"), WITH_HANDLER).unwrap();
        local(dir, "mkdir out; echo earlier > out/model").await.unwrap();

        let client =
            run(tenant, dir, "--in train --out out --setup pwd>prepared", "exec sh train").spawn().unwrap();
        let job = in_lease(tenant, "until [ -e /dev/shm/runs ]; do sleep 0.2; done").await;
        local(dir, &format!("kill -INT {}", client.id().unwrap())).await.unwrap();
        let output = client.wait_with_output().await.unwrap();
        let stderr = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(130), "{stderr}");
        for told in ["handled", "is stopped", "starts from the beginning", "out/.replaced/1"] {
            assert!(stderr.contains(told), "no {told:?} in\n{stderr}");
        }
        assert_eq!(read(dir, "out/model"), "first\nsecond\n");

        std::fs::write(dir.join("train"), "cat prepared; echo $PYTHONUNBUFFERED; echo anew > out/model")
            .unwrap();
        let resume = tenant.command(&["jobs", "resume", &text(&job, "/job").unwrap()]);
        let (code, stdout, stderr) = ended(resume).await.unwrap();
        assert_eq!((code, stdout.as_str()), (0, "/job/work\n1\n"), "{stderr}");
        let logs = tenant.json(&["jobs", "logs", &text(&job, "/job").unwrap()]).await.unwrap();
        let log = text(&logs, "/log").unwrap();
        assert!(log.contains("handled") && log.contains("/job/work\n"), "{log}");
        assert_eq!(read(dir, "out/model"), "anew\n");
        assert_eq!(read(dir, "out/.replaced/1/model"), "earlier\n");
        assert_eq!(read(dir, "out/.replaced/2/model"), "first\nsecond\n");
    }
}
