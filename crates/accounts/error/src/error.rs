//! The error itself, its classes, and the conversion of other errors into it.

use std::fmt;

use iono_bindings::MissingStage;
use iono_primitives::with_causes;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::plan::Plan;

/// The result of an operation that fails with an [`Error`].
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// The class of a failure: its number is the exit code of `iono` and never changes meaning (docs/reference/cli.md lists
/// them).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ErrorKind {
    /// Anything without a class of its own.
    Failed = 1,
    /// An argument is wrong or missing.
    Usage = 2,
    /// Configuration, address book or key missing or unreadable.
    Setup = 3,
    /// The chain's RPC does not answer or refuses.
    Rpc = 4,
    /// A contract refused the transaction.
    Refused = 5,
    /// Not enough tokens or ether.
    Funds = 6,
    /// No such order, lease, wallet or provider.
    NotFound = 7,
    /// The provider's lease API does not answer or refuses.
    Provider = 8,
    /// Something did not happen in time; what was sent stays valid.
    Timeout = 9,
    /// The manifest is not acceptable.
    Manifest = 10,
    /// Nobody bid, or the order or lease ended before the workload ran.
    NoMatch = 11,
    /// The lease goes on, and its workload does not run as the manifest says.
    Workload = 12,
    /// The owner of a browser wallet did not sign.
    Declined = 13,
}

impl ErrorKind {
    /// All classes, for `iono explain`.
    pub const ALL: [ErrorKind; 13] = [
        ErrorKind::Failed,
        ErrorKind::Usage,
        ErrorKind::Setup,
        ErrorKind::Rpc,
        ErrorKind::Refused,
        ErrorKind::Funds,
        ErrorKind::NotFound,
        ErrorKind::Provider,
        ErrorKind::Timeout,
        ErrorKind::Manifest,
        ErrorKind::NoMatch,
        ErrorKind::Workload,
        ErrorKind::Declined,
    ];

    /// Describes the class for people.
    pub fn describe(self) -> &'static str {
        match self {
            ErrorKind::Failed => "something failed that has no class of its own",
            ErrorKind::Usage => "wrong use of the command line",
            ErrorKind::Setup => "configuration, address book or key missing or unreadable",
            ErrorKind::Rpc => "the chain's RPC does not answer or refuses",
            ErrorKind::Refused => "a contract refused the transaction",
            ErrorKind::Funds => "not enough tokens or ether",
            ErrorKind::NotFound => "no such order, lease, escrow account or provider",
            ErrorKind::Provider => "the provider's lease API does not answer or refuses",
            ErrorKind::Timeout => "something did not happen in time; what was sent stays valid",
            ErrorKind::Manifest => "the manifest is not acceptable",
            ErrorKind::NoMatch => "nobody bid, or the order or lease ended before the workload ran",
            ErrorKind::Workload => "the lease goes on, but its workload does not run as the manifest says",
            ErrorKind::Declined => "the owner of a browser wallet did not sign",
        }
    }
}

/// A failure and a hint how to fix it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Failure")]
pub struct Error {
    /// The class of the failure, which decides the exit code.
    #[serde(rename = "code")]
    pub kind: ErrorKind,
    /// What failed, and why.
    pub message: String,
    /// What the user can do about the failure.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub hint: Option<String>,
    /// Set when nothing failed, but a dry run has ended: what would have been sent.
    #[serde(skip)]
    pub plan: Option<Box<Plan>>,
}

impl Error {
    /// An error without a hint.
    pub fn new(kind: ErrorKind, message: impl fmt::Display) -> Self {
        Self { kind, message: message.to_string(), hint: None, plan: None }
    }

    /// Adds what to do about it.
    #[must_use]
    pub fn hint(mut self, hint: impl fmt::Display) -> Self {
        self.hint = Some(hint.to_string());
        self
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl std::error::Error for Error {}

impl From<MissingStage> for Error {
    fn from(missing: MissingStage) -> Self {
        Self::new(ErrorKind::Setup, missing)
            .hint("its governance can add it; `iono admin stage list` shows what is announced")
    }
}

/// Turns any error into an [`Error`] whose message starts with the failed step.
pub trait ErrorContext<T> {
    /// Converts the error, with a message that begins with `doing`, which says what failed; the causes follow it.
    fn or_fail(self, kind: ErrorKind, doing: impl fmt::Display) -> Result<T>;
    /// Converts the error like [`Self::or_fail`], and adds a hint.
    fn or_hint(self, kind: ErrorKind, doing: impl fmt::Display, hint: impl fmt::Display) -> Result<T>;
}

impl<T, E: std::error::Error + 'static> ErrorContext<T> for std::result::Result<T, E> {
    fn or_fail(self, kind: ErrorKind, doing: impl fmt::Display) -> Result<T> {
        self.map_err(|error| Error::new(kind, format!("{doing}: {}", with_causes(&error))))
    }

    fn or_hint(self, kind: ErrorKind, doing: impl fmt::Display, hint: impl fmt::Display) -> Result<T> {
        self.or_fail(kind, doing).map_err(|failure| failure.hint(hint))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exit_codes_never_change() {
        let codes: Vec<(u8, String)> = ErrorKind::ALL
            .iter()
            .map(|kind| (*kind as u8, serde_json::to_value(kind).unwrap().as_str().unwrap().to_owned()))
            .collect();
        let names: Vec<&str> = codes.iter().map(|(_, name)| name.as_str()).collect();
        assert_eq!(codes.iter().map(|(code, _)| *code).collect::<Vec<_>>(), (1..=13).collect::<Vec<u8>>());
        assert_eq!(
            names,
            [
                "failed",
                "usage",
                "setup",
                "rpc",
                "refused",
                "funds",
                "not_found",
                "provider",
                "timeout",
                "manifest",
                "no_match",
                "workload",
                "declined"
            ]
        );
    }

    #[test]
    fn causes_are_shown_once() {
        let io = std::io::Error::other("disk on fire");
        let failure = Err::<(), _>(io).or_hint(ErrorKind::Failed, "cannot save", "buy a disk").unwrap_err();
        assert_eq!(failure.message, "cannot save: disk on fire");
        assert_eq!(failure.hint.as_deref(), Some("buy a disk"));
    }
}
