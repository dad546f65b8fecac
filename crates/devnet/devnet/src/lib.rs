//! `iono devnet`: a whole network on one machine, from installed programs. It has a chain, a matchmaker, providers, a
//! tenant with test money and a small image, and on request storage, functions, a VPN exit, hosted services and a
//! paymaster.
//!
//! Two processes share the work. The command, through [`Devnet`], checks the machine, starts a *supervisor* in the
//! background, and waits until that reports success. The supervisor runs Anvil and the daemons, mines the blocks, and
//! saves the chain. It is the same executable under another name: see [`Role`].
//!
//! The two talk through files in the devnet's folder. The command writes a request, and the supervisor its status.

mod base_fee;
mod chain;
mod clock;
mod conditions;
mod containers;
mod daemon;
mod devnet;
mod docker;
mod folder;
mod hello_server;
mod image;
mod json_file;
mod keys;
mod logs;
mod machine;
mod machine_lock;
mod network;
mod outside;
mod ports;
mod process;
mod programs;
mod providers;
mod request;
mod role;
mod running_daemons;
mod services;
mod slot;
mod slot_registry;
mod staged_launch;
mod state;
mod status;
mod summary;
mod supervised;
mod supervisor;
mod tenant;

pub use base_fee::BaseFee;
pub use conditions::Conditions;
pub use devnet::{Devnet, Progress, StartOptions};
pub use image::{IMAGE, manifest};
pub use logs::{LogLine, Logs};
pub use machine::require_system;
pub use request::{Service, Services};
pub use role::Role;
pub use summary::{DaemonHealth, Health, Summary};
