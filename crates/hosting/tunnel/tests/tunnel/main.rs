//! Gateway and client over real connections.

#![allow(clippy::unwrap_used)]

mod common;
mod hostile;
mod lab;
mod model;
mod streams;
