//! Calculates the funds that an order needs in its wallet, by the market's current terms. They have to cover the bill
//! with its fees, the minimum deposit, and the *bracket*, a minimum balance that grows with the order's resources.

use alloy::primitives::U256;
use iono_bindings::{TermsWord, TokenWord};
use iono_error::{Error, ErrorKind, Result};
use iono_primitives::Resources;
use iono_reader::chain::{CallContext, Chain};
use iono_reader::token::Token;

use super::OrderDraft;
use crate::funds::holdings::lock_of;

/// The funds that an order needs in its wallet, in the token's smallest unit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Cost {
    /// Highest possible bill, without fees.
    pub(crate) gross: U256,
    pub(crate) payer_fee: U256,
    pub(crate) payer_fee_basis_points: u16,
    pub(crate) match_fee: U256,
    /// The amount that the order reserves: the sum of the three above.
    pub(crate) reserve: U256,
    /// Minimum free balance for any order.
    pub(crate) min_deposit: U256,
    /// Minimum free balance for resources of this size (SP-25).
    pub(crate) bracket: U256,
    pub(crate) bracket_cents: u64,
}

impl Cost {
    /// The free balance that the wallet must have: the largest of the three requirements.
    pub(crate) fn needed(&self) -> U256 {
        self.reserve.max(self.min_deposit).max(self.bracket)
    }
}

impl OrderDraft {
    /// Calculates the order's cost by the market's current terms.
    pub(crate) async fn cost(&self, chain: &Chain) -> Result<Cost> {
        let (token, terms) = market_terms(chain, &self.token).await?;
        if !self.token.enabled {
            return Err(Error::new(ErrorKind::Refused, format!("{} takes no new orders", self.token.symbol))
                .hint("choose another token with --token"));
        }
        // Payments in SPON have no payer's fee.
        let fee_basis_points = if self.token.spon { 0 } else { terms.payer_fee };
        let gross = self.rate.gross(u64::from(self.duration), self.token.decimals);
        let bill = lock_of(self.rate, u64::from(self.duration), self.token.decimals, fee_basis_points);
        let bracket_cents = bracket_steps(&self.plan.resources) * u64::from(terms.bracket);
        let bracket = bracket_units(chain, &self.token, bracket_cents).await?;
        let match_fee = U256::from(token.match_fee);
        Ok(Cost {
            gross,
            payer_fee: bill - gross,
            payer_fee_basis_points: fee_basis_points,
            match_fee,
            reserve: bill + match_fee,
            min_deposit: U256::from(token.min_deposit),
            bracket,
            bracket_cents,
        })
    }
}

pub(super) async fn market_terms(chain: &Chain, token: &Token) -> Result<(TokenWord, TermsWord)> {
    let words =
        chain.tokens().quote(U256::from(token.id)).call().await.or_call("cannot read the market's terms")?;
    Ok((TokenWord::read([words.tokenWord_]), TermsWord::read([words.termsWord_])))
}

async fn bracket_units(chain: &Chain, token: &Token, cents: u64) -> Result<U256> {
    let units = chain.tokens().unitsFor(U256::from(token.id), U256::from(cents)).call().await;
    units.or_call("cannot read the resource bracket")
}

/// The free balance that a wallet needs for an order of the smallest size.
pub(crate) async fn minimum_balance(chain: &Chain, token: &Token) -> Result<U256> {
    let (word, terms) = market_terms(chain, token).await?;
    let bracket = bracket_units(chain, token, u64::from(terms.bracket)).await?;
    Ok(bracket.max(U256::from(word.min_deposit)))
}

/// The size of an order in steps, as `Bracket.stepsOf` of the contracts counts them. For each step the wallet has to
/// hold one *bracket*, $15 by default. A step is 8 cores, 32 GiB of memory and 512 GiB of disk. With GPUs it is 32
/// cores, 128 GiB and 1 TiB, and each GPU takes one, two or four steps by its tier.
pub(crate) fn bracket_steps(resources: &Resources) -> u64 {
    if resources.gpus == 0 {
        return STEP_WITHOUT_GPUS.count_in(resources);
    }
    let steps_per_gpu = match resources.gpu_tier {
        0..=6 => 1,
        7..=8 => 2,
        _ => 4,
    };
    STEP_WITH_GPUS.count_in(resources).max(u64::from(resources.gpus) * steps_per_gpu)
}

/// The resources that one bracket covers.
struct BracketStep {
    millicores: u32,
    memory_mib: u32,
    storage_mib: u32,
}

const STEP_WITHOUT_GPUS: BracketStep =
    BracketStep { millicores: 8_000, memory_mib: 32_768, storage_mib: 524_288 };
const STEP_WITH_GPUS: BracketStep =
    BracketStep { millicores: 32_000, memory_mib: 131_072, storage_mib: 1_048_576 };

impl BracketStep {
    /// How many such steps cover each of the resources; at least one.
    fn count_in(&self, resources: &Resources) -> u64 {
        let for_cpu = resources.cpu.div_ceil(self.millicores);
        let for_memory = resources.memory.div_ceil(self.memory_mib);
        let for_storage = resources.storage.div_ceil(self.storage_mib);
        u64::from(for_cpu.max(for_memory).max(for_storage).max(1))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bracket_steps_match_the_contract() {
        let base = Resources { cpu: 8_000, memory: 32_768, storage: 524_288, ..Resources::default() };
        assert_eq!(bracket_steps(&base), 1);
        assert_eq!(bracket_steps(&Resources { cpu: 8_001, ..base }), 2);
        let gpu = Resources { cpu: 32_000, memory: 131_072, gpus: 2, gpu_tier: 6, ..base };
        assert_eq!(bracket_steps(&gpu), 2);
        assert_eq!(bracket_steps(&Resources { gpu_tier: 10, ..gpu }), 8);
    }
}
