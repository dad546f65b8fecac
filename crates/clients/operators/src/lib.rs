//! What the owners of providers and of operators read and do on the chain. `iono provider`, `iono operator` and
//! `iono slark` are built on it.
//!
//! There are two [kinds](sets::OperatorKind) of operators: those of the [`matching`] quorum, and [`slark`] nodes. Both
//! [register](registration) a BLS key, and take [`seats`] in the [`sets`] of eras. Slark nodes check [`providers`], and
//! report the results of these [`challenges`].

pub mod challenges;
pub mod matching;
pub mod providers;
pub mod registration;
pub mod seats;
pub mod sets;
pub mod slark;
