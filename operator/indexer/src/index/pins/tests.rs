use iono_primitives::ProviderId;
use iono_time::Timestamp;
use iono_vault::{DATA_SHARDS, Piece, SHARDS};

use super::*;
use crate::database::fixtures::{in_memory, root};
use crate::index::Index;

const VAULT: B256 = B256::ZERO;
const FREEING_COMMIT: u64 = 2;
const REPLICAS: u8 = 3;

fn piece(number: usize) -> Piece {
    Piece { root: root(number), size: 1 }
}

fn replicated(number: usize) -> Slice {
    Slice { piece: piece(number), shards: Vec::new(), holders: Vec::new(), is_temporary: false }
}

/// Its shards have the numbers from 1 on.
fn coded(number: usize) -> Slice {
    Slice { shards: (1..=SHARDS).map(piece).collect(), ..replicated(number) }
}

/// An index that has freed the slice. Its holder 1 is leaving, and 2 to 10 are healthy. These copies of it were known then.
async fn index_that_has_freed(slice: &Slice, copies: &[(u32, B256)]) -> Index {
    let database = in_memory().await;
    for provider in 1..=SHARDS as i64 {
        let insert = sqlx::query("INSERT INTO index_holders VALUES ($1, $2, $3, $1)");
        let standing = if provider == 1 { 0 } else { 2 };
        insert.bind(VAULT.to_vec()).bind(provider).bind(standing).execute(&database).await.unwrap();
    }
    let index = Index::new(VAULT, &database);
    slices::add_without_copies(&mut database.acquire().await.unwrap(), VAULT, slice, 1).await.unwrap();
    for (provider, root) in copies {
        index.copies.add(ProviderId(*provider), &[*root]).await.unwrap();
    }
    slices::free(&mut database.acquire().await.unwrap(), VAULT, slice.piece.root, FREEING_COMMIT)
        .await
        .unwrap();
    index
}

async fn needs_repair(index: &Index) -> bool {
    index.pins.want_restorable(REPLICAS).await.unwrap();
    index.pieces.fewest_copies(0).await.unwrap().is_some()
}

#[tokio::test]
async fn a_pinned_slice_is_repaired_once_a_holder_shows_it_and_freed_again_after_the_lock() {
    let index = index_that_has_freed(&replicated(1), &[(1, root(1))]).await;
    index.pins.pin_freed(&[replicated(1), replicated(2)]).await.unwrap();
    assert_eq!(index.pins.count_unpinned().await.unwrap(), 0);
    assert!(!index.pins.contains(root(2)).await.unwrap());
    assert_eq!(index.pieces.count_slices().await.unwrap().slices, 0);
    assert!(!needs_repair(&index).await);
    assert!(index.pins.awaits_holders().await.unwrap());

    index.copies.add(ProviderId(1), &[root(1)]).await.unwrap();
    assert!(needs_repair(&index).await);
    assert!(!index.pins.awaits_holders().await.unwrap());
    for provider in 2..=5 {
        index.copies.add(ProviderId(provider), &[root(1)]).await.unwrap();
    }
    assert!(index.pieces.with_surplus().await.unwrap().is_empty());

    index.pins.unpin_all().await.unwrap();
    assert!(!needs_repair(&index).await);
    let freed = index.unused.first_freed(ProviderId(1), B256::ZERO, 0).await.unwrap().unwrap();
    assert_eq!(freed.freed_by(), FREEING_COMMIT);
    assert_eq!(index.unused.awaiting_retention(ProviderId(1), B256::ZERO).await.unwrap(), [piece(1)]);
}

#[tokio::test]
async fn too_few_shards_of_a_pinned_slice_are_neither_repaired_nor_awaited_nor_released() {
    let index = index_that_has_freed(&coded(100), &[]).await;
    index.pins.pin_freed(&[coded(100)]).await.unwrap();
    for number in 1..DATA_SHARDS {
        index.copies.add(ProviderId(number as u32), &[root(number)]).await.unwrap();
    }
    assert!(!needs_repair(&index).await);
    assert!(!index.pins.awaits_holders().await.unwrap());
    assert!(index.pieces.with_surplus().await.unwrap().is_empty());

    index.copies.add(ProviderId(DATA_SHARDS as u32), &[root(DATA_SHARDS)]).await.unwrap();
    assert!(index.pins.awaits_holders().await.unwrap());
    assert!(needs_repair(&index).await);
}

#[tokio::test]
async fn a_holder_that_has_passed_an_audit_without_a_pinned_copy_is_not_awaited() {
    let index = index_that_has_freed(&replicated(1), &[(1, root(1))]).await;
    index.pins.pin_freed(&[replicated(1)]).await.unwrap();
    index.unused.begin_retention(ProviderId(1), FREEING_COMMIT, Timestamp::from_secs(1_000)).await.unwrap();
    assert!(!index.pins.awaits_holders().await.unwrap());
}

#[tokio::test]
async fn a_new_record_renews_the_rent_of_freed_copies() {
    let index = index_that_has_freed(&replicated(1), &[(1, root(1))]).await;
    index.unused.begin_retention(ProviderId(1), FREEING_COMMIT, Timestamp::from_secs(1_000)).await.unwrap();
    index.pins.renew_freed_copies(1).await.unwrap();
    index.unused.forget_expired(Timestamp::from_secs(1_000) + RETENTION).await.unwrap();
    assert_eq!(index.unused.awaiting_retention(ProviderId(1), B256::ZERO).await.unwrap(), [piece(1)]);
}

#[tokio::test]
async fn a_slice_with_the_root_or_a_piece_of_a_freed_one_is_recognised() {
    let index = index_that_has_freed(&coded(100), &[]).await;
    for (slice, overlaps) in
        [(replicated(100), true), (replicated(3), true), (coded(200), true), (replicated(200), false)]
    {
        assert_eq!(index.pins.overlaps_freed(&slice).await.unwrap(), overlaps, "{slice:?}");
    }
}
