//! Stored format of numbers beyond 64 bits: rates as decimal text, packed words as on chain.

/// A rate as decimal text.
pub mod rate {
    use iono_primitives::Rate;
    use serde::{Deserialize as _, Deserializer, Serializer, de::Error as _};

    /// Serializes a rate.
    ///
    /// # Errors
    /// Those of the serializer.
    pub fn serialize<S: Serializer>(rate: &Rate, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(&rate.0)
    }

    /// Deserializes a rate.
    ///
    /// # Errors
    /// When it is not a decimal number of 128 bits.
    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Rate, D::Error> {
        String::deserialize(deserializer)?.parse().map(Rate).map_err(D::Error::custom)
    }
}

macro_rules! words {
    ($(#[$doc:meta])* $module:ident, $words:ty) => {
        $(#[$doc])*
        pub mod $module {
            use alloy::primitives::U256;
            use serde::{Deserialize as _, Deserializer, Serialize as _, Serializer};

            /// Serializes the words.
            ///
            /// # Errors
            /// Those of the serializer.
            pub fn serialize<S: Serializer>(words: &$words, serializer: S) -> Result<S::Ok, S::Error> {
                words.packed().serialize(serializer)
            }

            /// Deserializes the words.
            ///
            /// # Errors
            /// When they are not two words of 256 bits.
            pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<$words, D::Error> {
                <[U256; 2]>::deserialize(deserializer).map(<$words>::read)
            }
        }
    };
}

words!(
    /// An order's packed words.
    order_words,
    iono_bindings::OrderWords
);
words!(
    /// A lease's packed words.
    lease_words,
    iono_bindings::LeaseWords
);
