//! Amounts as decimal text in JSON, whose numbers many readers round.

use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// Writes an amount, for `#[serde(with)]`.
pub fn serialize<S: Serializer>(amount: &u128, to: S) -> Result<S::Ok, S::Error> {
    if to.is_human_readable() { to.collect_str(amount) } else { amount.serialize(to) }
}

/// Reads an amount, for `#[serde(with)]`.
pub fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<u128, D::Error> {
    if !from.is_human_readable() {
        return u128::deserialize(from);
    }
    String::deserialize(from)?.parse().map_err(serde::de::Error::custom)
}
