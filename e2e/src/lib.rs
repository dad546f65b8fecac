//! Drives the whole market from outside: real binaries, a real chain and a real container engine, used through the
//! command line, HTTP and chain calls alone. The demo and the end-to-end tests use these parts.

pub mod bill;
pub mod cast;
pub mod cli;
pub mod costs;
pub mod economy;
pub mod engine;
pub mod eras;
pub mod examples;
pub mod fast_chain;
pub mod functions;
pub mod guide_machine;
pub mod hello;
pub mod http;
pub mod jobs;
pub mod light_node;
pub mod load_generator;
pub mod market;
pub mod network;
pub mod operators;
pub mod outside;
pub mod own_image;
pub mod pebble;
pub mod portal;
pub mod provider;
pub mod quorum;
#[cfg(feature = "released")]
pub mod released;
pub mod replay;
pub mod s3;
mod service_daemon;
pub mod services;
pub mod slark;
pub mod storage;
pub mod storage_recovery;
pub mod stub_image;
pub mod timeline;
mod usage;
mod usual_storage;
pub mod vpn;
pub mod workload;

pub use cli::Iono;
pub use market::Market;
pub use network::{Matchmaker, Network};
pub use provider::{ProviderPlan, TestProvider};
pub use service_daemon::ServiceDaemon;
