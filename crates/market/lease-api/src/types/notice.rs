//! A provider's notice that its leases will end. It is encoded as text in [`Hosting::features`], a list that every
//! release passes on, whether or not it knows the entries.

use iono_time::HOUR;
use serde::{Deserialize, Serialize};

use crate::Hosting;

/// The feature of a notice without a time. One with a time is `notice=1800000000`.
const FEATURE: &str = "notice";
/// The expected end is a feature of its own, which earlier clients ignore: `notice-until=1800000600`.
const END_FEATURE: &str = "notice-until=";
/// Tenants are told to wait for maintenance that takes no longer than this.
const MAX_SHORT_SECONDS: u64 = HOUR;

/// The statement of a provider that drains: its leases are not extended or renewed, so their tenants have to move.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Notice {
    /// Unix seconds from which the provider expects to be down. Without it, each lease runs until its paid time ends.
    pub maintenance_at: Option<u64>,
    /// Unix seconds at which the provider expects to be back.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub maintenance_until: Option<u64>,
}

impl Notice {
    /// The feature by which a provider gives this notice.
    #[must_use]
    pub fn to_feature(self) -> String {
        match self.maintenance_at {
            Some(time) => format!("{FEATURE}={time}"),
            None => FEATURE.to_owned(),
        }
    }

    /// [`Notice::to_feature`], and the feature of the expected end if there is one.
    pub fn to_features(self) -> impl Iterator<Item = String> {
        let end = self.maintenance_until.map(|time| format!("{END_FEATURE}{time}"));
        std::iter::once(self.to_feature()).chain(end)
    }

    /// The expected end of maintenance that is too short to move for, such as a reboot. A lease cannot be extended
    /// until then, so waiting only helps one that is paid for longer: until `paid_until`, in unix seconds.
    #[must_use]
    pub fn end_to_wait_for(self, paid_until: u64) -> Option<u64> {
        let end = self.maintenance_until?;
        let is_short = end.checked_sub(self.maintenance_at?)? <= MAX_SHORT_SECONDS;
        (is_short && end < paid_until).then_some(end)
    }

    fn from_feature(feature: &str) -> Option<Self> {
        if feature == FEATURE {
            return Some(Self::default());
        }
        let time = feature.strip_prefix(FEATURE)?.strip_prefix('=')?;
        Some(Self { maintenance_at: parse_time(time), maintenance_until: None })
    }
}

/// Callers calculate with the time and print it, so one beyond the year 2106 counts as none.
fn parse_time(text: &str) -> Option<u64> {
    text.parse::<u32>().ok().map(u64::from)
}

impl Hosting {
    /// The notice that the provider gives. Earlier releases state none, and only the registry shows that they drain.
    #[must_use]
    pub fn notice(&self) -> Option<Notice> {
        let notice = self.features.iter().find_map(|feature| Notice::from_feature(feature))?;
        let end = self.features.iter().find_map(|feature| feature.strip_prefix(END_FEATURE));
        Some(Notice { maintenance_until: end.and_then(parse_time), ..notice })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_notice_is_read_from_the_features() {
        let without_time = Notice::default();
        let with_time = Notice { maintenance_at: Some(1_800_000_000), maintenance_until: None };
        let cases = [
            (without_time.to_feature(), Some(without_time)),
            (with_time.to_feature(), Some(with_time)),
            ("notice=18446744073709551615".to_owned(), Some(without_time)),
            ("notice=soon".to_owned(), Some(without_time)),
            ("notices".to_owned(), None),
        ];
        for (feature, expected) in cases {
            let hosting = Hosting { features: vec!["stats".to_owned(), feature], ..Hosting::default() };
            assert_eq!(hosting.notice(), expected, "{hosting:?}");
        }
    }

    #[test]
    fn tenants_wait_only_for_short_maintenance_that_their_lease_outlasts() {
        for (case, maintenance_until, paid_until, expected) in [
            ("a reboot", Some(1_600), 9_000, Some(1_600)),
            ("no end", None, 9_000, None),
            ("more than an hour", Some(4_601), 9_000, None),
            ("the lease ends first", Some(1_600), 1_600, None),
            ("an end before the start", Some(999), 9_000, None),
        ] {
            let notice = Notice { maintenance_at: Some(1_000), maintenance_until };
            let hosting = Hosting { features: notice.to_features().collect(), ..Hosting::default() };
            assert_eq!(hosting.notice(), Some(notice), "{case}");
            assert_eq!(notice.end_to_wait_for(paid_until), expected, "{case}");
        }
    }
}
