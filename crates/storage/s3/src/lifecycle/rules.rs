//! Decides what has expired by a bucket's lifecycle rules.
//!
//! In a bucket with versioning, a replaced object stays as an earlier version, which S3 calls noncurrent. A removal
//! there only adds a delete marker: a version without content, which hides the earlier ones.

use iono_storage::written_at;
use iono_time::{DAY, Timestamp};
use iono_vault::Object;
use s3s::dto::Tag;

use crate::tags;

/// The enabled rules of a bucket. Of several that apply, the earliest counts.
pub(super) struct Rules(pub(super) Vec<Rule>);

pub(super) struct Rule {
    pub(super) id: String,
    pub(super) filter: Filter,
    /// When the latest version of a key expires: S3's `Expiration`.
    pub(super) latest: Option<LatestExpiry>,
    /// When the earlier versions of a key expire: S3's `NoncurrentVersionExpiration`.
    pub(super) earlier: Option<EarlierExpiry>,
    /// Unfinished uploads are aborted so many days after their beginning.
    pub(super) upload_days: Option<u64>,
}

/// The conditions of a rule, all of which an object has to meet.
pub(super) struct Filter {
    pub(super) prefix: String,
    pub(super) tags: Vec<Tag>,
    pub(super) more_bytes_than: Option<u64>,
    pub(super) fewer_bytes_than: Option<u64>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum LatestExpiry {
    AfterDays(u64),
    At(Timestamp),
    /// Objects stay, and a marker goes as soon as no version is left behind it.
    LoneMarkers,
}

#[derive(Clone, Copy)]
pub(super) struct EarlierExpiry {
    /// The days after which an earlier version expires, counted from its replacement.
    pub(super) days: u64,
    /// So many of an object's earlier versions stay, however old they are.
    pub(super) kept_versions: u64,
}

/// Where a version stands among those of its key.
#[derive(Debug, Clone, Copy)]
pub(super) enum VersionStatus {
    Current,
    /// It is a delete marker, and its key has no other version.
    LoneMarker,
    Earlier {
        replaced_at: Timestamp,
        /// The number of earlier versions that are newer than it. Markers do not count, or some removals in a row
        /// would push out all content.
        newer_versions: u64,
    },
}

impl Rules {
    pub(super) fn has_expired(
        &self,
        key: &str,
        object: &Object,
        status: VersionStatus,
        now: Timestamp,
    ) -> bool {
        self.0.iter().filter_map(|rule| rule.expiry(key, object, status)).any(|expires_at| expires_at <= now)
    }

    /// When a current object expires, and the id of the rule that says so.
    pub(super) fn expiry_of_current(&self, key: &str, object: &Object) -> Option<(Timestamp, &str)> {
        self.0
            .iter()
            .filter_map(|rule| Some((rule.expiry(key, object, VersionStatus::Current)?, rule.id.as_str())))
            .min()
    }

    /// Whether some rule chooses by their tags which earlier versions expire.
    pub(super) fn end_versions_by_tag(&self) -> bool {
        self.0.iter().any(|rule| rule.earlier.is_some() && !rule.filter.tags.is_empty())
    }

    pub(super) fn has_upload_expired(&self, key: &str, began_at: Timestamp, now: Timestamp) -> bool {
        let applying = self.0.iter().filter(|rule| key.starts_with(&rule.filter.prefix));
        applying.filter_map(|rule| rule.upload_days).any(|days| midnight_after(began_at, days) <= now)
    }
}

impl Rule {
    fn expiry(&self, key: &str, object: &Object, status: VersionStatus) -> Option<Timestamp> {
        if !self.filter.covers(key, object) {
            return None;
        }
        let written_at = Timestamp::from_secs(written_at(object));
        if let VersionStatus::Earlier { replaced_at, newer_versions } = status {
            let expiry = self.earlier.filter(|expiry| newer_versions >= expiry.kept_versions)?;
            // Release 0.3.0 may have dated the replacement by a clock that was far behind. So the days never count from
            // before this version itself was written.
            return Some(midnight_after(replaced_at.max(written_at), expiry.days));
        }
        match self.latest? {
            LatestExpiry::AfterDays(days) => Some(midnight_after(written_at, days)),
            LatestExpiry::At(time) => Some(time),
            LatestExpiry::LoneMarkers => {
                matches!(status, VersionStatus::LoneMarker).then_some(Timestamp::EPOCH)
            }
        }
    }
}

impl Filter {
    fn covers(&self, key: &str, object: &Object) -> bool {
        key.starts_with(&self.prefix)
            && self.more_bytes_than.is_none_or(|bytes| object.size() > bytes)
            && self.fewer_bytes_than.is_none_or(|bytes| object.size() < bytes)
            && self.tags.iter().all(|tag| tags::of_record(object).contains(tag))
    }
}

/// The time at which something expires `days` after `time`. S3 adds the days, and then goes on to the next
/// midnight in UTC.
fn midnight_after(time: Timestamp, days: u64) -> Timestamp {
    let day_of_expiry = time.as_secs() / DAY + days + 1;
    Timestamp::from_secs(day_of_expiry.saturating_mul(DAY))
}
