//! Types that every part of Ionosphere shares: ids, resources, money, regions, states and close reasons. No I/O
//! and no policy.

pub mod address;
pub mod attributes;
mod causes;
pub mod gpu;
pub mod id;
pub mod money;
pub mod order_flags;
pub mod platform;
pub mod quantity;
pub mod reason;
pub mod region;
pub mod resources;
pub mod size;

pub use address::parse_address;
pub use attributes::Attributes;
pub use causes::with_causes;
/// The former name of [`LightNodeId`]. A deprecated type alias could not replace its constructor.
#[doc(hidden)]
pub use id::LightNodeId as FizzId;
pub use id::{LeaseId, LightNodeId, OrderId, ProviderId, TokenId, WalletId};
pub use money::{Amount, Rate};
pub use reason::{CloseReason, LeaseState, OrderState};
pub use region::Region;
pub use resources::{GpuModel, Group, Resources, SIXTIETHS, StorageClass};
