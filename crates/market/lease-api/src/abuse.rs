//! What a provider says about abuse: where to report it, under which terms it rents, and why it has stopped a lease.

use serde::Serialize;

use crate::{Hosting, Problem};

const CONTACT_PREFIX: &str = "abuse=";
const TERMS_PREFIX: &str = "terms=";
/// Longest contact or address of terms. With its prefix it fits into a feature that tenants' programs show.
pub const MAX_ADDRESS_BYTES: usize = 150;

/// A provider's abuse contact and terms. It states them as `abuse=…` and `terms=…` in its features, the list of strings
/// that says what it offers, since programs of every release pass that list on.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct AbusePolicy {
    /// The mail address or HTTPS URL at which the provider takes reports of abuse.
    pub abuse_contact: Option<String>,
    /// The HTTPS URL of the provider's terms of service.
    pub terms: Option<String>,
}

impl AbusePolicy {
    /// Reads a provider's features. A malformed value counts as none.
    #[must_use]
    pub fn stated_in(features: &[String]) -> Self {
        let value = |prefix: &str| features.iter().find_map(|feature| feature.strip_prefix(prefix));
        Self {
            abuse_contact: value(CONTACT_PREFIX).filter(|text| Self::is_contact(text)).map(str::to_owned),
            terms: value(TERMS_PREFIX).filter(|text| Self::is_url(text)).map(str::to_owned),
        }
    }

    /// The entries of [`Hosting::features`] that state this policy.
    #[must_use]
    pub fn to_features(&self) -> Vec<String> {
        let contact = self.abuse_contact.iter().map(|contact| format!("{CONTACT_PREFIX}{contact}"));
        let terms = self.terms.iter().map(|terms| format!("{TERMS_PREFIX}{terms}"));
        contact.chain(terms).collect()
    }

    /// Whether a text is a mail address or an HTTPS URL that can be published.
    #[must_use]
    pub fn is_contact(text: &str) -> bool {
        let has_both_parts =
            text.split_once('@').is_some_and(|(name, domain)| !name.is_empty() && domain.contains('.'));
        let is_mail_address = is_plain(text) && has_both_parts && !text.contains(':');
        is_mail_address || Self::is_url(text)
    }

    /// Whether a text is an HTTPS URL that can be published.
    #[must_use]
    pub fn is_url(text: &str) -> bool {
        is_plain(text) && text.strip_prefix("https://").is_some_and(|rest| !rest.is_empty())
    }
}

fn is_plain(text: &str) -> bool {
    text.len() <= MAX_ADDRESS_BYTES && text.bytes().all(|byte| byte.is_ascii_graphic())
}

impl Hosting {
    /// The provider's abuse contact and terms.
    #[must_use]
    pub fn abuse_policy(&self) -> AbusePolicy {
        AbusePolicy::stated_in(&self.features)
    }
}

impl Problem {
    /// The provider has cut the lease's network, or has ended the lease, and gives its reason.
    pub const ABUSE: &str = "abuse";
    /// The service runs, but the provider no longer serves its tenant and honours no extension.
    pub const DENIED: &str = "denied";
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_plain_addresses_are_read() {
        let too_long = format!("https://example.org/{}", "a".repeat(MAX_ADDRESS_BYTES));
        for (text, is_contact, is_terms) in [
            ("abuse@example.org", true, false),
            ("https://example.org/terms?a=b", true, true),
            ("javascript:alert(1)//@example.org", false, false),
            ("https://example.org/\u{1b}[2J", false, false),
            ("@example.org", false, false),
            ("https://", false, false),
            (too_long.as_str(), false, false),
        ] {
            let stated = AbusePolicy { abuse_contact: Some(text.to_owned()), terms: Some(text.to_owned()) };
            let read = AbusePolicy::stated_in(&stated.to_features());
            assert_eq!(read.abuse_contact.as_deref(), is_contact.then_some(text), "{text}");
            assert_eq!(read.terms.as_deref(), is_terms.then_some(text), "{text}");
        }
    }
}
