//! What users of the client get from `iono-function-protocol`. Each list names its items, so that the helpers which both
//! crates share do not become a released interface.

/// The arithmetic of `FunctionBook`, and conversions between its types and those of rounds.
pub mod contract {
    pub use iono_function_protocol::contract::{
        JOIN_GAS, budget_key, from_request, is_current, max_share, published, report_gas, shares, to_call,
        to_report, to_signatures, with_owner_fee, without_owner_fee,
    };
}

/// What a version publishes beside its terms.
pub mod definition {
    pub use iono_function_protocol::definition::{
        BILLED_REQUESTS, CONTAINER_SERVICE, Code, Definition, FORMAT, FullDefinition, MAX_CHAIN_BYTES,
        MAX_SECONDS, SECOND_FORMAT, Topics,
    };
}

/// What a version repays for gas, and whether a report is worth sending (SS-6).
pub mod gas {
    pub use iono_function_protocol::gas::{
        Cap, GasObstacle, GasPrice, Meter, NodeGas, ReportCost, price_without_gas,
    };
}

/// What the split of call fees means for a version's prices (SS-8).
pub mod split {
    pub use iono_function_protocol::split::Split;
}

/// What the flags committee has decided about a function, and what follows for its nodes (SS-11).
pub mod standing {
    pub use iono_function_protocol::standing::{FIRST_RATE, Standing};
}

/// Calls that no caller makes.
pub mod trigger {
    pub use iono_function_protocol::trigger::{Schedule, Trigger, draw};
}

/// The operations of `POST /v1/functions/{version}/{operation}` at a provider.
pub mod wire {
    pub use iono_function_protocol::wire::{
        BUSY, CALL, EndedCall, Item, NO_BUDGET, NodeStatus, OUTDATED, PRIVATE, Private, Request, STATEMENT,
        STATUS, SignedCall, Statement, StatementRequest, access_digest, vouched,
    };
}
