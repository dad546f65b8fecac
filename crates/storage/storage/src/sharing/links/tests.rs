use alloy_primitives::Bytes;

use super::*;

#[test]
fn a_copy_is_kept_only_while_somebody_can_download_it() {
    let id: Id = "0123456789abcdef01234567".parse().unwrap();
    let link = |state| LinkStatus {
        id,
        header: Bytes::new(),
        sealed_key: Bytes::new(),
        state,
        downloads: 1,
        claimed: 0,
        expires: 0,
    };
    for (state, is_removed) in [
        (Some(LinkState::Open), false),
        (Some(LinkState::Claimed), false),
        (Some(LinkState::Used), true),
        (Some(LinkState::Expired), true),
        (Some(LinkState::Revoked), true),
        (Some(LinkState::Removed), true),
        (None, true),
    ] {
        let unneeded = unneeded_copies(vec![copy_name(id)], state.map(link).as_slice());
        assert_eq!(!unneeded.is_empty(), is_removed, "{state:?}");
    }
}
