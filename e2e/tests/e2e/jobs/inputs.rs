//! What `iono run --in` sends, and what a mistake may cost.

use std::process::Stdio;

use iono_e2e::Market;
use iono_e2e::jobs::{self, ended, run};
use iono_e2e::workload::local;
use serde_json::{Value, json};

const PROJECT: &str = "mkdir -p data/empty
    head -c 2M /dev/urandom > data/rows
    ln -s data/rows link
    echo data/ > .gitignore
    echo KEY=secret > .env
    head -c 512K /dev/urandom > data/.netrc
    echo 'echo one' > train.sh
    chmod 775 train.sh";

#[tokio::test(flavor = "multi_thread")]
async fn inputs_are_announced_checked_and_sent_once() {
    let market = Market::open().await.unwrap();
    let tenant = &market.tenant;
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    local(folder, PROJECT).await.unwrap();

    let mut trial = run(tenant, folder, "--in . --dry-run", "true");
    trial.stdin(Stdio::piped());
    let (_, _, stderr) = ended(trial).await.unwrap();
    for told in ["not sent: data (2.5 MiB), because of .gitignore", "the provider gets .env", "with -i"] {
        assert!(stderr.contains(told), "no {told:?} in\n{stderr}");
    }
    // The disk has 32 MiB, but its file system takes a part of them.
    local(folder, "truncate -s 30M large").await.unwrap();
    let (code, _, stderr) = ended(run(tenant, folder, "--in .", "true")).await.unwrap();
    assert!(code == 125 && stderr.contains("take --disk 64m"), "{code}: {stderr}");
    assert_eq!(tenant.json(&["jobs"]).await.unwrap(), json!([]));

    let options = "--in . --include data --exclude .env --exclude large";
    let script = "sh train.sh; sha256sum link data/.netrc; stat -c '%a %Y' train.sh; ls data";
    for is_second_lease in [false, true] {
        let job = run(tenant, folder, options, &format!("{script}; touch data/new && [ ! -e .env ]"));
        let (code, stdout, stderr) = ended(job).await.unwrap();
        assert_eq!(code, 0, "{stderr}");
        assert_eq!(stdout.trim_end(), local(folder, script).await.unwrap(), "{stderr}");
        // The provider has not kept the secret.
        assert_eq!(stderr.contains("the provider had 2.0 MiB of them"), is_second_lease, "{stderr}");
        assert!(!stderr.contains("with -i"), "{stderr}");
        local(folder, "echo 'echo two' > train.sh").await.unwrap();
    }

    let options = "--in data --no-input-cache --array 1-50 --parallel 1 --json";
    let (code, stdout, stderr) =
        ended(run(tenant, folder, options, "[ -s data/rows ] && pyhton")).await.unwrap();
    assert!(code == 1 && stderr.contains("all failed with exit code 127"), "{code}: {stderr}");
    assert!(!stderr.contains("did not start"), "{stderr}");
    let job: Value = serde_json::from_str(&stdout).unwrap();
    assert_eq!(job["failed"].as_array().unwrap().len(), 3, "{job:#}");
    assert_eq!(job["leases"].as_array().unwrap().len(), 1, "{job:#}");
    assert_eq!(jobs::leases_left(tenant).await.unwrap(), 0);
}
