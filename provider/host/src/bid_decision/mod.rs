//! Decides whether an order can be served, at what rate, and why not (SP-27).

pub mod decide;
pub mod eligible;
pub mod provisional;
