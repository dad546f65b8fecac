use super::*;
use crate::database::fixtures::{add_piece, in_memory, root};

#[tokio::test]
async fn the_list_of_a_holder_that_has_lost_its_disk_is_compared_in_parts() {
    let database = in_memory().await;
    let count = MAX_COMPARED_COPIES + 2;
    for number in 1..=count {
        add_piece(&database, root(number), &[1]).await;
    }
    let copies = Copies::new(B256::ZERO, database);
    let page = [root(count), root(count + 1)];

    let first = copies.compare(ProviderId(1), B256::ZERO, &page, 0).await.unwrap();
    assert_eq!(first.lost.len(), MAX_COMPARED_COPIES);
    assert!(first.unknown.is_empty());

    let second = copies.compare(ProviderId(1), first.continues_after.unwrap(), &page, 0).await.unwrap();
    assert_eq!(second.lost, [root(count - 1)]);
    assert_eq!(second.unknown, BTreeSet::from([root(count + 1)]));
    assert_eq!(second.continues_after, None);
}
