//! `iono run --array`, with failing tasks and providers.

use std::path::Path;

use iono_e2e::cli::text;
use iono_e2e::jobs::{self, ended, run};
use iono_e2e::workload::local;
use iono_e2e::{Iono, Market, ProviderPlan};
use serde_json::{Value, json};

use crate::jobs::read;

async fn summary(tenant: &Iono, folder: &Path, options: &str, script: &str) -> (i32, Value, String) {
    let (code, stdout, stderr) =
        ended(run(tenant, folder, &format!("{options} --json"), script)).await.unwrap();
    (code, serde_json::from_str(&stdout).unwrap(), stderr)
}

#[tokio::test(flavor = "multi_thread")]
async fn an_array_outlives_a_provider_and_finds_results_that_differ() {
    let (mut market, dir) = (Market::open().await.unwrap(), tempfile::tempdir().unwrap());
    let second = market.network.running_provider(ProviderPlan::new("second")).await.unwrap();
    let (tenant, mut providers) = (&market.tenant, [market.provider, second]);
    let outcome = jobs::array_with_a_kill(tenant, &mut providers, 4).await.unwrap();
    assert_eq!((outcome.tasks_done, outcome.leases_left, outcome.over_budget), (4, 0, 0.0), "{outcome:?}");

    let script = "echo same > out/file; [ $IONO_TASK = 0 ] || cat /proc/sys/kernel/random/uuid > out/file";
    let (code, job, stderr) =
        summary(tenant, dir.path(), "--array 0-1 --parallel 2 --verify 100% --out out", script).await;
    assert_eq!((code, &job["verified"], &job["differing"]), (1, &json!(1), &json!([1])), "{job:#}{stderr}");
    assert_eq!(local(dir.path(), "ls -A out").await.unwrap(), "0\n1\n1.differs");
}

#[tokio::test(flavor = "multi_thread")]
async fn tasks_that_fail_hang_or_write_too_much_spare_the_others() {
    let (market, dir) = (Market::open().await.unwrap(), tempfile::tempdir().unwrap());
    let script = "echo task $IONO_TASK; case $IONO_TASK in
        0) exit 9 ;; 1) sleep 1000 ;; 2) dd if=/dev/zero of=out/sparse bs=1 count=1 seek=100M ;;
        3) [ -e tried ] || { touch tried; exit 1; }; echo fine > out/file ;; esac";
    let options = "--array 0-3 --parallel 1 --retries 1 --timeout 8s --out out";
    let (code, job, stderr) = summary(&market.tenant, dir.path(), options, script).await;
    let codes: Vec<_> =
        job["failed"].as_array().unwrap().iter().map(|failed| failed["exit_code"].clone()).collect();
    assert_eq!((code, json!(codes), &job["done"]), (1, json!([9, 124, 0]), &json!(1)), "{job:#}{stderr}");
    assert!(text(&job, "/failed/2/error").unwrap().contains("32"), "{job:#}");
    assert_eq!(
        local(dir.path(), "find out -mindepth 1; cat out/3/file").await.unwrap(),
        "out/3\nout/3/file\nfine"
    );
    assert_eq!(
        read(market.tenant.home(), &format!("jobs/{}/logs/0.log", text(&job, "/job").unwrap())),
        "task 0\n"
    );
    assert_eq!(job["leases"].as_array().unwrap().len(), 1, "{job:#}");
    assert_eq!(jobs::leases_left(&market.tenant).await.unwrap(), 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_task_does_not_start_on_a_disk_that_an_earlier_one_has_filled() {
    let (market, dir) = (Market::open().await.unwrap(), tempfile::tempdir().unwrap());
    // The folder of the first run cannot be removed, so no block becomes free.
    let script = "mkdir /job/run-0/kept; touch /job/run-0/kept/file; chmod 555 /job/run-0/kept
        exec 2>/dev/null; cat /dev/zero > big; n=0; while mkdir $n; do n=$((n + 1)); done";
    let (code, job, stderr) =
        summary(&market.tenant, dir.path(), "--array 0-1 --parallel 1 --retries 0", script).await;
    assert_eq!((code, &job["done"]), (1, &json!(1)), "{job:#}{stderr}");
    assert!(text(&job, "/failed/0/error").unwrap().contains("filled the disk"), "{job:#}");
}
