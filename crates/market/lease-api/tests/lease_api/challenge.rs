//! The client of Slark operators against the server: secrets, commitment, answers, transfers and limits.

use std::collections::BTreeMap;
use std::num::NonZeroU32;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use alloy_primitives::B256;
use async_trait::async_trait;
use bytes::Bytes;
use http::StatusCode;
use iono_lease_api::*;
use iono_puzzle::Size;

use crate::fake::World;

const SLOT: u64 = 7;
const OPERATOR: u32 = 3;

/// A provider that is challenged by one operator.
#[derive(Default)]
struct Challenged {
    secrets: Mutex<BTreeMap<u32, B256>>,
}

fn check(slot: u64, operator: u32) -> Result<(), ApiError> {
    if slot != SLOT {
        return Err(ApiError::not_found("the present slot is 7", ""));
    }
    let forbidden = || ApiError::new(StatusCode::FORBIDDEN, "no_seat", "it has no seat", "");
    (operator == OPERATOR).then_some(()).ok_or_else(forbidden)
}

#[async_trait]
impl ChallengeService for Challenged {
    async fn heartbeat(&self, request: HeartbeatRequest) -> Result<Heartbeat, ApiError> {
        check(request.slot, request.operator)?;
        let signature = request.nonce.to_vec().into();
        Ok(Heartbeat { signature, software: "test 1".into(), clock: 5, load: 40 })
    }

    async fn put_secret(&self, slot: u64, operator: u32, secret: B256) -> Result<SecretReceipt, ApiError> {
        check(slot, operator)?;
        self.secrets.lock().unwrap().insert(operator, secret);
        Ok(SecretReceipt { accepted: true })
    }

    async fn challenge(&self, slot: u64) -> Result<ChallengeStatus, ApiError> {
        check(slot, OPERATOR)?;
        Ok(ChallengeStatus {
            state: ChallengeState::Gathering,
            reason: None,
            secrets: self.secrets.lock().unwrap().clone(),
            size: Size { cores_tenths: 5, memory_mib: 64, disk_mib: 0, gpus: 0 },
            commitment: None,
        })
    }

    async fn answer(&self, slot: u64, operator: u32, nonce: B256) -> Result<SignedAnswer, ApiError> {
        check(slot, operator)?;
        Ok(SignedAnswer { answer: format!("{{\"to\":\"{nonce}\"}}"), signature: vec![1; 65].into() })
    }

    async fn check_seat(&self, slot: u64, operator: u32) -> Result<(), ApiError> {
        check(slot, operator)
    }
}

/// Operators have no client certificate.
fn client(world: &World) -> Client {
    Client::new(&world.endpoint, vec![world.pin], None).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn an_operator_challenges_a_provider() {
    let world = World::with(Limits::default(), Some(Arc::new(Challenged::default())));
    let (client, nonce) = (client(&world), B256::repeat_byte(9));

    let request = HeartbeatRequest { slot: SLOT, operator: OPERATOR, nonce };
    let heartbeat = client.heartbeat(&request).await.unwrap();
    assert_eq!((heartbeat.signature.as_ref(), heartbeat.clock, heartbeat.load), (nonce.as_slice(), 5, 40));

    assert!(client.put_secret(SLOT, OPERATOR, nonce).await.unwrap().accepted);
    let status = client.challenge(SLOT).await.unwrap();
    assert_eq!((status.state, status.secrets), (ChallengeState::Gathering, [(OPERATOR, nonce)].into()));
    let answer = client.challenge_answer(SLOT, OPERATOR, nonce).await.unwrap();
    assert_eq!(answer.answer, format!("{{\"to\":\"{nonce}\"}}"));

    client.upload(SLOT, OPERATOR, Bytes::from(vec![7; 300_000])).await.unwrap();
    client.download(SLOT, OPERATOR, &TransferQuery { bytes: 300_000, nonce }).await.unwrap();

    assert_eq!(client.put_secret(SLOT, 4, nonce).await.unwrap_err().code(), Some("no_seat"));
    assert_eq!(client.upload(SLOT, 4, Bytes::new()).await.unwrap_err().code(), Some("no_seat"));
    assert_eq!(client.challenge(SLOT + 1).await.unwrap_err().code(), Some("not_found"));
}

#[tokio::test(flavor = "multi_thread")]
async fn transfers_are_limited_in_size_and_by_address() {
    let challenge_burst = NonZeroU32::new(10).unwrap();
    let limits = Limits { challenge_burst, ..Limits::default() };
    let world = World::with(limits, Some(Arc::new(Challenged::default())));
    let client = client(&world);
    let refusal = async |bytes| {
        let wanted = TransferQuery { bytes, nonce: B256::ZERO };
        client.download(SLOT, OPERATOR, &wanted).await.unwrap_err().code().map(str::to_owned)
    };
    assert_eq!(refusal(MAX_TRANSFER + 1).await.as_deref(), Some("bad_request"));
    // It counts more than the largest burst.
    assert_eq!(refusal(MAX_TRANSFER).await.as_deref(), Some("too_many_requests"));
    assert_eq!(client.provider().await.unwrap().api, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_measurement_keeps_to_its_bytes_and_survives_the_providers_limits() {
    let (one, time) = (NonZeroU32::MIN, Duration::from_secs(600));
    // The second server takes a few pieces and refuses the rest.
    let strict = Limits { challenge_rate: one, challenge_burst: one.saturating_add(9), ..Limits::default() };
    for direction in [Direction::Upload, Direction::Download] {
        let test = |operator, bytes| SpeedTest { slot: SLOT, operator, direction, time, bytes };
        let world = World::with(Limits::default(), Some(Arc::new(Challenged::default())));
        assert_eq!(client(&world).measure(test(OPERATOR, 1 << 20), B256::ZERO).await.unwrap().bytes, 1 << 20);
        let refused = client(&world).measure(test(4, 1 << 20), B256::ZERO).await.unwrap_err();
        assert_eq!(refused.code(), Some("no_seat"));
        let world = World::with(strict.clone(), Some(Arc::new(Challenged::default())));
        let speed = client(&world).measure(test(OPERATOR, u64::MAX), B256::ZERO).await.unwrap();
        assert!(speed.bytes < MAX_SEAT_TRANSFER, "{speed:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_client_for_public_addresses_does_not_connect_to_this_machine() {
    let world = World::start();
    let port = world.endpoint.rsplit(':').next().unwrap();
    for host in ["127.0.0.1", "localhost", "[::ffff:127.0.0.1]"] {
        let client = Client::new(&format!("{host}:{port}"), vec![world.pin], None).unwrap().once();
        let error = client.public_only().provider().await.unwrap_err().to_string();
        assert!(error.contains("is no public address"), "{error}");
    }
    assert_eq!(client(&world).provider().await.unwrap().api, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_server_without_challenges_has_none_of_their_paths() {
    let world = World::start();
    let client = client(&world);
    assert_eq!(client.challenge(SLOT).await.unwrap_err().code(), Some("not_found"));
    let request = HeartbeatRequest { slot: SLOT, operator: OPERATOR, nonce: B256::ZERO };
    assert_eq!(client.heartbeat(&request).await.unwrap_err().code(), Some("not_found"));
}

/// A provider whose cards never get ready.
struct FillingCards;

#[async_trait]
impl GpuCheckService for FillingCards {
    async fn join(&self, _: u64, _: u32) -> Result<GpuCheckStatus, ApiError> {
        Ok(GpuCheckStatus { version: 1, state: GpuCheckState::Filling, reason: None, cards: Vec::new() })
    }

    async fn work(&self, _: u64, _: u32, _: GpuWorkRequest) -> Result<GpuWork, ApiError> {
        Err(ApiError::conflict("too_early", "the cards are not ready", ""))
    }

    async fn open(&self, _: u64, _: u32, _: GpuOpeningRequest) -> Result<iono_puzzle_gpu::Opening, ApiError> {
        Err(ApiError::conflict("too_early", "the cards are not ready", ""))
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn only_an_operator_that_signs_for_its_seat_has_the_gpus_measured() {
    let world = World::with(Limits::default(), Some(Arc::new(Challenged::default())));
    let (unsigned, signed) = (client(&world), client(&world).with_seat(&[1; 128]));
    let refusals = async |client: &Client, operator| {
        let work = GpuWorkRequest { phase: iono_puzzle_gpu::Phase::Products, nonce: B256::ZERO };
        let opening = GpuOpeningRequest { card: 0, nonce: B256::ZERO };
        let errors = [
            client.join_gpu_check(SLOT, operator).await.err(),
            client.gpu_work(SLOT, operator, &work).await.err(),
            client.gpu_opening(SLOT, operator, &opening).await.err(),
        ];
        errors.map(|error| error.map(|error| error.code().unwrap().to_owned()).unwrap_or_default())
    };
    assert_eq!(refusals(&signed, OPERATOR).await, ["not_found"; 3]);
    world.server.as_ref().unwrap().answer_gpu_checks(Arc::new(FillingCards));
    assert_eq!(refusals(&unsigned, OPERATOR).await, ["not_signed"; 3]);
    assert_eq!(refusals(&signed, OPERATOR + 1).await, ["no_seat"; 3]);
    assert_eq!(refusals(&signed, OPERATOR).await, ["", "too_early", "too_early"]);
}
