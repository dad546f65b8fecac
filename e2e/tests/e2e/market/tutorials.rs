//! The tutorials of a web service, of its replicas and of a training job, from an empty home and with `iono devnet`.

use iono_testkit::guide::Guide;
use iono_testkit::paths;

/// The rest of the first line that begins with this label.
fn value_of<'a>(label: &str, printed: &'a str) -> &'a str {
    let value = printed.lines().find_map(|line| line.strip_prefix(label)?.strip_prefix(' '));
    value.unwrap_or_else(|| panic!("no line begins with {label:?} in\n{printed}")).trim()
}

pub(super) async fn follow_web_service(guide: &mut Guide) {
    guide.run_section("Start a network").await.unwrap();
    guide.run_section("Describe the service").await.unwrap();
    let deployed = guide.run_section("Deploy it").await.unwrap();
    guide.value("YOUR_URL", value_of("url", &deployed)).unwrap();
    guide.run_all().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_tenant_needs_no_proc() {
    let mut guide = Guide::open("docs/start/web-service.md").unwrap();
    let wrapper = paths::repo_root().unwrap().join("e2e/tests/e2e/market/iono_without_proc.sh");
    guide.program("iono", &wrapper).unwrap();
    guide.env("REAL_IONO", paths::binary("iono").unwrap());

    // `ls` takes the place of `iono`, to show what that gets to see.
    let seen_in_proc = guide.check("REAL_IONO=ls iono -A /proc").await.unwrap();
    assert_eq!(seen_in_proc.trim(), "");

    follow_web_service(&mut guide).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_service_replaces_a_replica_and_is_updated() {
    follow_service(&mut Guide::open("docs/start/service.md").unwrap()).await;
}

pub(super) async fn follow_service(guide: &mut Guide) {
    guide.run_section("Start a network").await.unwrap();
    let started = guide.run_section("Start the service").await.unwrap();
    guide.value("YOUR_URL", value_of("url", &started)).unwrap();
    guide.run_all().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_training_job_brings_back_its_model() {
    follow_training_job(&mut Guide::open("docs/start/training-job.md").unwrap()).await;
}

pub(super) async fn follow_training_job(guide: &mut Guide) {
    guide.run_all().await.unwrap();

    // The comparison with the page lets numbers differ, but these are what the job has learnt.
    for file in ["model/weights.txt", "sweep/4/weights.txt", "long/weights.txt"] {
        let weights = std::fs::read_to_string(guide.folder().join("thermometer").join(file)).unwrap();
        assert_eq!(weights, "fahrenheit = 1.80 * celsius + 32.00\n", "{file}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_readme_leads_to_a_url() {
    let mut guide = Guide::open("README.md").unwrap();
    let printed = guide.run_all().await.unwrap();
    let answer = guide.check(&format!("curl -fsS {}", value_of("url", &printed))).await.unwrap();
    assert!(answer.starts_with("hello from"), "{answer}");
}

mod smoke {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn a_web_service_is_deployed_changed_and_closed() {
        let mut guide = Guide::open("docs/start/web-service.md").unwrap();
        follow_web_service(&mut guide).await;
    }
}
