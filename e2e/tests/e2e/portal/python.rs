//! The Python package. Its tests are in `sdk/python/tests`; those here give them a market and start them.

use iono_e2e::storage::StorageNetwork;
use iono_e2e::workload::output;
use iono_e2e::{Iono, Market, Network, hello, jobs};
use iono_testkit::guide::Guide;
use iono_testkit::{binary, repo_root};
use tokio::process::Command;

use crate::market::without_ether::market_of_dollars;

/// What `e2e/workloads/images plain-python` builds.
const PYTHON_IMAGE: &str = "ionosphere/plain-python:soak";

fn script(path: &str) -> Command {
    Command::new(repo_root().unwrap().join(path))
}

/// The command that runs a file or a folder of `sdk/python/tests`.
fn pytest(tests: &str) -> Command {
    let mut command = script("tools/python");
    command.arg("test").arg(format!("tests/{tests}"));
    command
}

async fn run_on_a_market(tests: &str) {
    let market = Market::open().await.unwrap();
    run_as(&market.tenant, tests).await;
}

async fn run_as(tenant: &Iono, tests: &str) {
    let mut command = pytest(tests);
    command.env("IONO_HOME", tenant.home());
    command.env("IONO_TEST_PROGRAM", binary("iono").unwrap());
    command.env_remove("IONO_PASSPHRASE_FILE");
    output(command).await.unwrap();
    assert_eq!(jobs::leases_left(tenant).await.unwrap(), 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn jobs_and_arrays_give_their_results_and_failures() {
    run_on_a_market("e2e/test_jobs.py").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_job_outlives_its_script_and_is_followed_from_elsewhere() {
    run_on_a_market("e2e/test_leaving.py").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn leases_and_services_are_used_and_changed() {
    run_on_a_market("e2e/test_leases.py").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn leases_and_services_need_no_ether() {
    let (market, _bundler) = market_of_dollars(1_000).await;
    run_as(&market.tenant, "e2e/test_leases.py").await;
    assert_eq!(market.tenant.json(&["account"]).await.unwrap()["wei"], "0");
}

#[tokio::test(flavor = "multi_thread")]
async fn jobs_use_buckets_and_leases_start_from_snapshots() {
    let mut storage =
        StorageNetwork::with_providers(Network::start().await.unwrap(), 3, 3_600).await.unwrap();
    hello::build(storage.network.engine).await.unwrap();
    let _matchmaker = storage.network.matchmaker("matchmaker").await.unwrap();
    storage.create_vault().await.unwrap();
    run_as(&storage.owner, "e2e/test_vaults.py").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn no_lease_outlives_an_interrupted_or_failed_or_killed_program() {
    run_on_a_market("e2e/test_endings.py").await;
}

/// The page installs the wheel in a new virtual environment, and starts a devnet with the wheel's `iono`.
#[tokio::test(flavor = "multi_thread")]
async fn the_guide_to_python_works_as_written() {
    let mut build_image = script("e2e/workloads/images");
    build_image.arg("plain-python");
    output(build_image).await.unwrap();

    let folder = tempfile::tempdir().unwrap();
    let mut build_wheel = script("tools/python");
    build_wheel.arg("wheel").arg(binary("iono").unwrap()).arg(folder.path());
    let wheel = output(build_wheel).await.unwrap();

    let mut guide = Guide::open("docs/guides/python.md").unwrap();
    guide.value("YOUR_WHEEL", &wheel).unwrap();
    guide.value("YOUR_IMAGE", PYTHON_IMAGE).unwrap();
    guide.run_all().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_python_program_runs_a_job_and_uses_a_lease() {
    run_on_a_market("e2e/test_tour.py").await;
}

mod smoke {
    use super::*;

    #[tokio::test]
    async fn the_python_library_passes_its_unit_tests() {
        output(pytest("unit")).await.unwrap();
    }
}
