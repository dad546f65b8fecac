//! What a provider does for a lease: images, ports, networks, files and access.

mod access;
mod addresses;
pub(crate) mod compose;
mod compose_rules;
mod copies;
mod diagnostics;
mod examples;
mod guide;
mod helm_chart;
mod identity;
mod light_node;
mod networks;
mod own_images;
mod real_images;
