//! S3 with stock clients.

use std::ffi::OsString;
use std::path::Path;
use std::sync::Arc;

use iono_client::Client;
use iono_e2e::Network;
use iono_e2e::s3::S3Server;
use iono_e2e::storage::{FREES_AT_ONCE, StorageNetwork};
use iono_storage::{Access, Vault};
use iono_testkit::guide::Guide;
use iono_testkit::{binary, cache_dir, free_port, repo_root};
use iono_time::{DAY, unix_now};

/// Keeps the developer's own accounts away from the clients.
const FORGET_ACCOUNTS: &str = "unset ${!AWS_*} ${!RCLONE_*}; export AWS_EC2_METADATA_DISABLED=true";

/// Where the clients find boto3, and where they keep their caches.
fn client_variables(folder: &Path) -> [(&'static str, OsString); 2] {
    [
        ("PYTHONPATH", cache_dir().unwrap().join("boto3").into()),
        ("XDG_CACHE_HOME", folder.join("cache").into()),
    ]
}

/// Runs shell commands as the owner, in the network's folder. `$IONO` is the program.
async fn run(storage: &StorageNetwork, commands: &str) -> String {
    let folder = storage.network.dir();
    let mut bash = tokio::process::Command::new("bash");
    bash.args(["-euo", "pipefail", "-c", &format!("{FORGET_ACCOUNTS}\n{commands}")]);
    bash.current_dir(folder);
    bash.env("IONO", binary("iono").unwrap());
    bash.env("IONO_HOME", storage.owner.home());
    bash.envs(client_variables(folder));
    let output = bash.output().await.unwrap();
    assert!(output.status.success(), "{commands}\n{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

/// The commands that run a script of this folder with the owner's credentials.
fn python(script: &str, arguments: &[&str]) -> String {
    let script = repo_root().unwrap().join("e2e/tests/e2e/storage").join(script);
    let settings = r#"settings=$($IONO storage serve --settings); eval "$settings""#;
    format!("{settings}\npython3 '{}' {}", script.display(), arguments.join(" "))
}

fn boto3(step: &str, servers: &[S3Server; 2]) -> String {
    python("s3.py", &[step, &servers[0].url, &servers[1].url])
}

/// Prints the bytes of the slices that are not freed, by the owner's index.
const SLICES: &str = concat!(
    "python3 '",
    env!("CARGO_MANIFEST_DIR"),
    "/tests/e2e/storage/slice_bytes.py' $IONO_HOME/storage/*/index.db"
);

/// Runs a page of the manual with a new vault, and returns what it has printed.
async fn run_page(page: &str) -> String {
    let storage = StorageNetwork::start(Network::start().await.unwrap(), 3, 3_600).await.unwrap();
    storage.create_vault().await.unwrap();
    let mut guide = Guide::open(page).unwrap();
    guide.use_home(storage.owner.home());
    for (name, value) in client_variables(storage.network.dir()) {
        guide.env(name, value);
    }
    guide.check(FORGET_ACCOUNTS).await.unwrap();
    guide.run_all().await.unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn the_guide_to_limited_keys_works_as_written() {
    run_page("docs/guides/s3-keys.md").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_page_of_another_origin_uploads_by_a_presigned_url() {
    let storage = StorageNetwork::start(Network::start().await.unwrap(), 3, 3_600).await.unwrap();
    storage.create_vault().await.unwrap();
    let server = S3Server::start(&storage.owner).await.unwrap();
    run(&storage, &python("s3_browser.py", &[&server.url, &free_port().unwrap().to_string()])).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_presigned_url_carries_its_headers_in_the_query() {
    let storage = StorageNetwork::start(Network::start().await.unwrap(), 3, 3_600).await.unwrap();
    storage.create_vault().await.unwrap();
    let server = S3Server::start(&storage.owner).await.unwrap();
    run(&storage, &python("s3_presigned.py", &[&server.url])).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_guide_to_versions_works_as_written() {
    run_page("docs/guides/s3-versions.md").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_guide_works_as_written() {
    let printed = run_page("docs/guides/s3.md").await;
    assert!(printed.contains("people/ann.json  {") && !printed.contains("people/bo.json  {"), "{printed}");
}

#[tokio::test(flavor = "multi_thread")]
async fn stock_clients_work_through_two_servers_and_a_restart() {
    let mut storage = StorageNetwork::start(Network::start().await.unwrap(), 3, 3_600).await.unwrap();
    storage.create_vault_with(FREES_AT_ONCE).await.unwrap();
    let other = iono_e2e::Iono::new(storage.network.dir().join("other")).unwrap();
    let copied =
        std::process::Command::new("cp").arg("-aT").args([storage.owner.home(), other.home()]).status();
    assert!(copied.unwrap().success());
    let mut servers =
        [S3Server::start(&storage.owner).await.unwrap(), S3Server::start(&other).await.unwrap()];
    for path in ["v1/index", "backup/photos/film.mp4"] {
        let status = reqwest::get(format!("{}/{path}", servers[0].url)).await.unwrap().status();
        assert!([401, 403].contains(&status.as_u16()), "{path}: {status}");
    }

    run(&storage, &boto3("before_restart", &servers)).await;
    servers[0].kill().await;
    storage.storage(&["recover"]).await.unwrap();
    servers[0] = S3Server::start(&storage.owner).await.unwrap();
    run(&storage, &boto3("after_restart", &servers)).await;

    // Four files share a slice. Once two are left, they move to a smaller one.
    let put =
        "mkdir -p few/gone; for name in a b gone/c gone/d; do head -c 500000 /dev/urandom > few/$name; done
        $IONO storage put few few >&2";
    let billed = async |commands: &str| {
        run(&storage, &format!("{commands}\n{SLICES}")).await.trim().parse::<u64>().unwrap()
    };
    let before = billed(put).await;
    let after = billed("$IONO storage rm --recursive few/gone >&2; rm -r few/gone").await;
    assert!(before - after > 999_000, "{before} {after}");
    let fetched = storage.network.dir().join("fetched");
    other.json(&["storage", "get", "few", fetched.to_str().unwrap()]).await.unwrap();
    run(&storage, "diff -r few fetched").await;

    storage.holders[0].kill().await;
    run(&storage, &boto3("without_holders", &servers)).await;
    assert!(servers[0].terminate().await.unwrap().success());
}

#[tokio::test(flavor = "multi_thread")]
async fn versions_are_kept_until_their_rules_end_them() {
    let mut storage = StorageNetwork::start(Network::start().await.unwrap(), 3, 3_600).await.unwrap();
    // The test opens the vault itself, to say what day it is. So it needs an owner whose key it knows.
    let wallet = storage.network.fresh_key();
    storage.owner = storage.network.user("known", Some(&wallet)).await.unwrap();
    storage.owner.json(&["faucet", "--amount", "100"]).await.unwrap();
    storage.indexer = storage.standby().await.unwrap();
    storage.create_vault().await.unwrap();
    let mut server = S3Server::start(&storage.owner).await.unwrap();
    run(&storage, &python("s3_versions.py", &[&server.url, "write"])).await;
    server.terminate().await.unwrap();
    storage.storage(&["snapshot"]).await.unwrap();

    let network = &storage.network;
    let client = Client::builder([network.anvil.url().parse().unwrap()], network.book.clone());
    let client = client.signer(wallet.clone()).connect().await.unwrap();
    let folder = network.dir().join("other-machine");
    let access = Access { client, wallet, name: "default".to_owned(), folder, slice_mib: 16 };
    let vault = Arc::new(Vault::open(&access).await.unwrap());
    let began_at = unix_now();
    for (day, expected, what) in [
        (2, 0, "nothing"),
        (4, 2, "the current logs"),
        (6, 1, "the upload"),
        (11, 2, "the two oldest notes"),
        (22, 4, "three versions of logs, and a marker between two of them"),
        (22, 0, "nothing, since the bucket was searched on that day"),
        (23, 2, "the markers of the logs"),
        (365, 0, "nothing"),
    ] {
        let removed = iono_s3::expire(&vault, began_at + day * DAY).await.unwrap();
        assert_eq!(removed, expected, "day {day} removes {what}");
    }
    vault.close().await;

    let server = S3Server::start(&storage.owner).await.unwrap();
    run(&storage, &python("s3_versions.py", &[&server.url, "read"])).await;
}

mod smoke {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn a_limited_key_does_only_what_it_may_until_it_is_revoked() {
        let storage = StorageNetwork::start(Network::start().await.unwrap(), 3, 3_600).await.unwrap();
        storage.create_vault().await.unwrap();
        let script = repo_root().unwrap().join("e2e/tests/e2e/storage/s3_keys.py");
        run(&storage, &format!("python3 '{}' {}", script.display(), free_port().unwrap())).await;
    }
}
