//! What a failed request says about the server, for rules that judge it without knowing the transport.

/// The failures that rules tell apart.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Failure {
    /// The request got no answer, or may work later.
    Unanswered,
    /// The server's journal has another commit with the same number.
    Conflict,
    /// The holder does not have the piece.
    UnknownPiece,
    /// The server has refused for another reason, or its answer was false.
    Refused,
}

/// The error of a request.
pub trait RequestError {
    /// What the error says about the server.
    fn failure(&self) -> Failure;
}

impl RequestError for Failure {
    fn failure(&self) -> Failure {
        *self
    }
}
