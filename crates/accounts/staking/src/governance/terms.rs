//! The market's terms by name, as commands show and change them.

use iono_bindings::TermsWord;
use iono_error::{Error, ErrorKind, Result};
use iono_reader::chain::{CallContext, Chain};

/// One of the market's terms.
pub struct Term {
    /// The term's name in commands.
    pub name: &'static str,
    /// The unit of the term's value.
    pub unit: &'static str,
    /// What the term governs.
    pub what: &'static str,
    /// Reads the value.
    pub get: fn(&TermsWord) -> u32,
    /// Sets the value; false if it does not fit into the word.
    set: fn(&mut TermsWord, u32) -> bool,
}

/// All terms but the policy, which `policy use` sets. The contract checks the upper limits.
pub const TERMS: [Term; 9] = [
    Term {
        name: "commission",
        unit: "bp",
        what: "of what a lease pays, to the foundation",
        get: |terms| terms.commission.into(),
        set: |terms, value| set_checked(&mut terms.commission, value),
    },
    Term {
        name: "payer-fee",
        unit: "bp",
        what: "on top, for payers in another token than SPON",
        get: |terms| terms.payer_fee.into(),
        set: |terms, value| set_checked(&mut terms.payer_fee, value),
    },
    Term {
        name: "receiver-fee",
        unit: "bp",
        what: "off, for providers paid in another token than SPON",
        get: |terms| terms.receiver_fee.into(),
        set: |terms, value| set_checked(&mut terms.receiver_fee, value),
    },
    Term {
        name: "tier1-rebate",
        unit: "bp",
        what: "of the provider's fees that tier 1 is spared",
        get: |terms| terms.tier1_rebate.into(),
        set: |terms, value| set_checked(&mut terms.tier1_rebate, value),
    },
    Term {
        name: "bid-blocks",
        unit: "blocks",
        what: "after an order's own in which bids count",
        get: |terms| terms.bid_blocks.into(),
        set: |terms, value| set_checked(&mut terms.bid_blocks, value),
    },
    Term {
        name: "bracket",
        unit: "cents",
        what: "in the escrow account for each step of resources",
        get: |terms| terms.bracket,
        set: |terms, value| set_checked(&mut terms.bracket, value),
    },
    Term {
        name: "match-fee",
        unit: "cents",
        what: "for whoever resolves an order",
        get: |terms| terms.match_fee,
        set: |terms, value| set_checked(&mut terms.match_fee, value),
    },
    Term {
        name: "min-deposit",
        unit: "cents",
        what: "in the escrow account for any order",
        get: |terms| terms.min_deposit,
        set: |terms, value| set_checked(&mut terms.min_deposit, value),
    },
    Term {
        name: "miss-penalty",
        unit: "cents",
        what: "slashed in SPON for a missed confirmation or a failed lease",
        get: |terms| terms.miss_penalty,
        set: |terms, value| set_checked(&mut terms.miss_penalty, value),
    },
];

fn set_checked<T: TryFrom<u32>>(field: &mut T, value: u32) -> bool {
    T::try_from(value).map(|value| *field = value).is_ok()
}

/// The present terms.
pub async fn read(chain: &Chain) -> Result<TermsWord> {
    let word = chain.tokens().termsWord().call().await.or_call("cannot read the market's terms")?;
    Ok(TermsWord::read([word]))
}

/// Applies the changes to the word and describes them.
pub fn apply(terms: &mut TermsWord, changes: &[(&str, u32)]) -> Result<String> {
    let mut changed = Vec::new();
    for &(name, value) in changes {
        let term = TERMS.iter().find(|term| term.name == name).ok_or_else(|| {
            let known: Vec<&str> = TERMS.iter().map(|term| term.name).collect();
            Error::new(ErrorKind::Usage, format!("there is no term `{name}`"))
                .hint(format!("known are {}", known.join(", ")))
        })?;
        let before = (term.get)(terms);
        if !(term.set)(terms, value) {
            return Err(Error::new(
                ErrorKind::Usage,
                format!("{name} cannot be {value}: the chain has no room for it"),
            ));
        }
        changed.push(format!("{name} {before} → {value} {}", term.unit));
    }
    Ok(changed.join(", "))
}

/// The terms that differ, with both values.
pub(super) fn differences(before: &TermsWord, after: &TermsWord) -> Vec<String> {
    let terms = TERMS.iter().map(|term| (term.name, (term.get)(before), (term.get)(after), term.unit));
    let all = terms.chain([("policy", before.policy.into(), after.policy.into(), "(version)")]);
    all.filter(|(_, old, new, _)| old != new)
        .map(|(name, old, new, unit)| format!("{name} {old} → {new} {unit}"))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_term_has_its_own_field() {
        for (index, term) in TERMS.iter().enumerate() {
            let mut terms = TermsWord::default();
            assert!((term.set)(&mut terms, 7), "{}", term.name);
            for (other, read) in TERMS.iter().enumerate() {
                assert_eq!(
                    (read.get)(&terms),
                    if other == index { 7 } else { 0 },
                    "{} {}",
                    term.name,
                    read.name
                );
            }
        }
    }

    #[test]
    fn changes_are_named_and_bounded() {
        let mut terms = TermsWord { match_fee: 5, ..TermsWord::default() };
        let changed = apply(&mut terms, &[("match-fee", 10), ("bid-blocks", 3)]).unwrap();
        assert_eq!(changed, "match-fee 5 → 10 cents, bid-blocks 0 → 3 blocks");
        assert_eq!((terms.match_fee, terms.bid_blocks), (10, 3));
        assert_eq!(apply(&mut terms, &[("bid-blocks", 256)]).unwrap_err().kind, ErrorKind::Usage);
        let failure = apply(&mut terms, &[("policy", 2)]).unwrap_err();
        assert!(failure.hint.unwrap().contains("miss-penalty"));
    }
}
