//! Parses addresses that people type or paste. Mixed letter case is a checksum (EIP-55) that reveals typos.

use alloy_primitives::Address;

/// Why a text is not a valid address.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum BadAddress {
    /// The text is not 20 bytes in hexadecimal.
    #[error("an address has 0x and 40 hex digits")]
    Malformed,
    /// The letters have mixed case that does not match the checksum.
    #[error("its checksum is wrong (EIP-55), so a character is; copy the address again")]
    Checksum,
}

/// Parses 40 hex digits, with or without `0x`. They must be in one letter case, or match the checksum.
///
/// # Errors
/// [`BadAddress`].
pub fn parse_address(text: &str) -> Result<Address, BadAddress> {
    let text = text.trim();
    let digits = text.strip_prefix("0x").or_else(|| text.strip_prefix("0X")).unwrap_or(text);
    if digits.len() != 40 {
        return Err(BadAddress::Malformed);
    }
    let address: Address = digits.parse().map_err(|_| BadAddress::Malformed)?;
    let mixed = digits.contains(|c: char| c.is_ascii_lowercase())
        && digits.contains(|c: char| c.is_ascii_uppercase());
    if mixed && address.to_checksum(None)[2..] != *digits {
        return Err(BadAddress::Checksum);
    }
    Ok(address)
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const RIGHT: &str = "0x70997970C51812dc3A010C7d01b50e0d17dc79C8";

    #[test]
    fn one_case_and_the_checksum_are_read() {
        let address: Address = RIGHT.parse().unwrap();
        for text in
            [RIGHT, &RIGHT[2..], &RIGHT.to_lowercase(), &RIGHT.to_uppercase(), &RIGHT[2..].to_uppercase()]
        {
            assert_eq!(parse_address(text), Ok(address), "{text}");
        }
        assert_eq!(parse_address(&format!("0x{}", "0".repeat(40))), Ok(Address::ZERO));
    }

    #[test]
    fn a_wrong_character_is_noticed() {
        for text in [
            "0x70997970C51812dc3A010C7d01b50e0d17dc79c8",
            "0x70997970C51812dc3A010C7d01b50e0d17dc79C9",
            "0x70997970c51812dc3A010C7d01b50e0d17dc79C8",
        ] {
            assert_eq!(parse_address(text), Err(BadAddress::Checksum), "{text}");
        }
        for text in ["", "0x", "vitalik.eth", &RIGHT[..41], &format!("{RIGHT}0"), &RIGHT.replace('7', "g")] {
            assert_eq!(parse_address(text), Err(BadAddress::Malformed), "{text}");
        }
    }

    proptest! {
        #[test]
        fn formatted_addresses_are_parsed_back(bytes in any::<[u8; 20]>()) {
            let address = Address::from(bytes);
            prop_assert_eq!(parse_address(&address.to_string()), Ok(address));
            prop_assert_eq!(parse_address(&format!("{address:x}")), Ok(address));
        }
    }
}
