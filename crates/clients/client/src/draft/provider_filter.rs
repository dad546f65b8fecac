//! Says which providers may bid on an order. The contract takes their ids packed into one word.

use alloy::primitives::U256;
use iono_error::{Error, ErrorKind, Result};
use iono_reader::chain::Chain;
use iono_reader::providers;
use iono_reader::providers::Provider;

/// Largest number of providers that an order can allow or deny.
pub(crate) const MAX_LISTED_PROVIDERS: usize = 8;

/// Which providers may bid.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub enum ProviderFilter {
    /// The providers that the manifest names may bid; all if it names none.
    #[default]
    Anyone,
    /// Only these providers may bid; at most eight.
    Allowed(Vec<u32>),
    /// All providers but these may bid; at most eight.
    Denied(Vec<u32>),
}

impl ProviderFilter {
    /// Whether it lets a provider bid.
    pub(crate) fn admits(&self, provider: u32) -> bool {
        match self {
            Self::Anyone => true,
            Self::Allowed(ids) => ids.contains(&provider),
            Self::Denied(ids) => !ids.contains(&provider),
        }
    }

    /// The filter without some providers; `None` if it then admits nobody. An order can deny only a few providers, so the
    /// last of many avoided ones may still bid.
    #[must_use]
    pub fn without(&self, avoided: &[u32]) -> Option<Self> {
        let mut listed = self.ids().to_vec();
        if matches!(self, Self::Allowed(_)) {
            listed.retain(|id| !avoided.contains(id));
            return (!listed.is_empty()).then_some(Self::Allowed(listed));
        }
        for id in avoided {
            if listed.len() < MAX_LISTED_PROVIDERS && !listed.contains(id) {
                listed.push(*id);
            }
        }
        Some(if listed.is_empty() { Self::Anyone } else { Self::Denied(listed) })
    }

    /// Reads the allowed providers, or all if it has no allow list.
    pub(crate) async fn load(&self, chain: &Chain) -> Result<Vec<Provider>> {
        match self {
            Self::Allowed(ids) => Provider::load_many(chain, ids.clone()).await,
            Self::Anyone | Self::Denied(_) => Provider::all(chain).await,
        }
    }

    /// Allows the providers that a manifest names by number or address; anyone if it names none.
    pub(crate) async fn from_names(chain: &Chain, names: &[String]) -> Result<Self> {
        let mut ids = Vec::new();
        for name in names {
            ids.push(providers::find(chain, name).await?);
        }
        Ok(if ids.is_empty() { Self::Anyone } else { Self::Allowed(ids) })
    }

    /// The numbers of the allowed or denied providers.
    pub(crate) fn ids(&self) -> &[u32] {
        match self {
            Self::Anyone => &[],
            Self::Allowed(ids) | Self::Denied(ids) => ids,
        }
    }
}

pub(super) fn check_list(ids: &[u32]) -> Result<()> {
    if ids.contains(&0) {
        return Err(Error::new(ErrorKind::Usage, "providers count from 1"));
    }
    if ids.len() > MAX_LISTED_PROVIDERS {
        return Err(Error::new(
            ErrorKind::Usage,
            format!("an order can list {MAX_LISTED_PROVIDERS} providers, not {}", ids.len()),
        ));
    }
    Ok(())
}

/// Packs ids of 32 bits into a word, the first one in the lowest bits.
pub(super) fn pack_ids(ids: &[u32]) -> U256 {
    ids.iter().rev().fold(U256::ZERO, |word, id| (word << 32) | U256::from(*id))
}

/// The ids in such a word.
pub(crate) fn unpack_ids(word: U256) -> Vec<u32> {
    let ids = (0..MAX_LISTED_PROVIDERS).map(|place| (word >> (32 * place)) & U256::from(u32::MAX));
    ids.map(|id| id.saturating_to()).take_while(|id| *id != 0).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn listed_providers_are_packed_into_a_word() {
        for ids in [&[][..], &[7], &[1, u32::MAX, 3, 4, 5, 6, 7, 8]] {
            assert_eq!(unpack_ids(pack_ids(ids)), ids);
        }
    }
}
