//! The groups in which a spending key lists a service's orders, and the claims that have a fixed meaning.
//!
//! A service has one group for its replicas, and one for its hosts, the leases in which a hosted controller runs. Each
//! group has a claim: 32 bytes in the key's contract that say which controller may order in it. The claim is zero in a
//! group that was never used.

use alloy::primitives::B256;
use iono_client::spending_keys::{HOST_GROUP_PREFIX, REPLICAS_GROUP_PREFIX, check_key_name, group_name};
use iono_client::{Error, ErrorKind, Result};

/// Longest name of a service. A group's name has 32 bytes with its prefix.
const MAX_NAME_BYTES: usize = B256::len_bytes() - REPLICAS_GROUP_PREFIX.len();

/// The claim of a service after `iono service down`. Only `iono service up` replaces it.
pub const ENDED: B256 = B256::repeat_byte(0xff);
/// The claim of a service that is funded, and waits for its first controller.
pub(crate) const FUNDED: B256 = B256::with_last_byte(1);

/// Refuses what cannot be the name of a service, of its spending key and of its folder.
pub fn check_name(name: &str) -> Result<()> {
    if name.len() > MAX_NAME_BYTES {
        return Err(Error::new(
            ErrorKind::Usage,
            format!("a service's name has at most {MAX_NAME_BYTES} characters"),
        ));
    }
    check_key_name(name)
}

/// The group of a service's replicas. The name has to pass [`check_name`].
pub fn replicas(name: &str) -> B256 {
    padded(&format!("{REPLICAS_GROUP_PREFIX}{name}"))
}

/// The group of the leases in which a service's controller runs. The name has to pass [`check_name`].
pub fn host(name: &str) -> B256 {
    padded(&format!("{HOST_GROUP_PREFIX}{name}"))
}

/// The name of the service whose replicas a group has.
pub fn service_of(group: B256) -> Option<String> {
    let name = group_name(group)?.strip_prefix(REPLICAS_GROUP_PREFIX)?.to_owned();
    // A stolen key can claim a group of any name, and the name becomes a path.
    check_name(&name).is_ok().then_some(name)
}

/// Whether a group with this claim belongs to a service that has not ended.
pub(crate) fn is_live(claim: B256) -> bool {
    !claim.is_zero() && claim != ENDED
}

fn padded(text: &str) -> B256 {
    let bytes = text.as_bytes();
    B256::right_padding_from(&bytes[..bytes.len().min(B256::len_bytes())])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_valid_names_come_back_from_groups() {
        let longest = "a".repeat(MAX_NAME_BYTES);
        assert_eq!(service_of(replicas(&longest)), Some(longest.clone()));
        assert_eq!(service_of(host("chat")), None);
        assert_eq!(service_of(replicas("../keystore")), None);
        assert_eq!(check_name(&format!("{longest}a")).unwrap_err().kind, ErrorKind::Usage);
    }
}
