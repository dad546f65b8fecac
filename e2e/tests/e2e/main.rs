//! The programs together, as their users run them. Each module is a lane of `make test-all`.

#![allow(clippy::unwrap_used)]

mod functions;
mod jobs;
mod market;
mod portal;
mod provider;
mod services;
mod slark;
mod storage;
mod vpn;
