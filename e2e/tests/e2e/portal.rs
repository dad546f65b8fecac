//! The portal, REST, MCP and the Python package.

mod browser;
mod python;
mod rest;
