//! The key `topics` of a log trigger, which lists the values that an event's indexed parameters may have.

use std::collections::BTreeMap;

use alloy::dyn_abi::{DynSolType, DynSolValue};
use alloy::json_abi::Event;
use alloy::primitives::{B256, keccak256};
use iono_function_protocol::definition::Topics;

use super::Text;

/// The filter for these values, which are listed by the names of the event's parameters.
pub(super) fn filter(event: &Event, wanted: &BTreeMap<String, Vec<Text>>) -> Result<Topics, String> {
    let mut topics = Topics::default();
    let indexed: Vec<_> = event.inputs.iter().filter(|parameter| parameter.indexed).collect();
    if indexed.len() > topics.0.len() {
        return Err(format!("an event has at most {} indexed parameters", topics.0.len()));
    }
    for (name, values) in wanted {
        let Some(place) = indexed.iter().position(|parameter| parameter.name == *name) else {
            return Err(format!(
                "`{name}` is no indexed parameter; write `log` as the contract declares it, such as \
                 Transfer(address indexed from, address indexed to, uint256 value)"
            ));
        };
        if values.is_empty() {
            return Err(format!("`{name}` has no values; leave it out to allow any"));
        }
        for value in values {
            topics.0[place].push(topic(&indexed[place].ty, &value.0)?);
        }
    }
    Ok(topics)
}

/// The topic that stands for a value: its word, or the hash of a `string` or of `bytes`.
fn topic(type_name: &str, text: &str) -> Result<B256, String> {
    let unsupported = || "an array or a struct cannot be filtered".to_owned();
    let kind = DynSolType::parse(type_name).map_err(|_| unsupported())?;
    if kind == DynSolType::String {
        return Ok(keccak256(text));
    }
    match kind.coerce_str(text).map_err(|_| format!("`{text}` is no {type_name}"))? {
        DynSolValue::Bytes(bytes) => Ok(keccak256(bytes)),
        value => value.as_word().ok_or_else(unsupported),
    }
}
