//! The description of a proposal: its title, and the suffix by which OpenZeppelin's Governor reserves it for one
//! proposer. Without the suffix, another account could send a copy first and then cancel it.

use alloy::primitives::Address;

/// The description that only `proposer` can use.
pub(super) fn reserved(title: &str, proposer: Address) -> String {
    format!("{title}{}", suffix(proposer))
}

/// The description without the suffix that reserves it.
pub(super) fn title(description: &str, proposer: Address) -> &str {
    description.strip_suffix(&suffix(proposer)).unwrap_or(description)
}

fn suffix(proposer: Address) -> String {
    format!("#proposer={proposer:#x}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_title_hides_only_the_suffix_of_its_own_proposer() {
        let proposer = Address::repeat_byte(0xab);
        let own = reserved("Fees", proposer);
        let foreign = reserved("Fees", Address::repeat_byte(1));
        assert_eq!(own, format!("Fees#proposer=0x{}", "ab".repeat(20)));
        assert_eq!(title(&own, proposer), "Fees");
        assert_eq!(title("Fees", proposer), "Fees");
        assert_eq!(title(&foreign, proposer), foreign);
    }
}
