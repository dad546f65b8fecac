//! The packed storage words of the contracts. They are defined in `iono-words`, which links no network client.

pub use iono_words::*;
