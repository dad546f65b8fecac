//! Routes of the rounds of a challenge. The Slark operator's signature is checked before a body is read.
//!
//! A provider's machines solve a challenge's puzzle in *parts*. In a *round*, each operator sends a random nonce. All
//! parts do a short walk through their memory and answer at once, and then work for ten seconds.

use axum::Json;
use axum::body::Body;
use axum::extract::Path;
use axum::extract::rejection::PathRejection;

use super::Reply;
use super::seat::ProvenSeat;
use crate::ApiError;
use crate::request::json;
use crate::types::*;

/// Waits until a round opens. The operator sends its nonce at once afterwards.
pub(crate) async fn join_round(seat: ProvenSeat) -> Reply<Json<OpenRound>> {
    seat.service.join_round(seat.slot, seat.operator).await.map(Json)
}

/// Adds the operator's nonce to a round, and answers when all parts have done their short walk.
pub(crate) async fn ask_round(
    seat: ProvenSeat,
    path: Result<Path<(u64, u32, u32)>, PathRejection>,
    body: Body,
) -> Reply<Json<SignedAnswer>> {
    let Path((slot, operator, round)) = path.map_err(|_| no_number())?;
    let AnswerRequest { nonce } = json(body).await?;
    seat.service.ask_round(slot, operator, round, nonce).await.map(Json)
}

/// Answers when all parts have done the whole work of a round.
pub(crate) async fn round_work(
    seat: ProvenSeat,
    path: Result<Path<(u64, u32, u32)>, PathRejection>,
) -> Reply<Json<SignedAnswer>> {
    let Path((slot, operator, round)) = path.map_err(|_| no_number())?;
    seat.service.round_work(slot, operator, round).await.map(Json)
}

/// The proofs of one part in a round.
pub(crate) async fn part_proof(
    seat: ProvenSeat,
    path: Result<Path<(u64, u32, u32, usize)>, PathRejection>,
) -> Reply<Json<PartProof>> {
    let Path((slot, operator, round, part)) = path.map_err(|_| no_number())?;
    seat.service.part_proof(slot, operator, round, part).await.map(Json)
}

fn no_number() -> ApiError {
    ApiError::bad_request("the round or the part in the path is no number")
}
