//! When a ready image counts, and when it outweighs a price.

use super::*;

const GIGABYTE: u64 = 1_000_000_000;

fn pulls(image: &str, bytes: u64, ordered_seconds: u64) -> Pulls {
    Pulls::new([(image.to_owned(), bytes)].into(), Duration::from_secs(ordered_seconds))
}

#[test]
fn a_pull_matters_if_it_is_a_hundredth_of_the_lease() {
    for (bytes, ordered_seconds, matters) in [
        (2 * GIGABYTE, HOUR, true),
        (GIGABYTE, HOUR, false),
        (GIGABYTE, 60, false),
        (10 * GIGABYTE, 6 * HOUR, true),
        (10 * GIGABYTE, 24 * HOUR, false),
        (0, HOUR, false),
        (u64::MAX, HOUR, true),
    ] {
        assert_eq!(pulls("app", bytes, ordered_seconds).matter(), matters, "{bytes} in {ordered_seconds} s");
    }
    assert!(!Pulls::default().matter());
}

#[test]
fn an_image_is_found_by_any_spelling_of_its_tag_or_by_its_digest() {
    let ready = [ReadyImage { name: "postgres:17".to_owned(), digest: "sha256:aa".to_owned() }];
    for (image, is_ready) in [
        ("postgres:17", true),
        ("docker.io/library/postgres:17", true),
        ("postgres@sha256:aa", true),
        ("postgres:17.2@sha256:aa", true),
        ("postgres:17@sha256:bb", false),
        ("postgres", false),
        ("quay.io/postgres:17", false),
    ] {
        assert_eq!(pulls(image, 4 * GIGABYTE, HOUR).are_shortened_by(&ready), is_ready, "{image}");
    }
}

#[test]
fn a_ready_provider_has_to_be_cheaper_and_no_worse_than_the_best_other() {
    let offer = |has_images_ready, static_score, dollars_per_hour| WeighedOffer {
        has_images_ready,
        static_score,
        dollars_per_hour,
    };
    let others =
        [offer(false, 90, 0.5), offer(false, 100, 1.2), offer(false, 100, 1.1), offer(true, 200, 0.1)];
    let rival = best_rival(&others).unwrap();
    for (candidate, is_preferred) in [
        (offer(true, 100, 1.05), true),
        (offer(true, 100, 1.15), false),
        (offer(true, 99, 1.05), false),
        (offer(false, 101, 1.05), false),
    ] {
        assert_eq!(candidate.is_preferred_to(&rival), is_preferred, "{candidate:?}");
    }
    assert!(best_rival(&[offer(true, 100, 1.0)]).is_none());
}
