use std::sync::Arc;

use alloy_primitives::Address;
use iono_client::PrivateKeySigner;
use iono_vault::VaultKeys;

use super::*;

const NAMES: [&str; 6] = ["bkt/a", "bkt/b/1", "bkt/b/2", "bkt/c", "bkt/d/1/x", "bkt/e"];

/// Fills a page from [`NAMES`], as [`page`] does from the index.
fn page_of(listing: Listing<'_>) -> Page {
    let entry = |name: &str| Entry {
        name: name.parse().unwrap(),
        size: 0,
        modified: 0,
        hash: B256::ZERO,
        etag: String::new(),
    };
    let mut builder = PageBuilder::new(listing);
    while !builder.is_complete {
        let is_wanted =
            |name: &&str| name.starts_with(listing.prefix) && name.as_bytes() >= &builder.next_name[..];
        let rows = NAMES.into_iter().filter(is_wanted).take(builder.wanted_rows).map(entry).collect();
        builder.add(rows);
    }
    builder.page
}

#[test]
fn pages_have_names_and_common_prefixes_up_to_their_limit() {
    let all = Listing { prefix: "bkt/", limit: 10, ..Listing::default() };
    let folded = Listing { delimiter: "/", ..all };
    for (listing, keys, prefixes, next) in [
        (all, "a b/1 b/2 c d/1/x e", "", None),
        (Listing { limit: 0, ..all }, "", "", None),
        (Listing { limit: 6, ..all }, "a b/1 b/2 c d/1/x e", "", None),
        (Listing { limit: 2, after: "bkt/a", ..all }, "b/1 b/2", "", Some("bkt/b/2")),
        (folded, "a c e", "bkt/b/ bkt/d/", None),
        (Listing { limit: 2, ..folded }, "a", "bkt/b/", Some("bkt/b/")),
        (Listing { after: "bkt/b/", ..folded }, "c e", "bkt/d/", None),
        (Listing { prefix: "bkt/d/", ..folded }, "", "bkt/d/1/", None),
        (Listing { suffix_bytes: 2, ..folded }, "a b/1 b/2 c e", "bkt/d/", None),
    ] {
        let page = page_of(listing);
        let found: Vec<&str> = page.entries.iter().map(|entry| entry.name.key()).collect();
        assert_eq!(found.join(" "), keys, "{listing:?}");
        assert_eq!(page.prefixes.join(" "), prefixes, "{listing:?}");
        assert_eq!(page.next.as_deref(), next, "{listing:?}");
    }
}

#[tokio::test]
async fn all_entries_come_with_one_page_in_memory() {
    let folder = tempfile::tempdir().unwrap();
    let keys = VaultKeys::derive(&PrivateKeySigner::random(), (1, Address::ZERO), B256::ZERO, B256::ZERO);
    let index = Index::open(folder.path(), Arc::new(keys)).await.unwrap();
    let fill = "WITH RECURSIVE numbers(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < 2500)
                INSERT INTO objects (name, size, modified, hash, etag, record)
                SELECT CAST(printf('bkt/%04d', n) AS BLOB), n, 0, zeroblob(32), x'30', x'30' FROM numbers";
    sqlx::query(fill).execute(&index.pool).await.unwrap();
    let all: Vec<Entry> = entries(&index, "bkt/".to_owned()).try_collect().await.unwrap();
    assert!(all.iter().map(|entry| entry.size).eq(1..=2_500));

    // What still comes after the table is emptied was in memory.
    let mut begun = entries(&index, "bkt/".to_owned());
    begun.try_next().await.unwrap();
    sqlx::query("DELETE FROM objects").execute(&index.pool).await.unwrap();
    assert_eq!(begun.count().await, ENTRIES_PER_READ as usize - 1);
}
