//! An object with more slices than one commit can name. The test lowers that number, so that megabytes are enough.

use std::sync::Arc;

use iono_client::Client;
use iono_e2e::Network;
use iono_e2e::storage::StorageNetwork;
use iono_storage::{Access, Vault, Writer};

use super::Scene;

const MAX_RECORD_SLICES: usize = 2;

#[tokio::test(flavor = "multi_thread")]
async fn an_object_with_continuations_is_read_whole_and_freed_whole() {
    let mut storage = StorageNetwork::start(Network::start().await.unwrap(), 3, 3_600).await.unwrap();
    let wallet = storage.network.fresh_key();
    storage.owner = storage.network.user("known", Some(&wallet)).await.unwrap();
    storage.owner.json(&["faucet", "--amount", "100"]).await.unwrap();
    storage.indexer = storage.standby().await.unwrap();
    let scene = Scene::with(storage).await;
    let network = &scene.storage.network;
    let client = Client::builder([network.anvil.url().parse().unwrap()], network.book.clone());
    let client = client.signer(wallet.clone()).connect().await.unwrap();
    let folder = network.dir().join("other-machine");
    let access = Access { client, wallet, name: "default".to_owned(), folder, slice_mib: 2 };
    let vault = Arc::new(Vault::open(&access).await.unwrap());

    // Six slices get checkpoints. The seventh and a tail are committed with the object.
    scene.shell("head -c 14M /dev/urandom > disk").await;
    let content = std::fs::read(scene.folder.join("disk")).unwrap();
    let writer = Writer::new(Arc::clone(&vault)).await.unwrap();
    let mut writer = writer.with_max_record_slices(MAX_RECORD_SLICES);
    writer.put("backup/disk".parse().unwrap(), content.as_slice(), &|_| {}).await.unwrap();
    writer.flush().await.unwrap();
    let count_continuations = async || {
        vault.refresh().await.unwrap();
        vault.list_all("/continuations/").await.unwrap().len()
    };
    assert_eq!(count_continuations().await, 3);

    assert_eq!(scene.run("put disk backup", 0).await["sent_bytes"], 0);
    scene.run("snapshot", 0).await;
    std::fs::remove_dir_all(scene.storage.owner.home().join("storage")).unwrap();
    assert_eq!(scene.run("ls backup", 0).await[0]["size"], content.len());
    scene.run("get backup/disk copy", 0).await;
    scene.shell("cmp disk copy").await;

    let before = scene.shell("date -u +%FT%TZ; sleep 1").await;
    scene.run("rm backup/disk", 0).await;
    assert_eq!(count_continuations().await, 0);
    let shortened = scene.run("init --undo-days 7 --forget-older", 0).await;
    assert_eq!(shortened["undo"]["kept_bytes"], 0, "a slice is not freed");
    scene.run(&format!("get --at {before} backup/disk earlier"), 0).await;
    scene.shell("cmp disk earlier").await;
}
