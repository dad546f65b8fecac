use iono_time::{DAY, HOUR, Timestamp};

use super::rules::VersionStatus;
use super::*;
use crate::tags;
use crate::testing::{object, with_code};

const ALL: &str = "<Filter/>";
const THREE_DAYS: &str = "<Expiration><Days>3</Days></Expiration>";
const MARKERS: &str = "<Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>";
const EARLIER: &str = "<NoncurrentVersionExpiration><NoncurrentDays>2</NoncurrentDays>\
                       <NewerNoncurrentVersions>1</NewerNoncurrentVersions></NoncurrentVersionExpiration>";
const UPLOADS: &str = "<AbortIncompleteMultipartUpload><DaysAfterInitiation>1</DaysAfterInitiation></AbortIncompleteMultipartUpload>";
const TAGGED: &str = "<Filter><Tag><Key>kind</Key><Value>a b</Value></Tag></Filter>";

/// One rule, as it is read back from a bucket's record.
fn rule(status: &str, filter: &str, action: &str) -> S3Result<Rules> {
    let xml = format!(
        "<LifecycleConfiguration><Rule><Status>{status}</Status>{filter}{action}</Rule></LifecycleConfiguration>"
    );
    rules_in(&to_xml(&from_xml(&xml)?)?)
}

/// The first day at whose beginning an object of day 10 has expired.
fn day_of_expiry(rules: &Rules, status: VersionStatus) -> Option<u64> {
    let mut object = Object { modified: 10 * DAY + HOUR, ..object(&[100]) };
    object.headers.extend(tags::kept(Some("kind=a+b&other=1")).unwrap());
    (11..100).find(|day| rules.has_expired("logs/a", &object, status, Timestamp::from_secs(day * DAY)))
}

#[test]
fn each_action_ends_only_its_kind_of_version() {
    let earlier = |day, newer_versions| VersionStatus::Earlier {
        replaced_at: Timestamp::from_secs(day * DAY),
        newer_versions,
    };
    for (action, status, expected) in [
        (THREE_DAYS, VersionStatus::Current, Some(14)),
        (THREE_DAYS, VersionStatus::LoneMarker, Some(14)),
        (THREE_DAYS, earlier(20, 5), None),
        ("<Expiration><Date>1970-02-01T00:00:00Z</Date></Expiration>", VersionStatus::Current, Some(31)),
        (MARKERS, VersionStatus::LoneMarker, Some(11)),
        (MARKERS, VersionStatus::Current, None),
        (EARLIER, earlier(20, 1), Some(23)),
        (EARLIER, earlier(20, 0), None),
        (EARLIER, earlier(0, 1), Some(13)),
        (EARLIER, VersionStatus::Current, None),
        (UPLOADS, VersionStatus::Current, None),
    ] {
        assert_eq!(
            day_of_expiry(&rule("Enabled", ALL, action).unwrap(), status),
            expected,
            "{action} {status:?}"
        );
        assert_eq!(day_of_expiry(&rule("Disabled", ALL, action).unwrap(), status), None);
    }
    let rules = rule("Enabled", "<Prefix>logs/</Prefix>", UPLOADS).unwrap();
    let [began_at, midnight, just_before] = [HOUR, 2 * DAY, 2 * DAY - 1].map(Timestamp::from_secs);
    assert!(rules.has_upload_expired("logs/a", began_at, midnight));
    assert!(!rules.has_upload_expired("logs/a", began_at, just_before));
    assert!(!rules.has_upload_expired("other", began_at, midnight));
}

#[test]
fn an_object_has_to_meet_all_of_a_filter() {
    for (filter, expected) in [
        ("<Prefix>logs/</Prefix>", true),
        ("<Prefix> </Prefix>", false),
        ("<Prefix>logs/&amp;</Prefix>", false),
        ("<Filter><Prefix>logs/b</Prefix></Filter>", false),
        (TAGGED, true),
        (
            "<Filter><And><Prefix>logs/</Prefix><Tag><Key>kind</Key><Value>a</Value></Tag></And></Filter>",
            false,
        ),
        ("<Filter><ObjectSizeGreaterThan>99</ObjectSizeGreaterThan></Filter>", true),
        ("<Filter><ObjectSizeGreaterThan>100</ObjectSizeGreaterThan></Filter>", false),
        ("<Filter><And><ObjectSizeLessThan>100</ObjectSizeLessThan></And></Filter>", false),
    ] {
        let rules = rule("Enabled", filter, THREE_DAYS).unwrap();
        assert_eq!(day_of_expiry(&rules, VersionStatus::Current).is_some(), expected, "{filter}");
    }
}

#[test]
fn a_doubtful_rule_is_refused() {
    for (filter, action, expected) in [
        ("", THREE_DAYS, "MalformedXML"),
        ("<Prefix>a</Prefix><Filter/>", THREE_DAYS, "MalformedXML"),
        ("<Filter><Prefx>a</Prefx></Filter>", THREE_DAYS, "MalformedXML"),
        ("<Filter><Prefix>a</Prefix><And/></Filter>", THREE_DAYS, "MalformedXML"),
        (ALL, "", "InvalidRequest"),
        (ALL, "<Expiration><Days>0</Days></Expiration>", "InvalidArgument"),
        (ALL, "<Expiration><Date>2030-01-01T12:00:00Z</Date></Expiration>", "InvalidArgument"),
        (ALL, "<NoncurrentVersionExpiration/>", "InvalidArgument"),
        (ALL, "<Transition><Days>1</Days></Transition>", "NotImplemented"),
        (TAGGED, UPLOADS, "InvalidRequest"),
    ] {
        assert_eq!(with_code(rule("Enabled", filter, action)).err(), Some(expected), "{filter}{action}");
    }
}

#[tokio::test]
async fn cdata_is_refused_in_rules_but_not_in_objects() {
    for (path, expected) in [("/bucket?lifecycle", Some("NotImplemented")), ("/bucket/lifecycle", None)] {
        let request = Request::put(path).body(Body::from("<Prefix><![CDATA[logs/]]></Prefix>")).unwrap();
        assert_eq!(with_code(refuse_cdata(request).await).err(), expected);
    }
}
