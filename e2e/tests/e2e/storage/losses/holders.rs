//! Holders that are full, that leave audits unanswered, or that come back after their repair.

use std::collections::BTreeMap;

use iono_e2e::s3::S3Server;
use iono_e2e::storage::StorageNetwork;
use iono_testkit::http::metric;
use iono_time::DAY;
use serde_json::Value;

use crate::storage::accounts::*;
use crate::storage::write;

/// More than any disk has.
const ALL_MIB: &str = "1000000000";
const FILES: usize = 6;

async fn set_reserve(storage: &mut StorageNetwork, place: usize, mib: &str) {
    storage.holders[place].set("storage.reserve_mib", mib).unwrap();
    storage.holders[place].start(None).await.unwrap();
}

async fn put_files(storage: &StorageNetwork) {
    for number in 0..FILES {
        put(storage, &format!("file-{number}"), 10_000).await;
    }
}

/// The number of each slice's copies that are in use and have their file.
fn copies(storage: &StorageNetwork) -> Vec<usize> {
    let mut counts = BTreeMap::<_, usize>::new();
    for holder in &storage.holders {
        let files = holder.pieces().unwrap();
        for root in sql(holder, "SELECT LOWER(HEX(root)) FROM pieces WHERE is_live") {
            let root = root.as_str().unwrap().to_owned();
            let has_file = files.iter().any(|file| file.ends_with(&root));
            *counts.entry(root).or_default() += usize::from(has_file);
        }
    }
    counts.into_values().collect()
}

/// Kills the holder with the most pieces, waits for their repair, and returns its place.
async fn lose_a_holder(storage: &mut StorageNetwork) -> usize {
    let pieces = |place: &usize| storage.holders[*place].pieces().unwrap().len();
    let place = (0..storage.holders.len()).max_by_key(pieces).unwrap();
    storage.holders[place].kill().await;
    let is_repaired =
        |vault: &Value| vault["holders"][(place + 1).to_string()] == "silent" && vault["min_replicas"] == 3;
    storage.until_indexed("the repair", is_repaired).await.unwrap();
    place
}

#[tokio::test(flavor = "multi_thread")]
async fn a_full_holder_is_replaced_when_a_provider_has_room() {
    let mut storage = network(6, 3_600, &[]).await;
    set_reserve(&mut storage, 5, ALL_MIB).await;
    let fund = create_vault(&storage, "50", &[]).await;
    put_files(&storage).await;
    let server = S3Server::start(&storage.owner).await.unwrap();
    for place in 0..3 {
        set_reserve(&mut storage, place, ALL_MIB).await;
    }
    let later = write(storage.network.dir(), "later", 100);
    let (body, status) = s3(&server, "later", Some(later.as_ref())).await;
    assert!(status == 507 && body.contains("InsufficientStorage"), "{status} {body}");
    let (_, message) = storage.owner.expect_failure(&["storage", "put", &later, BUCKET]).await.unwrap();
    assert!(message.contains("no room"), "{message}");
    assert_eq!(s3(&server, "file-1", None).await.1, 200);
    remove(&storage, "file-0").await;

    set_reserve(&mut storage, 5, "16").await;
    let is_replaced = |vault: &Value| {
        vault["holders"]["6"] == "healthy" && vault["holders"].as_object().unwrap().len() == 5
    };
    let vault = storage.until_indexed("the replacement", is_replaced).await.unwrap();
    let gone = (0..3).find(|place| vault["holders"][(place + 1).to_string()].is_null()).unwrap();
    assert_eq!(vault["min_replicas"], 3);
    let mut ending = channels(&storage, fund).await;
    ending.retain(|channel| !channel.closesAt.is_zero());
    assert!(ending.len() == 1 && ending[0].key.payee.to::<usize>() == gone + 1, "{ending:?}");
    storage.holders[gone].kill().await;
    until(&storage, "a PUT", async || {
        (s3(&server, "later", Some(later.as_ref())).await.1 == 200).then_some(())
    })
    .await;
    assert_all_is_readable(&storage).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lost_database_pays_for_released_copies_and_for_freed_repairs() {
    let mut storage = network(4, 5, &[]).await;
    create_vault(&storage, "50", &[]).await;
    put_files(&storage).await;
    let place = lose_a_holder(&mut storage).await;
    storage.holders[place].start(None).await.unwrap();
    until(&storage, "the release", async || (copies(&storage) == [3; FILES]).then_some(())).await;
    for number in 0..FILES / 2 {
        remove(&storage, &format!("file-{number}")).await;
    }
    storage.indexer.lose_data().await.unwrap();
    storage.indexer.start(None).await.unwrap();
    storage.storage(&["recover"]).await.unwrap();
    let billed = |holder| sql(holder, "SELECT journal_bytes + piece_bytes FROM vaults").remove(0);
    let agree = async || {
        let status = storage.storage(&["status"]).await.ok()?;
        let mut holders = storage.holders.iter().enumerate();
        holders.all(|(place, holder)| status["holders"][place]["bytes"] == billed(holder)).then_some(())
    };
    until(&storage, "the rent for all that the holders keep", agree).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn surplus_copies_are_released_and_never_the_last_ones() {
    let mut storage = network(4, 5, &[]).await;
    create_vault(&storage, "50", &[]).await;
    put_files(&storage).await;
    let until_three_copies = async |storage: &StorageNetwork| {
        let are_three = async || {
            let counts = copies(storage);
            assert!(counts.len() == FILES && counts.iter().all(|count| *count >= 3), "{counts:?}");
            (counts == [3; FILES]).then_some(())
        };
        until(storage, "the release", are_three).await;
    };
    let files = |storage: &StorageNetwork| -> usize {
        storage.holders.iter().map(|holder| holder.pieces().unwrap().len()).sum()
    };
    let place = lose_a_holder(&mut storage).await;
    let with_surplus = files(&storage);
    storage.holders[place].start(None).await.unwrap();
    until_three_copies(&storage).await;
    assert!(files(&storage) == with_surplus && with_surplus > 3 * FILES, "a released copy stays for 30 days");
    let have_expired = async || {
        storage.network.anvil.advance(4 * DAY).await.unwrap();
        (files(&storage) == 3 * FILES).then_some(())
    };
    until(&storage, "the expiry", have_expired).await;

    // The next one comes back with its list of pieces, and without their files.
    let place = lose_a_holder(&mut storage).await;
    storage.holders[place].pieces().unwrap().iter().for_each(|piece| std::fs::remove_file(piece).unwrap());
    storage.holders[place].start(None).await.unwrap();
    let is_found_out = async || {
        let live = sql(&storage.holders[place], "SELECT 1 FROM pieces WHERE is_live");
        live.is_empty().then_some(())
    };
    until(&storage, "its audit", is_found_out).await;
    until_three_copies(&storage).await;
    assert_all_is_readable(&storage).await;
}

/// Repairs cost the owner money, so only the first silence may cause any.
#[tokio::test(flavor = "multi_thread")]
async fn a_holder_that_is_silent_again_and_again_keeps_its_place_and_costs_one_repair() {
    let mut storage = network(4, 5, &[]).await;
    create_vault(&storage, "50", &[]).await;
    put(&storage, "file", 1_000).await;
    let place = lose_a_holder(&mut storage).await;
    let metrics = format!("http://127.0.0.1:{}/metrics", storage.indexer.metrics);
    let repaired_bytes = || metric(&metrics, "iono_indexer_repaired_bytes_total");
    let after_first = until(&storage, "the count of the repair", repaired_bytes).await;
    let has_health =
        |health: &'static str| move |vault: &Value| vault["holders"][(place + 1).to_string()] == health;
    for _ in 0..3 {
        storage.holders[place].start(None).await.unwrap();
        storage.until_indexed("its return", has_health("healthy")).await.unwrap();
        until(&storage, "the release", async || (copies(&storage) == [3]).then_some(())).await;
        storage.holders[place].kill().await;
        storage.until_indexed("the silence", has_health("silent")).await.unwrap();
    }
    assert_eq!(repaired_bytes().await, Some(after_first));
    assert_all_is_readable(&storage).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_index_blames_nobody_for_moved_copies_and_saves_released_ones() {
    let mut storage = network(4, 5, &[]).await;
    create_vault(&storage, "50", &[]).await;
    put(&storage, "file", 1_000).await;
    let place = lose_a_holder(&mut storage).await;
    storage.holders[place].start(None).await.unwrap();
    until(&storage, "the release", async || (copies(&storage) == [3]).then_some(())).await;
    // The holder does this after 30 days. The journal still names it for the piece.
    sql(&storage.holders[place], "DELETE FROM pieces");
    super::lose_database(&mut storage).await;
    storage.storage(&["recover"]).await.unwrap();
    storage.until_indexed("all copies", |vault| vault["min_replicas"] == 3).await.unwrap();
    let metrics = format!("http://127.0.0.1:{}/metrics", storage.indexer.metrics);
    for name in ["iono_indexer_failed_audits_total", "iono_indexer_repaired_bytes_total"] {
        assert_eq!(metric(&metrics, name).await.unwrap_or(0), 0, "{name}");
    }

    // A dishonest indexer has released every copy.
    storage.indexer.kill().await;
    for holder in &storage.holders {
        sql(holder, "UPDATE pieces SET is_released = 1");
    }
    let status = storage.storage(&["status"]).await.unwrap();
    assert!(status["problem"].as_str().unwrap().contains("told to delete"), "{status}");
    super::lose_database(&mut storage).await;
    storage.storage(&["recover"]).await.unwrap();
    until(&storage, "the copies' return", async || (copies(&storage) == [3]).then_some(())).await;
    assert_all_is_readable(&storage).await;
}

/// A new index forgives missing copies, and must not pay for them. A standby begins in the same way.
#[tokio::test(flavor = "multi_thread")]
async fn a_new_index_pays_nothing_for_data_that_a_holder_has_deleted() {
    let mut storage = network(3, 3_600, &[]).await;
    create_vault(&storage, "50", &[]).await;
    put(&storage, "file", MEGABYTE).await;
    let before = until_paid(&storage).await;
    storage.indexer.kill().await;
    pass_days(&storage, 5).await;
    sql(&storage.holders[0], "DELETE FROM pieces");
    sql(&storage.holders[0], "UPDATE vaults SET piece_bytes = 1000000");
    super::lose_database(&mut storage).await;
    storage.storage(&["recover"]).await.unwrap();

    // Five days of a megabyte cost 67 cents.
    until_each(&storage, "the rent", |place, now| place == 0 || now.paid > before[place].paid + 0.6).await;
    until(&storage, "the repair", async || (copies(&storage) == [3]).then_some(())).await;
    let repaired = accounts(&storage).await;
    let all = until_each(&storage, "more rent", |place, now| now.paid > repaired[place].paid).await;
    assert!(all[0].paid < before[0].paid + TOLERANCE, "{before:?}\n{all:?}");
}

/// The holder answers heartbeats all the time. Of its many pieces it cannot read one, and says "try later" for that.
#[tokio::test(flavor = "multi_thread")]
async fn unanswered_audits_expel_nobody_and_save_nobody() {
    /// A holder fails after three failed audits.
    const MORE_THAN_MAY_FAIL: u64 = 5;
    /// An audit asks for eight small pieces, so new questions would soon miss the unreadable one.
    const PIECES: usize = 12;

    let mut storage = network(3, 3_600, &[]).await;
    create_vault(&storage, "50", &[]).await;
    for number in 0..PIECES {
        put(&storage, &format!("file-{number}"), 100).await;
    }
    let piece = storage.holders[0].pieces().unwrap().remove(0);
    let storage_folder = storage.network.dir().to_owned();
    let aside = storage_folder.join("piece");
    // A link to itself takes the file's place in one step. A missing file would be a damaged piece.
    let make_unreadable = || {
        let link = storage_folder.join("link");
        std::fs::hard_link(&piece, &aside).unwrap();
        std::os::unix::fs::symlink(&piece, &link).unwrap();
        std::fs::rename(&link, &piece).unwrap();
    };
    let metrics = format!("http://127.0.0.1:{}/metrics", storage.indexer.metrics);
    let has_health = |health: &'static str| move |vault: &Value| vault["holders"]["1"] == health;

    make_unreadable();
    let were_unanswered = async || {
        let audits = metric(&metrics, "iono_indexer_unanswered_audits_total").await?;
        (audits >= MORE_THAN_MAY_FAIL).then_some(())
    };
    until(&storage, "unanswered audits", were_unanswered).await;
    assert_eq!(storage.indexer.json("status").await.unwrap()["vaults"][0]["holders"]["1"], "unreachable");
    std::fs::rename(&aside, &piece).unwrap();
    storage.until_indexed("the answer", has_health("healthy")).await.unwrap();
    let log = storage.indexer.daemon.as_ref().unwrap().logs();
    assert!(log.contains("an audit got no answer") && !log.contains("an audit failed"), "{log}");

    storage.indexer.set("indexer.silence_seconds", "10").unwrap();
    storage.indexer.start(None).await.unwrap();
    make_unreadable();
    storage.until_indexed("the end of the grace period", has_health("silent")).await.unwrap();
    assert_all_is_readable(&storage).await;
}

/// Opening a named pipe waits for a writer, as a read waits for a bad sector.
#[tokio::test(flavor = "multi_thread")]
async fn a_sector_that_fails_after_the_indexer_has_hung_up_costs_only_its_piece() {
    let mut storage = network(3, 3_600, &[]).await;
    create_vault(&storage, "50", &[]).await;
    put(&storage, "file", 100).await;
    let piece = storage.holders[0].pieces().unwrap().remove(0);
    let pipe = storage.network.dir().join("pipe");
    let replacement = storage.network.dir().join("replacement");
    nix::unistd::mkfifo(&pipe, nix::sys::stat::Mode::S_IRWXU).unwrap();
    std::fs::hard_link(&pipe, &replacement).unwrap();
    std::fs::rename(&replacement, &piece).unwrap();
    let is_unreachable = |vault: &Value| vault["holders"]["1"] == "unreachable";
    storage.until_indexed("an unanswered audit", is_unreachable).await.unwrap();
    storage.indexer.kill().await;

    // The waiting reads go on, and then find an empty file.
    std::fs::write(&replacement, "").unwrap();
    std::fs::rename(&replacement, &piece).unwrap();
    let _writer = std::fs::File::options().read(true).write(true).open(&pipe).unwrap();
    let is_marked = async || sql(&storage.holders[0], "SELECT 1 FROM pieces WHERE is_damaged").pop();
    until(&storage, "the holder's mark", is_marked).await;

    storage.indexer.start(None).await.unwrap();
    let is_repaired = |vault: &Value| vault["holders"]["1"] == "healthy" && vault["min_replicas"] == 3;
    storage.until_indexed("the repair", is_repaired).await.unwrap();
    assert_all_is_readable(&storage).await;
}

/// With every copy marked, no repair can help.
#[tokio::test(flavor = "multi_thread")]
async fn pieces_that_are_restored_under_running_holders_count_again() {
    let mut storage = network(3, 3_600, &[]).await;
    create_vault(&storage, "50", &[]).await;
    put(&storage, "file", 100).await;
    storage.until_indexed("all copies", |vault| vault["min_replicas"] == 3).await.unwrap();
    storage.indexer.kill().await;
    let pieces: Vec<_> = storage.holders.iter().flat_map(|holder| holder.pieces().unwrap()).collect();
    for piece in &pieces {
        std::fs::rename(piece, piece.with_extension("backup")).unwrap();
    }
    storage.indexer.start(None).await.unwrap();
    storage.until_indexed("the loss", |vault| vault["min_replicas"] == 0).await.unwrap();
    storage.indexer.kill().await;

    for piece in &pieces {
        std::fs::rename(piece.with_extension("backup"), piece).unwrap();
    }
    for place in 0..storage.holders.len() {
        assert_eq!(sql(&storage.holders[place], "SELECT is_damaged FROM pieces"), [1]);
        // The restart saves the hour until the holder reads the piece again.
        storage.holders[place].start(None).await.unwrap();
        let is_live = async || sql(&storage.holders[place], "SELECT 1 FROM pieces WHERE is_live").pop();
        until(&storage, "the end of the mark", is_live).await;
    }
    storage.indexer.start(None).await.unwrap();
    storage.until_indexed("the copies' return", |vault| vault["min_replicas"] == 3).await.unwrap();
    assert_all_is_readable(&storage).await;
}
