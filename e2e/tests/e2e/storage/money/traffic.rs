//! What holders earn by traffic, and what they and their readers cannot gain by it.

use std::ops::Range;
use std::os::unix::fs::FileExt as _;

use alloy::primitives::{B256, U256};
use iono_bindings::{IERC20, IEscrow, ITrafficPool};
use iono_e2e::storage::StorageNetwork;
use iono_storage_api::{Code, Dialer, Holder, ServiceError};
use iono_vault::{Endpoint, Piece, SigningKey, UNRECEIPTED_BYTES, VaultKeys};

use crate::storage::accounts::*;
use crate::storage::amount;

const DEAR_TRAFFIC: (&str, &str) = ("storage.traffic_price", PRICE);

/// Waits until the holders together have earned these dollars by traffic, and returns what each has.
async fn until_earned(storage: &StorageNetwork, least: f64) -> Vec<f64> {
    let earned = async || {
        let status = storage.storage(&["status"]).await.ok()?;
        let all = status["holders"].as_array()?.iter().map(|holder| amount(&holder["earned_by_traffic"]));
        Some(all.collect::<Vec<_>>()).filter(|all| all.iter().sum::<f64>() >= least)
    };
    until(storage, "the pay for traffic", earned).await
}

#[tokio::test(flavor = "multi_thread")]
async fn holders_win_their_part_of_the_pool_back() {
    let storage = network(3, 3_600, &[DEAR_TRAFFIC, ("storage.min_redeem_cents", "1")]).await;
    let (fund, anvil) =
        (create_vault(&storage, "50", &["--max-traffic-price", PRICE]).await, &storage.network.anvil);
    put(&storage, "file", 3 * MEGABYTE).await;
    until_paid(&storage).await;
    assert_all_is_readable(&storage).await;
    let earned = until_earned(&storage, 13.1).await;

    let escrow = IEscrow::new(storage.network.book.escrow, anvil.provider());
    let pool = ITrafficPool::new(storage.network.book.traffic_pool.unwrap(), anvil.provider());
    let (token, mut won) = (fund_of(&storage, fund).await.token, 0.0);
    let asset = IERC20::new(escrow.assetOf(token).call().await.unwrap(), anvil.provider());
    for (provider, earned) in (1_u64..).map(U256::from).zip(earned) {
        let prize = async || {
            // A holder that enters late needs the next cycle.
            anvil.advance(60).await.unwrap();
            let contributed = book(&storage).trafficOf(token, provider).call().await.unwrap().contributed;
            let standing = pool.standingOf(token, provider).call().await.unwrap();
            let claimed = dollars(contributed.saturating_sub(standing.credit + standing.unclaimed));
            ((claimed - 0.045 * earned).abs() < 0.001).then_some(claimed)
        };
        won += until(&storage, "the prize", prize).await;
    }
    let left = asset.balanceOf(*pool.address()).call().await.unwrap();
    assert!((0.59..0.6).contains(&won) && dollars(left) < 0.003, "{won} {left}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_holder_earns_nothing_by_the_repair_of_its_own_pieces() {
    let storage = network(3, 3_600, &[DEAR_TRAFFIC]).await;
    create_vault(&storage, "50", &["--max-traffic-price", PRICE]).await;
    for number in 0..8 {
        put(&storage, &format!("file-{number}"), MEGABYTE / 8).await;
    }
    until_paid(&storage).await;
    let is_repaired = async |place: usize| {
        let (holder, live) = (&storage.holders[place], "SELECT COUNT(*) FROM pieces WHERE is_live");
        (holder.pieces().unwrap().len() == 8 && sql(holder, live) == [8]).then_some(())
    };

    // One deletes its files.
    storage.holders[0].pieces().unwrap().iter().for_each(|piece| std::fs::remove_file(piece).unwrap());
    until(&storage, "the first repair", || is_repaired(0)).await;
    let earned = until_earned(&storage, 4.0).await;
    assert_eq!(earned[0], 0.0, "{earned:?}");

    // It keeps them, and no longer lists them. So it could send them for their repair.
    sql(&storage.holders[0], "UPDATE pieces SET is_damaged = 1");
    until(&storage, "the second repair", || is_repaired(0)).await;
    let earned = until_earned(&storage, 8.4).await;
    assert_eq!(earned[0], 0.0, "{earned:?}");
    assert_all_is_readable(&storage).await;
}

/// Reads and ends, before a receipt is signed.
async fn read_without_receipt(
    (key, endpoint, fund): (SigningKey, Endpoint, B256),
    piece: Piece,
    range: Range<u32>,
) -> Result<usize, ServiceError> {
    let read = move || {
        tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(async {
            Ok(Holder::new(&Dialer::new(&key, true)?, endpoint, fund)?.read(piece, range).await?.len())
        })
    };
    tokio::task::spawn_blocking(read).await?
}

/// Of the first holder.
fn first_piece(storage: &StorageNetwork) -> Piece {
    let first = |column: &str| sql(&storage.holders[0], &format!("SELECT {column} FROM pieces")).remove(0);
    let root = first("HEX(root)").as_str().unwrap().parse().unwrap();
    Piece { root, size: first("size").as_u64().unwrap() as u32 }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stranger_gets_no_piece_and_cannot_tell_whether_it_exists() {
    let storage = network(3, 3_600, &[]).await;
    let fund = create_vault(&storage, "50", &[]).await;
    put(&storage, "file", MEGABYTE / 8).await;

    let stranger = (SigningKey::random(), storage.holders[0].endpoint.parse().unwrap(), fund);
    for piece in [first_piece(&storage), Piece::of(b"never stored")] {
        let error = read_without_receipt(stranger.clone(), piece, 0..1).await.unwrap_err();
        assert_eq!(error.code, Code::Forbidden, "{error}");
    }
}

/// A vault with one piece of two megabytes, and what it takes to read from its first holder.
async fn vault_with_one_piece() -> (StorageNetwork, (SigningKey, Endpoint, B256)) {
    // A round forgets what was read without a receipt.
    let mut storage = network(3, 3_600, &[("storage.round_seconds", "3600")]).await;
    let wallet = storage.network.fresh_key();
    storage.owner = storage.network.user("reader", Some(&wallet)).await.unwrap();
    storage.owner.json(&["faucet", "--amount", "100"]).await.unwrap();
    storage.indexer.set("indexer.accepts_anyone", "true").unwrap();
    storage.indexer.start(None).await.unwrap();
    let fund = create_vault(&storage, "50", &[]).await;
    put(&storage, "file", 2 * MEGABYTE).await;

    let (book, salt) =
        ((storage.network.book.chain_id, book_address(&storage)), fund_of(&storage, fund).await.salt);
    let key = VaultKeys::derive(&wallet, book, fund, salt).signing;
    let reader = (key, storage.holders[0].endpoint.parse().unwrap(), fund);
    (storage, reader)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_holder_learns_of_the_damage_that_a_reader_finds_in_a_long_range() {
    let (mut storage, reader) = vault_with_one_piece().await;
    // An audit could find the damage first.
    storage.indexer.kill().await;
    let piece = first_piece(&storage);
    let middle = piece.size / 2;
    let path = &storage.holders[0].pieces().unwrap()[0];
    let file = std::fs::OpenOptions::new().write(true).open(path).unwrap();
    file.write_all_at(&[0; 64], u64::from(piece.size) - 64).unwrap();

    assert_eq!(read_without_receipt(reader.clone(), piece, 0..middle).await.unwrap(), middle as usize);
    let error = read_without_receipt(reader, piece, middle..piece.size).await.unwrap_err();
    assert_eq!(error.code, Code::Damaged, "{error}");
    assert_eq!(sql(&storage.holders[0], "SELECT is_damaged FROM pieces"), [1]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reader_that_signs_no_receipts_is_stopped() {
    let (mut storage, reader) = vault_with_one_piece().await;
    let piece = first_piece(&storage);
    let size = u64::from(piece.size);
    let mut read = 0;
    let error = loop {
        match read_without_receipt(reader.clone(), piece, 0..piece.size).await {
            Ok(bytes) => read += bytes as u64,
            Err(error) => break error,
        }
        assert!(read <= UNRECEIPTED_BYTES);
    };
    assert!(error.code == Code::ReceiptNeeded && read + size > UNRECEIPTED_BYTES, "{read}: {error}");

    // The answer for one byte has a whole block.
    let (left, block) = (UNRECEIPTED_BYTES - read, iono_vault::PROOF_BLOCK_BYTES);
    let mut blocks = 0;
    for at in (0..piece.size).step_by(block as usize) {
        blocks += u64::from(read_without_receipt(reader.clone(), piece, at..at + 1).await.is_ok());
    }
    assert!(
        blocks <= left / u64::from(block) + 1,
        "{blocks} blocks were sent for an allowance of {left} bytes"
    );

    // The next reader needs this holder, and signs for what it has sent.
    storage.holders[1].kill().await;
    storage.holders[2].kill().await;
    assert_all_is_readable(&storage).await;
    let sent = storage.holders[0].json("status").await.unwrap()["vaults"][0]["sent_bytes"].as_u64().unwrap();
    assert!((read..=UNRECEIPTED_BYTES + size).contains(&sent), "{sent}");
}
