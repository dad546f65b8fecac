//! Bits of an order's flags (`OrderFlags` in `contracts/src/lib/Types.sol`).
//!
//! An order's spec is the part of it that lists the resources and, for the two lists below, the providers.

/// Providers may bid with their own machines.
pub const PROVIDER: u8 = 1;
/// Gateways may bid for light nodes, which the contracts call fizz nodes. A gateway is the provider through which a
/// light node is rented out.
pub const FIZZ: u8 = 2;
/// The region is required instead of preferred.
pub const STRICT_REGION: u8 = 4;
/// Only the providers that the spec lists may bid.
pub const ALLOW_LIST: u8 = 8;
/// The providers that the spec lists may not bid.
pub const DENY_LIST: u8 = 16;
/// Only providers that have passed a challenge may bid (ST-3).
pub const VERIFIED: u8 = 32;
