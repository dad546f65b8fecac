//! A light node with its gateway, a real chain and Docker.

#![allow(clippy::unwrap_used)]

mod common;
mod folders;
mod image;
mod install;
mod light;
mod requests;
mod restarts;
mod secrecy;
mod traffic;
mod uploads;
