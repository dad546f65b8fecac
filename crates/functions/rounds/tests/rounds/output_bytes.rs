//! Reads bytes as an output with declared types, and compares with Alloy. The fuzz target uses this file too.

use alloy_primitives::{Bytes, I256, U256};
use alloy_sol_types::SolValue as _;
use iono_rounds::{Deviation, Field, OutputTypes, Tolerance};

/// The values of the output that [`is_accepted`] expects.
pub(crate) type Values = (Bytes, U256, Vec<I256>, bool, i32);

pub(crate) fn exact(type_name: &str) -> Field {
    Field { kind: type_name.parse().expect("the test names a type"), deviation: None }
}

pub(crate) fn within(type_name: &str, deviation: Deviation) -> Field {
    Field { deviation: Some(deviation), ..exact(type_name) }
}

pub(crate) fn types_of(fields: &[Field]) -> OutputTypes {
    fields.to_vec().try_into().expect("the test's fields are valid")
}

/// Whether the bytes have the types of [`Values`]. Panics unless that is so just when Alloy would write them.
pub(crate) fn is_accepted(bytes: &[u8]) -> bool {
    let types = types_of(&[
        exact("bytes"),
        within("uint256", Deviation::Relative(50)),
        within("int256[]", Deviation::Absolute(5)),
        exact("bool"),
        exact("int32"),
    ]);
    let median = Tolerance::Typed(&types).median(&[bytes]);
    let is_encoding =
        Values::abi_decode_params(bytes).is_ok_and(|values| values.abi_encode_params() == bytes);
    assert_eq!(median.as_deref(), is_encoding.then_some(bytes));
    is_encoding
}
