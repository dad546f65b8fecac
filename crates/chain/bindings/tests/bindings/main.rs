//! Tests of the bindings. As unit tests they would compile all interfaces a second time, which takes a minute.

#![allow(clippy::unwrap_used)]

mod address_book;
mod errors;
