//! A call that is ready for its round.

use alloy::primitives::Bytes;
use iono_functions::wire::SignedCall;
use iono_rounds::Call;
use tokio::sync::OwnedSemaphorePermit;

use crate::accounts::Admission;

/// A call with its input. Until it is dropped, it holds what was set aside for it.
pub(crate) struct Job {
    pub(crate) call: Call,
    pub(crate) input: Bytes,
    pub(crate) origin: Origin,
}

/// Where a call comes from.
pub(crate) enum Origin {
    /// A transaction in this block. The contract has reserved its price, so it needs no admission.
    Request { block: u64 },
    /// A schedule, a log or a random draw.
    Trigger { _admission: Admission },
    /// An HTTP request.
    Signed { signed: Box<SignedCall>, sent_by: SentBy, _slots: RevealSlots, _admission: Admission },
}

/// From whom this node has a signed call.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum SentBy {
    Caller,
    Peer,
}

/// The room in memory for the reveals of one signed call.
pub(crate) struct RevealSlots {
    pub(crate) _of_version: OwnedSemaphorePermit,
    pub(crate) _of_provider: OwnedSemaphorePermit,
}
