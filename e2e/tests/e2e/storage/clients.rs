//! What the owner's own machines show: with a shared or deleted cache, without a network, and with only the key.

use std::path::Path;
use std::time::{Duration, Instant};

use futures::future::join_all;
use iono_e2e::s3::S3Server;
use iono_e2e::storage::{PRICE, StorageNetwork, files_in};
use iono_e2e::{Iono, Network};
use iono_testkit::eventually;
use nix::sys::signal::Signal;
use serde_json::json;
use tokio::net::{TcpListener, TcpStream};
use tokio::process::Command;
use tokio::task::{JoinHandle, JoinSet};

const WAIT: Duration = Duration::from_secs(120);
/// The exit codes of `iono` for a missing object, and for providers that do not answer.
const EXIT_NOT_FOUND: i32 = 7;
const EXIT_NO_ANSWER: i32 = 8;

#[derive(Debug, PartialEq, Eq)]
struct Response {
    status: u16,
    body: String,
}

impl Response {
    fn ok(body: &str) -> Self {
        Self { status: 200, body: body.to_owned() }
    }
}

async fn vault(holders: u32) -> StorageNetwork {
    let storage = StorageNetwork::start(Network::start().await.unwrap(), holders, 3_600).await.unwrap();
    storage.create_vault().await.unwrap();
    storage
}

/// A home with the owner's key and settings, and nothing of its vaults.
async fn new_machine(storage: &StorageNetwork) -> Iono {
    let machine = Iono::new(storage.network.dir().join("new-machine")).unwrap();
    let copied = Command::new("cp").arg("-aT").args([storage.owner.home(), machine.home()]).status().await;
    assert!(copied.unwrap().success());
    std::fs::remove_dir_all(machine.home().join("storage")).unwrap();
    machine
}

fn text(path: &Path) -> &str {
    path.to_str().unwrap()
}

async fn put(storage: &StorageNetwork, vault: &str, name: &str, content: &str) {
    let file = storage.network.dir().join("upload");
    std::fs::write(&file, content).unwrap();
    storage.storage(&["--vault", vault, "put", text(&file), name]).await.unwrap();
}

async fn get(machine: &Iono, vault: &str, name: &str) -> String {
    let output = machine.output(&["storage", "--vault", vault, "get", name, "-"]).await.unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// Sends a request with these further options of curl.
async fn request(server: &S3Server, path: &str, options: &[&str]) -> Response {
    request_with_hash(server, path, "UNSIGNED-PAYLOAD", options).await
}

/// Does the same, and signs this hash for the body.
async fn request_with_hash(server: &S3Server, path: &str, sha256: &str, options: &[&str]) -> Response {
    let mut curl = Command::new("curl");
    curl.args(["--silent", "--show-error", "--noproxy", "*", "--write-out", "\n%{http_code}"]);
    curl.args(["--aws-sigv4", "aws:amz:us-east-1:s3"]);
    curl.arg("--header").arg(format!("x-amz-content-sha256: {sha256}"));
    curl.arg("--user").arg(format!("{}:{}", server.access_key, server.secret_key));
    let output = curl.args(options).arg(format!("{}/{path}", server.url)).output().await.unwrap();
    assert!(output.status.success(), "{output:?}");
    let printed = String::from_utf8(output.stdout).unwrap();
    let (body, status) = printed.rsplit_once('\n').unwrap();
    Response { status: status.parse().unwrap(), body: body.to_owned() }
}

/// The reads run at once, so that the server uses all its connections to the cache.
async fn assert_all_reads_give(server: &S3Server, name: &str, content: &str) {
    for response in join_all((0..40).map(|_| request(server, name, &[]))).await {
        assert_eq!(response, Response::ok(content), "{name}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_upload_needs_the_body_that_was_signed() {
    const SHA256_OF_ABC: &str = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";
    let storage = vault(3).await;
    put(&storage, "default", "files/key", "old").await;
    let server = S3Server::start(&storage.owner).await.unwrap();
    let upload = async |body: &str| {
        request_with_hash(&server, "files/key", SHA256_OF_ABC, &["--request", "PUT", "--data", body]).await
    };

    for wrong_body in ["abd", "abcd", ""] {
        let refused = upload(wrong_body).await;
        assert_eq!(refused.status, 400, "{wrong_body}");
        assert!(refused.body.contains("XAmzContentSHA256Mismatch"), "{refused:?}");
    }
    assert_eq!(request(&server, "files/key", &[]).await, Response::ok("old"));

    assert_eq!(upload("abc").await, Response::ok(""));
    assert_eq!(request(&server, "files/key", &[]).await, Response::ok("abc"));
}

/// Takes the port of the stopped indexer, answers nothing there, and counts who asks.
async fn assert_a_hung_indexer_is_seldom_asked(storage: &StorageNetwork, server: &S3Server) {
    let (_, address) = storage.indexer.endpoint.split_once('@').unwrap();
    let listener = TcpListener::bind(address).await.unwrap();
    let start = Instant::now();
    let mut reads = std::pin::pin!(async {
        for _ in 0..20 {
            assert_eq!(request(server, "files/key", &[]).await, Response::ok("old"));
        }
    });
    let mut connections = Vec::new();
    loop {
        tokio::select! {
            () = &mut reads => break,
            accepted = listener.accept() => connections.push(accepted.unwrap()),
        }
    }
    // Two requests show that it is silent, and then it gets one in 30 seconds.
    let allowed = 2 + start.elapsed().as_secs() as usize / 30;
    assert!(connections.len() <= allowed, "{} requests in {:?}", connections.len(), start.elapsed());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_server_that_reaches_too_few_answers_503_and_skips_a_hung_indexer() {
    let mut storage = vault(4).await;
    let has_all_holders = async || {
        let status = storage.storage(&["status"]).await.unwrap();
        (status["holders"][3]["health"] == "healthy").then_some(())
    };
    eventually("the fourth holder", WAIT, has_all_holders).await.unwrap();
    put(&storage, "default", "files/key", "old").await;
    let machine = new_machine(&storage).await;
    let server = S3Server::start(&machine).await.unwrap();
    assert_eq!(request(&server, "files/key", &[]).await, Response::ok("old"));
    storage.indexer.kill().await;
    assert_a_hung_indexer_is_seldom_asked(&storage, &server).await;
    storage.indexer.start(None).await.unwrap();

    // The other three holders acknowledge a write that the first one misses.
    storage.holders[0].kill().await;
    put(&storage, "default", "files/fresh", "new").await;
    storage.indexer.kill().await;
    join_all(storage.holders.iter_mut().map(|holder| holder.kill())).await;
    let assert_nothing_is_known = async || {
        for path in ["files/fresh", "files?list-type=2", "other/key", ""] {
            let response = request(&server, path, &[]).await;
            assert_eq!(response.status, 503, "{path}: {response:?}");
        }
        assert_eq!(request(&server, "files/key", &["--head"]).await.status, 503);
        let (code, message) = machine.expect_failure(&["storage", "get", "files/fresh", "-"]).await.unwrap();
        assert_eq!(code, EXIT_NO_ANSWER, "{message}");
    };
    assert_nothing_is_known().await;
    storage.holders[0].start(None).await.unwrap();
    assert_nothing_is_known().await;

    // Two of four holders are enough, without the indexer.
    storage.holders[1].start(None).await.unwrap();
    let answer = async || Some(request(&server, "files/fresh", &[]).await).filter(|got| got.status != 503);
    assert_eq!(eventually("an answer", WAIT, answer).await.unwrap(), Response::ok("new"));
    assert_eq!(request(&server, "files/never", &[]).await.status, 404);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_server_does_not_wait_for_hung_holders_at_each_read() {
    /// How long one request waits for a holder.
    const PEER_TIMEOUT: Duration = Duration::from_secs(15);
    let storage = vault(3).await;
    put(&storage, "default", "files/key", "old").await;
    let server = S3Server::start(&storage.owner).await.unwrap();
    let signal_holders = |signal| {
        for holder in &storage.holders {
            holder.daemon.as_ref().unwrap().signal(signal).unwrap();
        }
    };

    // The indexer still confirms the cache, so each read gets as far as the data.
    signal_holders(Signal::SIGSTOP);
    let fails_without_waiting = async || {
        let start = Instant::now();
        let response = request(&server, "files/key", &[]).await;
        assert!(response.status == 503 && response.body.contains("no holder gives piece"), "{response:?}");
        (start.elapsed() < PEER_TIMEOUT).then_some(())
    };
    eventually("a read that waits for no holder", 3 * WAIT, fails_without_waiting).await.unwrap();

    signal_holders(Signal::SIGCONT);
    let answer = async || Some(request(&server, "files/key", &[]).await).filter(|got| got.status != 503);
    assert_eq!(eventually("an answer", WAIT, answer).await.unwrap(), Response::ok("old"));
}

/// Has a machine reach the chain only through the returned task.
async fn relay_chain(machine: &Iono, chain_port: u16) -> JoinHandle<()> {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let chain = format!("127.0.0.1:{chain_port}");
    let file = machine.home().join("config.toml");
    let config = std::fs::read_to_string(&file).unwrap();
    assert!(config.contains(&chain), "{config}");
    std::fs::write(file, config.replace(&chain, &listener.local_addr().unwrap().to_string())).unwrap();
    tokio::spawn(async move {
        let mut connections = JoinSet::new();
        while let Ok((mut client, _)) = listener.accept().await {
            let mut server = TcpStream::connect(&chain).await.unwrap();
            connections.spawn(async move { tokio::io::copy_bidirectional(&mut client, &mut server).await });
        }
    })
}

#[tokio::test(flavor = "multi_thread")]
async fn a_server_without_the_chain_does_not_believe_a_dismissed_indexer_for_long() {
    let storage = vault(3).await;
    put(&storage, "default", "files/key", "old").await;
    let machine = new_machine(&storage).await;
    let relay = relay_chain(&machine, storage.network.anvil.port()).await;
    let server = S3Server::start(&machine).await.unwrap();
    relay.abort();

    let successor = storage.standby().await.unwrap();
    storage.storage(&["init", "--indexer", &successor.endpoint]).await.unwrap();
    put(&storage, "default", "files/key", "new").await;
    let is_new = async || {
        tokio::time::sleep(Duration::from_secs(2)).await;
        (request(&server, "files/key", &[]).await == Response::ok("new")).then_some(())
    };
    eventually("the new content", 2 * WAIT, is_new).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn the_key_alone_finds_all_its_vaults() {
    let mut storage = vault(3).await;
    let indexer = &storage.indexer.endpoint;
    let init = ["--vault", "photos", "init", "--deposit", "20", "--indexer", indexer, "--max-price", PRICE];
    let created = storage.storage(&init).await.unwrap();
    let fund = created["fund"].as_str().unwrap();
    put(&storage, "photos", "files/only", "the only copy").await;

    let machine = new_machine(&storage).await;
    let (code, message) = machine.expect_failure(&["storage", "--vault", "fotos", "ls"]).await.unwrap();
    assert!(code == EXIT_NOT_FOUND && message.contains("iono storage vaults"), "{message}");
    // The id opens the vault, and neither renames it nor makes another.
    let short_id = &fund[2..10];
    assert_eq!(get(&machine, short_id, "files/only").await, "the only copy");
    assert_eq!(machine.json(&["storage", "--vault", short_id, "init"]).await.unwrap()["fund"], fund);
    let vaults = machine.json(&["storage", "vaults"]).await.unwrap();
    let listed = vaults.as_array().unwrap().iter().map(|vault| json!([vault["name"], vault["objects"]]));
    assert_eq!(Vec::from_iter(listed), [json!(["default", 0]), json!(["photos", 1])], "{vaults}");

    // A vault that cannot be read is listed by its fund.
    join_all(storage.holders.iter_mut().map(|holder| holder.kill())).await;
    std::fs::remove_dir_all(machine.home().join("storage")).unwrap();
    let vaults = machine.json(&["storage", "vaults"]).await.unwrap();
    assert!(vaults[1]["fund"] == fund && vaults[1]["problem"].is_string(), "{vaults}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_large_folder_is_not_hidden_by_an_object_of_its_name() {
    /// This is more than one page of a listing, and more than one commit.
    const FILES: usize = 1_100;
    let storage = vault(3).await;
    let path = |name: &str| storage.network.dir().join(name);
    std::fs::create_dir(path("many")).unwrap();
    for number in 0..FILES {
        std::fs::write(path(&format!("many/{number}")), "").unwrap();
    }
    storage.storage(&["put", text(&path("many")), "files/many"]).await.unwrap();
    put(&storage, "default", "files/many", "an object").await;
    assert_eq!(storage.storage(&["ls"]).await.unwrap().as_array().unwrap().len(), FILES + 1);

    let alone = storage.storage(&["get", "files/many", text(&path("alone"))]).await.unwrap();
    let warning = json!([r#"the folder of the same name; "files/many/" takes the 1100 in it"#]);
    assert_eq!(alone["skipped"], warning);
    assert_eq!(std::fs::read_to_string(path("alone")).unwrap(), "an object");

    let bucket = path("bucket");
    let (_, message) =
        storage.owner.expect_failure(&["storage", "get", "files", text(&bucket)]).await.unwrap();
    let expected = r#"1 of 1101 objects were not written; "files/many" has the name of a folder"#;
    assert!(message.contains(expected), "{message}");
    assert_eq!(files_in(&bucket.join("many")).unwrap().len(), FILES);

    assert_eq!(storage.storage(&["rm", "--recursive", "files/many"]).await.unwrap()["skipped"], warning);
    assert_eq!(storage.storage(&["rm", "--recursive", "files/many/"]).await.unwrap()["objects"], FILES);
    assert_eq!(storage.storage(&["ls"]).await.unwrap(), json!([]));
    let listed = storage.owner.output(&["storage", "ls", "missing"]).await.unwrap();
    let note = String::from_utf8_lossy(&listed.stderr);
    assert!(listed.status.success() && note.contains("no objects were found"), "{note}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_server_stays_right_beside_a_recovery_and_without_its_cache() {
    let storage = vault(3).await;
    put(&storage, "default", "files/key", "old").await;
    let server = S3Server::start(&storage.owner).await.unwrap();
    assert_eq!(request(&server, "files/key", &[]).await, Response::ok("old"));

    storage.storage(&["recover"]).await.unwrap();
    for name in ["files/key", "files/added"] {
        let stored = request(&server, name, &["--request", "PUT", "--data", "by the server"]).await;
        assert_eq!(stored, Response::ok(""));
        assert_all_reads_give(&server, name, "by the server").await;
    }
    assert_eq!(get(&storage.owner, "default", "files/key").await, "by the server");

    let later_server = S3Server::start(&storage.owner).await.unwrap();
    std::fs::remove_dir_all(storage.owner.home().join("storage")).unwrap();
    assert_all_reads_give(&later_server, "files/key", "by the server").await;
    put(&storage, "default", "files/key", "by a command").await;
    assert_all_reads_give(&server, "files/key", "by a command").await;
    assert_all_reads_give(&later_server, "files/key", "by a command").await;
}
