//! S3 with stock clients.

use iono_e2e::Network;
use iono_e2e::s3::S3Server;
use iono_e2e::storage::StorageNetwork;
use iono_testkit::guide::Guide;
use iono_testkit::{binary, cache_dir, repo_root};

/// Runs shell commands as the owner, in the guide's folder.
fn run(guide: &Guide, storage: &StorageNetwork, commands: &str) -> String {
    let (home, boto3) = (storage.owner.home().display(), cache_dir().unwrap().join("boto3"));
    let start = format!(
        "unset ${{!AWS_*}} ${{!RCLONE_*}}\n\
         export IONO_HOME='{home}' PYTHONPATH='{}' XDG_CACHE_HOME=$PWD/cache AWS_EC2_METADATA_DISABLED=true",
        boto3.display()
    );
    tokio::task::block_in_place(|| guide.run(&format!("{start}\n{commands}"))).unwrap()
}

fn boto3(step: &str, servers: &[S3Server; 2]) -> String {
    let script = repo_root().unwrap().join("e2e/tests/e2e/s3.py");
    format!(
        "settings=$(iono storage serve --port 7430 --settings); eval \"$settings\"\npython3 '{}' {step} {} {}",
        script.display(),
        servers[0].url,
        servers[1].url
    )
}

/// Prints the bytes of the slices that are not freed, by the owner's index.
const SLICES: &str = concat!(
    "python3 '",
    env!("CARGO_MANIFEST_DIR"),
    "/tests/e2e/slice_bytes.py' $IONO_HOME/storage/*/index.db"
);

#[tokio::test(flavor = "multi_thread")]
async fn stock_clients_work_through_two_servers_and_a_restart() {
    let mut storage = StorageNetwork::start(Network::start().await.unwrap(), 3, 3_600).await.unwrap();
    storage.create_vault().await.unwrap();
    let other = iono_e2e::Iono::new(storage.network.dir().join("other")).unwrap();
    let copied =
        std::process::Command::new("cp").arg("-aT").args([storage.owner.home(), other.home()]).status();
    assert!(copied.unwrap().success());
    let mut servers =
        [S3Server::start(&storage.owner).await.unwrap(), S3Server::start(&other).await.unwrap()];
    let port = format!("--port {}", servers[0].url.rsplit(':').next().unwrap());
    let guide = Guide::open("docs/guides/s3.md", &[("--port 7430", &port)]).unwrap();
    guide.program("iono", &binary("iono").unwrap()).unwrap();

    for section in ["Clients", "Files by hash"] {
        run(&guide, &storage, &guide.section(section, "sh").unwrap());
    }
    let found = run(&guide, &storage, &guide.section("Queries", "sh").unwrap());
    assert!(found.contains("people/ann.json  {") && !found.contains("bo.json"), "{found}");
    for path in ["v1/index", "backup/photos/film.mp4"] {
        let status = reqwest::get(format!("{}/{path}", servers[0].url)).await.unwrap().status();
        assert!([401, 403].contains(&status.as_u16()), "{path}: {status}");
    }

    run(&guide, &storage, &boto3("before_restart", &servers));
    servers[0].kill().await;
    storage.storage(&["recover"]).await.unwrap();
    servers[0] = S3Server::start(&storage.owner).await.unwrap();
    run(&guide, &storage, &boto3("after_restart", &servers));

    // Four files share a slice. Once two are left, they move to a smaller one.
    let put =
        "mkdir -p few/gone; for name in a b gone/c gone/d; do head -c 500000 /dev/urandom > few/$name; done
        iono storage put few few >&2";
    let billed = |commands: &str| {
        run(&guide, &storage, &format!("{commands}\n{SLICES}")).trim().parse::<u64>().unwrap()
    };
    let (before, after) = (billed(put), billed("iono storage rm --recursive few/gone >&2; rm -r few/gone"));
    assert!(before - after > 999_000, "{before} {after}");
    let fetched = guide.folder().join("fetched");
    other.json(&["storage", "get", "few", fetched.to_str().unwrap()]).await.unwrap();
    run(&guide, &storage, "diff -r few fetched");

    storage.holders[0].kill().await;
    run(&guide, &storage, &boto3("without_holders", &servers));
    assert!(servers[0].terminate().await.unwrap().success());
}
