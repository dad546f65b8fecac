//! Sorts orders by which providers can serve them.

use iono_primitives::{GpuModel, Resources};
use iono_words::{OrderWords, order_flags};

/// Orders of one kind can be served by about the same providers, so one of them tells how many will bid on the next.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub struct OrderKind {
    gpu_model: GpuModel,
    gpus: u8,
    /// The base-2 logarithm of the order's size, so that sizes within a factor of two count as one.
    size_class: u32,
    token: u16,
    flags: u8,
    region: u16,
    requirements: u32,
}

impl OrderKind {
    /// The kind of an order for these resources.
    #[must_use]
    pub fn of(order: &OrderWords, resources: &Resources) -> Self {
        Self {
            gpu_model: resources.gpu_model,
            gpus: resources.gpus,
            size_class: order.units.checked_ilog2().unwrap_or_default(),
            token: order.token,
            // A deny list has at most eight providers, which is few wherever the kind matters.
            flags: order.flags & !order_flags::DENY_LIST,
            region: order.region,
            requirements: order.requirements,
        }
    }
}
