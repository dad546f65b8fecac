//! Parses BIP-39 phrases with any white space and letter case. Error messages give the positions of wrong words,
//! never the words themselves.

use alloy::signers::local::coins_bip39::{English, Wordlist as _};
use alloy::signers::local::{MnemonicBuilder, PrivateKeySigner};
use zeroize::Zeroizing;

use crate::IdentityError;

/// Valid numbers of words.
const LENGTHS: [usize; 5] = [12, 15, 18, 21, 24];

/// The key at `m/44'/60'/0'/0/index`.
pub(crate) fn key(text: &str, index: u32) -> Result<PrivateKeySigner, IdentityError> {
    let invalid = |why: String| IdentityError::invalid("the mnemonic phrase", why);
    let text = Zeroizing::new(text.to_lowercase());
    let words: Vec<&str> = text.split_whitespace().collect();
    if !LENGTHS.contains(&words.len()) {
        let why = format!("it has {} words; BIP-39 phrases have 12, 15, 18, 21 or 24", words.len());
        return Err(invalid(why));
    }
    let unknown = |word: &str| English::get_index(word).is_err();
    let places: Vec<String> = (1..)
        .zip(&words)
        .filter(|(_, word)| unknown(word))
        .map(|(place, _): (u32, _)| place.to_string())
        .collect();
    if !places.is_empty() {
        let which = if places.len() == 1 { "word" } else { "words" };
        let why = format!("{which} {} of {} not in the English BIP-39 list", places.join(", "), words.len());
        return Err(invalid(why));
    }
    // The library's errors are dropped, since they quote the phrase.
    MnemonicBuilder::<English>::default()
        .phrase(words.join(" "))
        .index(index)
        .map_err(|_| IdentityError::invalid("the account's index", "the largest is 2147483647"))?
        .build()
        .map_err(|_| {
            invalid("its checksum is wrong: a word is mistaken for another, or out of place".to_owned())
        })
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use super::*;

    const PHRASE: &str = "test test test test test test test test test test test junk";

    #[test]
    fn white_space_and_letter_case_do_not_matter() {
        let address = key(PHRASE, 0).unwrap().address();
        assert_eq!(address.to_string(), "0xf39Fd6e51aad88F6F4ce6aB8827279cffFb92266");
        for text in [
            PHRASE.replace(' ', "\n"),
            PHRASE.replace(' ', "\r\n\t"),
            format!("  {} \n\n", PHRASE.replace(' ', "   ")),
            PHRASE.to_uppercase(),
            PHRASE.replace("test", "Test").replace(' ', "\u{a0}"),
        ] {
            assert_eq!(key(&text, 0).unwrap().address(), address, "{text:?}");
        }
    }

    #[test]
    fn errors_do_not_contain_words_of_the_phrase() {
        let wrong = PHRASE.replacen("test", "tset", 1);
        let twice = wrong.replace("junk", "jnuk");
        let swapped = PHRASE.replace("junk", "test");
        for (phrase, told) in [
            (wrong.as_str(), "word 1 of 12 "),
            (&twice, "words 1, 12 of 12 "),
            (&swapped, "checksum"),
            ("test junk", "2 words"),
            ("", "0 words"),
        ] {
            let error = format!("{0} {0:?}", key(phrase, 0).unwrap_err());
            assert!(error.contains(told), "{error}");
            assert!(!["test", "tset", "junk", "jnuk"].iter().any(|word| error.contains(word)), "{error}");
        }
        assert!(key(PHRASE, 1 << 31).unwrap_err().to_string().contains("index"));
    }
}
