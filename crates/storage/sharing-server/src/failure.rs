//! Why the public server refuses a request.

use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use iono_http::ErrorResponse;
use iono_sharing::LinkState;
use iono_storage_api::ServiceError;
use iono_vault::FormatError;

/// A refusal of the public server. Strangers read its text, so its causes go only to the log.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Failure {
    pub(crate) status: StatusCode,
    code: &'static str,
    pub(crate) message: &'static str,
}

impl Failure {
    pub(crate) const NOT_FOUND: Self =
        Self::new(StatusCode::NOT_FOUND, "not_found", "there is nothing at this address");
    pub(crate) const NO_LINK: Self = Self::new(StatusCode::NOT_FOUND, "not_found", "there is no such link");
    pub(crate) const NO_CLAIM: Self =
        Self::new(StatusCode::GONE, "no_claim", "this download is over, or was never claimed");
    pub(crate) const BAD_TOKEN: Self =
        Self::new(StatusCode::BAD_REQUEST, "invalid", "a claim's token has 32 hexadecimal digits");
    pub(crate) const WRONG_KEY: Self =
        Self::new(StatusCode::FORBIDDEN, "wrong_key", "the link's key is missing or wrong");
    pub(crate) const SITE_REMOVED: Self =
        Self::new(StatusCode::GONE, "removed", "the operator has removed this site");
    pub(crate) const OVER_BUDGET: Self =
        Self::new(StatusCode::TOO_MANY_REQUESTS, "over_budget", "the traffic budget is used up");
    pub(crate) const UNAVAILABLE: Self =
        Self::new(StatusCode::SERVICE_UNAVAILABLE, "unavailable", "the data cannot be read now");

    const fn new(status: StatusCode, code: &'static str, message: &'static str) -> Self {
        Self { status, code, message }
    }

    /// The failure for a link that cannot be claimed.
    pub(crate) fn ended(state: LinkState) -> Self {
        let (code, message) = match state {
            LinkState::Open | LinkState::Claimed | LinkState::Used => {
                ("used", "the link has no downloads left")
            }
            LinkState::Expired => ("expired", "the link has expired"),
            LinkState::Revoked => ("revoked", "the sender has revoked the link"),
            LinkState::Removed => ("removed", "the operator has removed the link"),
        };
        Self::new(StatusCode::GONE, code, message)
    }
}

impl IntoResponse for Failure {
    fn into_response(self) -> Response {
        ErrorResponse::new(self.status, self.code, self.message).into_response()
    }
}

impl From<ServiceError> for Failure {
    fn from(refusal: ServiceError) -> Self {
        tracing::warn!(%refusal, "a link or a site cannot be served");
        Self::UNAVAILABLE
    }
}

impl From<sqlx::Error> for Failure {
    fn from(error: sqlx::Error) -> Self {
        ServiceError::from(error).into()
    }
}

impl From<FormatError> for Failure {
    fn from(error: FormatError) -> Self {
        ServiceError::from(error).into()
    }
}
