//! What the owners and callers of a function share with its nodes: definitions, prices, manifests and requests.
//!
//! Several providers, the *nodes*, run a function's code, and a *budget* in the contract `FunctionBook` pays for the
//! calls. `iono-functions` is the client, and `provider/functions` is a node.

pub mod contract;
pub mod definition;
pub mod gas;
pub mod manifest;
pub mod query;
pub mod queue;
pub mod split;
pub mod standing;
pub mod trigger;
pub mod wire;
