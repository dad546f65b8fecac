//! From an engine's error and the evidence to the cause.

use super::*;
use crate::lease::next::tests::failing;

fn cannot_start() -> RuntimeError {
    RuntimeError::CannotStart { service: "web".to_owned(), reason: "why".to_owned() }
}

#[test]
fn the_provider_is_blamed_by_evidence_and_not_by_the_words_of_an_error() {
    let none = Evidence::default();
    let worked = Evidence { manifest_has_worked: true, ..none };
    let full = Evidence { disk_is_full: true, trial_fails: true, ..worked };
    let no_space = || RuntimeError::NoSpace("why".to_owned());
    let engine = || RuntimeError::Engine("why".to_owned());
    let lacks =
        |image: &str| RuntimeError::ImageUnavailable { image: image.to_owned(), reason: String::new() };
    let uploaded = iono_manifest::BlobDigest([1; 32]).image_name();
    for (error, trial, evidence, expected) in [
        (lacks(&uploaded), Outcome::Unknown, none, FailureCause::Image),
        (lacks(&uploaded), Outcome::Unknown, worked, FailureCause::Registry),
        (lacks("nginx"), Outcome::Unknown, worked, FailureCause::Image),
        (cannot_start(), Outcome::Passed, worked, FailureCause::NotServing),
        (cannot_start(), Outcome::Failed, Evidence { trial_fails: true, ..none }, FailureCause::Machine),
        (cannot_start(), Outcome::Failed, Evidence { card_fails: true, ..none }, FailureCause::Card),
        (cannot_start(), Outcome::Failed, none, FailureCause::Unexplained),
        (cannot_start(), Outcome::Unknown, worked, FailureCause::Unexplained),
        (RuntimeError::DataMissing("why".to_owned()), Outcome::Unknown, none, FailureCause::Engine),
        (engine(), Outcome::Passed, worked, FailureCause::Engine),
        (engine(), Outcome::Passed, none, FailureCause::Unexplained),
        (no_space(), Outcome::Passed, worked, FailureCause::Unexplained),
        (no_space(), Outcome::Failed, full, FailureCause::Engine),
        (no_space(), Outcome::Failed, Evidence { exceeded_quota: true, ..full }, FailureCause::Unexplained),
        (
            no_space(),
            Outcome::Failed,
            Evidence { manifest_has_worked: false, ..full },
            FailureCause::Unexplained,
        ),
    ] {
        let failure = classify(&error.into(), trial, Timestamp::EPOCH);
        assert_eq!(cause(&failure, evidence, 10), expected, "{failure:?} {evidence:?}");
    }
}

#[test]
fn a_container_that_never_starts_ends_like_one_that_crashes() {
    let failure = WorkloadFailure {
        attempts: 10,
        ..classify(&cannot_start().into(), Outcome::Passed, Timestamp::EPOCH)
    };
    assert_eq!(cause(&failure, Evidence::default(), 10), FailureCause::Crashing);
    assert_eq!(cause(&failure, Evidence::default(), 11), FailureCause::NotServing);
    let old_replicas_serve = Evidence { has_processes: true, ..Evidence::default() };
    assert_eq!(cause(&failure, old_replicas_serve, 10), FailureCause::NotServing);
}

#[test]
fn only_a_failure_that_is_retried_stops_the_bids() {
    let broken = failing(FailureCause::Engine);
    for (now, expected) in [
        (broken.clone(), true),
        (failing(FailureCause::NotServing), false),
        (LeaseSnapshot { has_processes: true, ..broken }, false),
        (LeaseSnapshot { is_held: true, ..broken }, false),
        (LeaseSnapshot { has_completed: true, ..broken }, false),
        (LeaseSnapshot { manifest: ManifestState::Outdated, ..broken }, false),
    ] {
        assert_eq!(shows_broken_machine(&now), expected, "{now:?}");
    }
}
