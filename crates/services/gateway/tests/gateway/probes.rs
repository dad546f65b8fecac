//! How the gateway judges replicas.

use std::time::{Duration, Instant};

use http::Method;
use iono_gateway::Health;

use crate::backend::Mode;
use crate::service::{Service, TEST_TIMEOUT, until};

fn fails_probes(health: &Health) -> bool {
    matches!(health, Health::FailsProbes { .. })
}

#[tokio::test]
async fn a_replica_leaves_the_rotation_and_returns() {
    let cases = [
        (Mode::Dead, "it takes no connection: connection refused"),
        (Mode::Hangs, "it does not answer probes"),
        (Mode::FailsProbes, "it answers probes with 503 Service Unavailable"),
    ];
    let leave_and_return = async |(fault, expected): (Mode, &str)| {
        let service = Service::start(2).await;
        service.backends[0].set_mode(fault);
        let has_reason = |health: &Health| matches!(health, Health::FailsProbes { reason } if reason.starts_with(expected));
        service.until_health(0, has_reason).await;
        for _ in 0..6 {
            assert_eq!(service.send(Method::POST, "/").await, (200, "1".to_owned()));
        }
        service.backends[0].set_mode(Mode::Serves);
        service.until_health(0, |health| *health == Health::Healthy).await;
    };
    futures::future::join_all(cases.map(leave_and_return)).await;
}

#[tokio::test]
async fn replicas_are_tried_when_all_fail_their_probes() {
    let service = Service::start(2).await;
    for number in 0..2 {
        service.backends[number].set_mode(Mode::FailsProbes);
        service.until_health(number, fails_probes).await;
    }
    assert_eq!(service.send(Method::POST, "/").await.0, 200);
}

#[tokio::test]
async fn a_distant_or_loaded_replica_stays_in_the_rotation() {
    let stay = async |round_trip| {
        let mut service = Service::start(0).await;
        service.add_backend(|backend| backend.set_round_trip(round_trip));
        service.until_health(0, |health| *health == Health::Healthy).await;
        // A stream takes the open connection away, so a probe has to open another.
        let _stream = service.request(Method::POST, "/events").send().await.unwrap();
        until("further probes", || {
            assert_eq!(service.status(0).health, Health::Healthy, "{round_trip:?}");
            service.backends[0].probes().len() >= 5
        })
        .await;
    };
    tokio::join!(stay(Duration::from_millis(250)), stay(Duration::from_millis(1_500)));
}

#[tokio::test]
async fn a_replica_that_is_too_busy_for_probes_stays_while_it_streams() {
    let stay = async |mode| {
        let service = Service::start(1).await;
        let mut stream = service.request(Method::POST, "/events").send().await.unwrap();
        service.backends[0].set_mode(mode);
        let mut longest_gap = Duration::ZERO;
        for _ in 0..200 {
            let start = Instant::now();
            service.backends[0].releases.add_permits(1);
            stream.chunk().await.unwrap();
            tokio::time::sleep(Duration::from_millis(10)).await;
            // A replica on a machine that stands still is silent, and may rightly be out.
            longest_gap = longest_gap.max(start.elapsed());
            assert!(service.status(0).health == Health::Healthy || longest_gap > Duration::from_millis(100));
        }
        drop(stream);
        service.until_health(0, fails_probes).await;
    };
    tokio::join!(stay(Mode::Hangs), stay(Mode::RateLimited));
}

#[tokio::test]
async fn a_replica_with_one_worker_is_busy_for_as_long_as_its_provider_answers() {
    let mut service = Service::start(1).await;
    service.backends[0].set_mode(Mode::HasOneWorker);
    let prediction = service.spawn(Method::POST, "/hold");
    service.until_health(0, |health| *health == Health::Busy).await;

    service.add_backend(|_| {});
    service.until_health(1, |health| *health == Health::Healthy).await;
    for _ in 0..4 {
        assert_eq!(service.send(Method::POST, "/").await, (200, "1".to_owned()));
    }

    service.backends[0].set_mode(Mode::Unreachable);
    service.until_health(0, fails_probes).await;
    service.backends[0].set_mode(Mode::HasOneWorker);
    service.until_health(0, |health| *health == Health::Busy).await;

    service.backends[0].releases.add_permits(1);
    assert_eq!(prediction.await.unwrap(), (200, "0".to_owned()));
    service.until_health(0, |health| *health == Health::Healthy).await;
}

#[tokio::test]
async fn a_replica_that_answers_only_probes_is_reported_until_it_serves_again() {
    let cases = [
        (Mode::FailsVisitors, Method::GET),
        (Mode::FailsVisitors, Method::POST),
        (Mode::HangsForVisitors, Method::GET),
        (Mode::HangsForVisitors, Method::POST),
    ];
    let report = async |(fault, method): (Mode, Method)| {
        let service = Service::start(2).await;
        let request_timeout =
            if fault == Mode::HangsForVisitors { Duration::from_secs(3) } else { TEST_TIMEOUT };
        let visit_for_ever = async || loop {
            let answer = service.request(method.clone(), "/").timeout(request_timeout).send().await;
            let is_repeated = method == Method::GET && fault == Mode::FailsVisitors;
            assert!(!is_repeated || answer.unwrap().status() == 200);
            tokio::time::sleep(Duration::from_millis(20)).await;
        };
        let judge = async {
            service.backends[0].set_mode(fault);
            service.until_health(0, |health| matches!(health, Health::FailsRequests { .. })).await;
            assert_eq!(service.status(1).health, Health::Healthy);
            service.backends[0].set_mode(Mode::Serves);
            service.until_health(0, |health| *health == Health::Healthy).await;
        };
        tokio::select! {
            _ = futures::future::join_all((0..4).map(|_| visit_for_ever())) => {}
            () = judge => {}
        }
    };
    futures::future::join_all(cases.map(report)).await;
}

#[tokio::test]
async fn requests_that_fail_everywhere_condemn_nobody() {
    let service = Service::start(2).await;
    let assert_healthy = || {
        for status in service.gateway.replicas() {
            assert!(!matches!(status.health, Health::FailsRequests { .. }), "{status:?}");
        }
    };
    // Replicas take turns, so without the draws one would get every bad request and the other every good one.
    for method in [Method::GET, Method::POST] {
        for _ in 0..50 {
            assert_eq!(service.send(method.clone(), "/fails-everywhere").await.0, 500);
            assert_healthy();
            assert_eq!(service.send(method.clone(), "/").await.0, 200);
        }
    }
    // A stream keeps one replica busy, so the other is always the least busy.
    let _stream = service.request(Method::POST, "/events").send().await.unwrap();
    for _ in 0..50 {
        assert_eq!(service.send(Method::POST, "/fails-everywhere").await.0, 500);
        assert_healthy();
    }
}
