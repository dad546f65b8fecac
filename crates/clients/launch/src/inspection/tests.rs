use super::*;
use crate::addresses::book_with;

const DEPLOYER: Address = Address::repeat_byte(7);
const STRANGER: Address = Address::repeat_byte(8);
const USDC: Address = Address::repeat_byte(1);
const EURC: Address = Address::repeat_byte(2);

fn book() -> AddressBook {
    book_with(1, DEPLOYER, names_in_book()).unwrap()
}

#[test]
fn a_published_book_may_lack_contracts_but_name_no_others() {
    let without_guardian = AddressBook { guardian: None, ..book() };
    let with_other_escrow = AddressBook { escrow: STRANGER, ..book() };
    assert_eq!(foreign_contract(&book(), &book()), None);
    assert_eq!(foreign_contract(&without_guardian, &book()), None);
    assert_eq!(foreign_contract(&with_other_escrow, &book()), Some(("Escrow", STRANGER)));
    assert_eq!(foreign_contract(&book(), &without_guardian).unwrap().0, "Guardian");
}

#[test]
fn the_usual_token_is_the_faucets_then_the_paymasters_then_the_only_one() {
    let test_dollar = address_of(DEPLOYER, "TestDollar");
    // The market's tokens, the paymaster's token, and the choice.
    let cases = [
        (vec![USDC, test_dollar], Some(USDC), Some(test_dollar)),
        (vec![EURC, USDC], Some(USDC), Some(USDC)),
        (vec![EURC], Some(USDC), Some(EURC)),
        (vec![EURC, USDC], None, None),
    ];
    for (assets, for_gas, expected) in cases {
        let token = |asset| Token {
            id: 0,
            symbol: String::new(),
            asset,
            decimals: 6,
            enabled: true,
            spon: false,
            price: 1,
        };
        let paymaster = Paymaster { address: STRANGER, token: for_gas, max_charge: 1, bundlers: Vec::new() };
        let inspection = Inspection {
            book: AddressBook { paymaster: Some(paymaster), ..book() },
            deployer: DEPLOYER,
            tokens: Tokens(assets.iter().copied().map(token).collect()),
            code: CodeComparison::default(),
            roles: None,
        };
        assert_eq!(inspection.usual_token().map(|token| token.asset), expected, "{assets:?}");
    }
}
