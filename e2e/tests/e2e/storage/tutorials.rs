//! The tutorials of storage and functions, and the services of `iono devnet` that they run on.

use iono_e2e::functions::hello_wasm;
use iono_testkit::cache_dir;
use iono_testkit::guide::Guide;

/// The word that a reader copies from what `iono devnet` has printed.
fn word_after<'a>(printed: &'a str, before: &str) -> &'a str {
    let mut words = printed.split_whitespace().skip_while(|word| *word != before);
    words.nth(1).unwrap_or_else(|| panic!("no {before} in\n{printed}"))
}

#[tokio::test(flavor = "multi_thread")]
async fn the_tutorial_of_a_vault_works_as_written() {
    let mut guide = Guide::open("docs/start/vault.md").unwrap();
    follow_vault(&mut guide).await;
    a_lock_ends_sites_and_uploads(&mut guide).await;
}

pub(crate) async fn follow_vault(guide: &mut Guide) {
    let started = guide.run_section("Start a network with storage").await.unwrap();
    guide.value("YOUR_INDEXER", word_after(&started, "--indexer")).unwrap();

    let printed = guide.run_all().await.unwrap();

    // The comparison with the page lets numbers differ.
    for expected in ["stored 2 objects", "3 of 3", "fetched 2 objects", "sent 32 B", "order 2"] {
        assert!(printed.contains(expected), "no {expected:?} in\n{printed}");
    }
}

async fn a_lock_ends_sites_and_uploads(guide: &mut Guide) {
    let publish = "iono devnet && iono storage unlock && site=$(iono storage site publish shop)";
    guide.check(publish).await.unwrap();
    let visit = "curl --silent --noproxy '*' \"${site%/}/prices.csv\"";
    assert!(guide.check(visit).await.unwrap().contains("lamp"));

    guide.check("iono storage lock").await.unwrap();
    assert!(guide.check(visit).await.unwrap().contains("cannot be read now"));
    let refusal =
        guide.check("! head -c 20M /dev/zero | iono storage put - backup/zeros 2>&1").await.unwrap();
    assert!(refusal.contains("the vault is locked"), "{refusal}");
    guide.check("iono devnet stop").await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn the_guide_to_snapshots_works_as_written() {
    let mut guide = Guide::open("docs/guides/snapshots.md").unwrap();
    let started = guide.run_section("Start a network").await.unwrap();
    guide.value("YOUR_INDEXER", word_after(&started, "--indexer")).unwrap();
    guide.run_all().await.unwrap();
}

/// The guide's own images need a registry, so the devnet's image stands in for them.
#[tokio::test(flavor = "multi_thread")]
async fn a_hosted_service_with_a_volume_runs_on_the_devnet_of_the_guide_to_databases() {
    let mut guide = Guide::open("docs/guides/database-service.md").unwrap();
    let printed = guide.run_all().await.unwrap();
    let compose = "services:
  web: {image: 'ionosphere/devnet:local', ports: [8080], mem_limit: 64m, volumes: ['data:/data']}
volumes: {data: {x-size: 16m}}";
    std::fs::write(guide.folder().join("notes.yaml"), compose).unwrap();
    let up = format!(
        "iono service up notes notes.yaml --daily-limit 20 --snapshot-every 6h --vault-indexer {} \
         --vault-deposit 10 --hosted --host-rpc {}",
        word_after(&printed, "--indexer"),
        word_after(&printed, "--host-rpc"),
    );
    guide.check(&up).await.unwrap();
    guide.check("iono shell notes -- sh -c 'echo \"buy milk\" > /data/todo'").await.unwrap();

    // A larger volume needs another lease, so the hosted controller has to store a snapshot and to read it again.
    std::fs::write(guide.folder().join("notes.yaml"), compose.replace("16m", "32m")).unwrap();
    guide.check("iono service up notes notes.yaml").await.unwrap();
    assert!(guide.check("iono snapshot ls --vault service-notes").await.unwrap().contains("notes/1"));
    assert_eq!(guide.check("iono shell notes -- cat /data/todo").await.unwrap().trim(), "buy milk");
    guide.check("iono service down notes").await.unwrap();
}

/// It runs the commands that `iono devnet` prints as they are written, in the shell of a page.
#[tokio::test(flavor = "multi_thread")]
async fn services_join_a_running_devnet_work_as_written_and_outlast_a_stop() {
    let mut guide = Guide::open("docs/start/vault.md").unwrap();
    let project = guide.folder().join("hello");
    std::fs::create_dir(&project).unwrap();
    let settings = "name: hello\nformat: auto\ncode: function.wasm\n";
    std::fs::write(project.join("function.yaml"), settings).unwrap();
    std::fs::write(project.join("function.wasm"), hello_wasm().unwrap()).unwrap();

    guide.check("iono devnet").await.unwrap();
    let started = guide.check("iono devnet --with storage,functions,vpn").await.unwrap();
    for beginning in ["iono storage init", "iono fn deploy", "iono fn call", "iono vpn buy"] {
        let command = started.lines().map(str::trim).find(|line| line.starts_with(beginning));
        guide.check(command.unwrap_or_else(|| panic!("no {beginning} in\n{started}"))).await.unwrap();
    }
    let publish = "mkdir blog && echo 'first post' > blog/index.html
                   iono storage put blog backup/blog
                   link=$(iono storage share blog/index.html)
                   site=$(iono storage site publish blog)";
    guide.check(publish).await.unwrap();

    guide.check("iono devnet stop && iono devnet").await.unwrap();

    let reads = [
        "iono storage get backup/blog/index.html -",
        "iono storage link get \"$link\" received && cat received",
        "curl --fail --silent --show-error --noproxy '*' \"$site\"",
    ];
    for read in reads {
        let printed = guide.check(read).await.unwrap();
        assert!(printed.contains("first post"), "{read}: {printed}");
    }
    guide.check("echo 'second post' | iono storage put - backup/blog/second.html").await.unwrap();
    let called = guide.check("timeout 120 sh -c 'until iono fn call hello Grace; do sleep 1; done'").await;
    assert!(called.unwrap().contains("Hello, Grace!"));
    let socks = "iono vpn socks --listen 127.0.0.1:0 --json > socks.json &
                 timeout 120 sh -c 'until [ -s socks.json ]; do sleep 0.1; done'
                 kill $! && wait $!
                 iono vpn status --json | jq --exit-status '.[0].state == \"active\"'
                 iono vpn close";
    let closed = guide.check(socks).await.unwrap();
    assert!(closed.contains("the pass has cost"), "{closed}");
}

pub(crate) async fn follow_function(mut guide: Guide) {
    // `tools/setup` installs Go there if the machine has none.
    let go = cache_dir().unwrap().join("go/bin/go");
    if go.exists() {
        guide.program("go", &go).unwrap();
    }

    let printed = guide.run_all().await.unwrap();

    for expected in ["all 4 runs agree", "has 4 nodes", " of 4 nodes agree"] {
        assert!(printed.contains(expected), "no {expected:?} in\n{printed}");
    }
}

mod heavy {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn the_tutorial_of_a_function_works_as_written() {
        follow_function(Guide::open("docs/start/function.md").unwrap()).await;
    }
}
