//! A job whose only provider is busy.

use iono_e2e::Market;
use iono_e2e::jobs::{ended, run};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, BufReader};

#[tokio::test(flavor = "multi_thread")]
async fn a_job_waits_for_a_busy_provider() {
    let market = Market::open().await.unwrap();
    let tenant = &market.tenant;
    let folder = tempfile::tempdir().unwrap();
    let offers = tenant.json(&["market"]).await.unwrap();
    let free_millicores = offers["providers"][0]["offer"]["free"]["cpu_millicores"].as_u64().unwrap();
    let large = |options: &str, script: &str| {
        run(tenant, folder.path(), &format!("--cpus {}m {options}", free_millicores / 2 + 100), script)
    };
    let (code, _, stderr) = ended(large("--detach --duration 1h --name first", "sleep 3000")).await.unwrap();
    assert_eq!(code, 0, "{stderr}");
    let (code, _, stderr) = ended(large("", "true")).await.unwrap();
    assert!(code == 125 && stderr.contains("are busy") && stderr.contains("--wait"), "{code}: {stderr}");

    let mut waiting = large("--wait 5m", "echo ran").spawn().unwrap();
    let mut stderr = BufReader::new(waiting.stderr.take().unwrap());
    let mut said = String::new();
    while !said.contains("waiting for up to") {
        assert_ne!(stderr.read_line(&mut said).await.unwrap(), 0, "{said}");
    }
    let first = tenant.json(&["status", "first"]).await.unwrap();
    tenant.json(&["close", &first["lease"].to_string()]).await.unwrap();
    stderr.read_to_string(&mut said).await.unwrap();
    let output = waiting.wait_with_output().await.unwrap();
    assert!(output.status.success() && output.stdout == b"ran\n", "{said}");
}
