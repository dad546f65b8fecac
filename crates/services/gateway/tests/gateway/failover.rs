//! Requests at replicas that die, hang or fail.

use std::assert_matches;
use std::time::Duration;

use http::Method;
use iono_gateway::{GatewayConfig, Health};

use crate::backend::Mode;
use crate::service::{Service, TEST_TIMEOUT, answer_of, refusal, until};

/// Adds a second replica, and waits until it could take over.
async fn add_healthy_backend(service: &mut Service) {
    service.add_backend(|_| {});
    service.until_health(1, |health| *health == Health::Healthy).await;
}

#[tokio::test]
async fn an_idempotent_request_survives_every_fault_of_a_replica() {
    let faults = [Mode::Dead, Mode::Hangs, Mode::Unreachable, Mode::FailsVisitors, Mode::CutsAnswers];
    let survive = async |fault| {
        let service = Service::start(2).await;
        service.gateway.set_busy_timeout(Duration::from_secs(3));
        service.backends[0].set_mode(fault);
        for _ in 0..4 {
            let answer = answer_of(service.request(Method::PUT, "/").body(" kept")).await;
            assert_eq!(answer, (200, "1 kept".to_owned()), "{fault:?}");
        }
    };
    futures::future::join_all(faults.map(survive)).await;
}

#[tokio::test]
async fn of_two_requests_at_a_dying_replica_only_the_idempotent_one_is_repeated() {
    let mut service = Service::start(1).await;
    let get = service.spawn(Method::GET, "/hold");
    let post = service.spawn(Method::POST, "/hold");
    service.until_visits(2).await;
    service.add_backend(|backend| backend.releases.add_permits(2));
    service.backends[0].set_mode(Mode::Dead);
    assert_eq!(get.await.unwrap(), (200, "1".to_owned()));
    assert_eq!(refusal(post.await.unwrap()), (502, "replica_failed".to_owned()));
    assert_eq!(service.visits()[1], 1);
}

#[tokio::test]
async fn a_post_that_was_never_sent_goes_elsewhere() {
    for fault in [Mode::Dead, Mode::Unreachable] {
        let mut service = Service::start(1).await;
        service.backends[0].set_mode(fault);
        let probes = service.backends[0].probes().len();
        // The open connection is then gone, or taken by a probe that hangs.
        until("a failing probe", || {
            service.backends[0].probes().len() > probes || service.status(0).health != Health::Healthy
        })
        .await;
        let post = tokio::spawn(answer_of(service.request(Method::POST, "/").body(" once")));
        add_healthy_backend(&mut service).await;
        assert_eq!(post.await.unwrap(), (200, "1 once".to_owned()), "{fault:?}");
        assert_eq!(service.visits(), [0, 1]);
    }
}

#[tokio::test]
async fn a_request_at_the_only_replica_waits_for_its_replacement() {
    for fault in [Mode::Dead, Mode::Hangs] {
        let mut service = Service::start(1).await;
        service.gateway.set_busy_timeout(Duration::from_secs(3));
        service.backends[0].set_mode(fault);
        let get = service.spawn(Method::GET, "/");
        service.until_health(0, |health| matches!(health, Health::FailsProbes { .. })).await;
        add_healthy_backend(&mut service).await;
        assert_eq!(get.await.unwrap(), (200, "1".to_owned()), "{fault:?}");
    }
}

#[tokio::test]
async fn a_slow_request_runs_once() {
    let run_once = async |mode| {
        let mut service = Service::start(1).await;
        service.backends[0].set_mode(mode);
        let requests =
            [Method::GET, Method::PUT, Method::DELETE].map(|method| service.spawn(method, "/hold"));
        service.until_visits(3).await;
        add_healthy_backend(&mut service).await;
        tokio::time::sleep(Duration::from_secs(6)).await;

        service.backends[0].releases.add_permits(3);
        for request in requests {
            assert_eq!(request.await.unwrap(), (200, "0".to_owned()), "{mode:?}");
        }
        assert_eq!(service.visits(), [3, 0], "{mode:?}");
    };
    futures::future::join_all([Mode::Serves, Mode::HasOneWorker, Mode::FailsProbes].map(run_once)).await;
}

#[tokio::test]
async fn a_request_that_was_always_quick_does_not_wait_at_a_replica_that_hangs() {
    let service = Service::start(2).await;
    service.gateway.set_busy_timeout(2 * TEST_TIMEOUT);
    for _ in 0..20 {
        assert_eq!(service.send(Method::GET, "/").await.0, 200);
    }
    service.backends[0].set_mode(Mode::Hangs);
    for _ in 0..4 {
        assert_eq!(service.send(Method::GET, "/").await, (200, "1".to_owned()));
    }
}

#[tokio::test]
async fn a_slow_answer_is_not_cut_even_if_its_replica_counts_as_failed() {
    let mut service = Service::start(1).await;
    service.gateway.set_busy_timeout(Duration::from_secs(3));
    service.backends[0].set_mode(Mode::HasOneWorker);
    let post = service.spawn(Method::POST, "/hold");
    let get = service.spawn(Method::GET, "/hold");
    service.until_visits(2).await;
    add_healthy_backend(&mut service).await;
    // The GET goes to the other replica too. The POST is never sent twice.
    service.until_visits(3).await;
    let health = service.status(0).health;
    assert_matches!(&health, Health::FailsProbes { reason } if reason.contains("--drain"));

    service.backends[0].releases.add_permits(2);
    assert_eq!(post.await.unwrap(), (200, "0".to_owned()));
    assert_eq!(get.await.unwrap(), (200, "0".to_owned()));
    assert_eq!(service.visits(), [2, 1]);
}

#[tokio::test]
async fn a_request_ends_after_the_longest_silence() {
    let config = GatewayConfig { silence_timeout: Duration::from_secs(1), ..Default::default() };
    let service = Service::start_with(config, 1).await;
    assert_eq!(refusal(service.send(Method::POST, "/hold").await), (504, "replica_timeout".to_owned()));
    assert_eq!(service.status(0).in_flight, 0);
}

#[tokio::test]
async fn an_error_of_all_replicas_reaches_the_visitor_after_three_attempts() {
    let service = Service::start(4).await;
    for (method, visits) in [(Method::GET, 3), (Method::POST, 4)] {
        let (status, body) = service.send(method, "/fails-everywhere").await;
        assert_eq!((status, &body[1..]), (500, " failed"));
        assert_eq!(service.visits().iter().sum::<usize>(), visits);
    }
}

#[tokio::test]
async fn a_replica_that_is_left_out_loses_its_requests() {
    let service = Service::start(1).await;
    let post = service.spawn(Method::POST, "/hold");
    let mut stream = service.request(Method::POST, "/events").send().await.unwrap();
    stream.chunk().await.unwrap();
    service.until_visits(2).await;
    service.gateway.set_replicas(Vec::new());
    assert_eq!(post.await.unwrap().0, 502);
    // A clean end would look like a whole answer.
    assert!(!stream.chunk().await.unwrap_err().is_timeout());
}
