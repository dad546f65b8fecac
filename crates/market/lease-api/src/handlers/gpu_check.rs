//! Routes of the checks of GPUs. Only Slark operators with a *seat* may use them: those that were drawn to vote on this
//! provider in the slot.
//!
//! A check has two *phases*: the cards multiply matrices, and then walk through their memory. They commit to the
//! results. An *opening* reveals some rows of the products and some walks, which the operator verifies.

use std::sync::Arc;

use axum::Json;
use axum::body::Body;
use axum::extract::State;
use iono_puzzle_gpu::Opening;

use super::seat::ProvenSeat;
use super::{Reply, SharedState};
use crate::guard::Shared;
use crate::request::json;
use crate::types::*;
use crate::{ApiError, GpuCheckService};

/// Lets an operator take part in the check of the GPUs, and starts it if nobody has.
pub(crate) async fn join_gpu_check(
    State(shared): SharedState,
    seat: ProvenSeat,
) -> Reply<Json<GpuCheckStatus>> {
    service(&shared, &seat).await?.join(seat.slot, seat.operator).await.map(Json)
}

/// Takes an operator's nonce of a phase, and answers when all cards have worked on it.
pub(crate) async fn gpu_work(
    State(shared): SharedState,
    seat: ProvenSeat,
    body: Body,
) -> Reply<Json<GpuWork>> {
    let service = service(&shared, &seat).await?;
    service.work(seat.slot, seat.operator, json(body).await?).await.map(Json)
}

/// Opens the rows and walks of a card that an operator's nonce chooses.
pub(crate) async fn gpu_opening(
    State(shared): SharedState,
    seat: ProvenSeat,
    body: Body,
) -> Reply<Json<Opening>> {
    let service = service(&shared, &seat).await?;
    service.open(seat.slot, seat.operator, json(body).await?).await.map(Json)
}

/// The service for an operator that has shown its seat.
async fn service<'a>(shared: &'a Shared, seat: &ProvenSeat) -> Reply<&'a Arc<dyn GpuCheckService>> {
    let service = shared.gpu_checks.get();
    let service =
        service.ok_or_else(|| ApiError::not_found("this server has no GPUs measured", "ask a provider"))?;
    if !seat.is_signed {
        let hint = "send the operator's signature of its seat as a bearer token";
        return Err(ApiError::forbidden("not_signed", "only operators may have the GPUs measured", hint));
    }
    seat.service.check_seat(seat.slot, seat.operator).await?;
    Ok(service)
}
