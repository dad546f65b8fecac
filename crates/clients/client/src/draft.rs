//! Builds an order from a manifest and options: token, price, duration, region and providers.
//!
//! Nothing is sent here: an `OrderDraft` is what quotes and orders are made from. A wallet is the escrow account that
//! pays. The contract takes an order in two parts: its *terms* have the price and who may bid, and its *spec* the
//! resources and the manifest's hash.

mod cost;
mod provider_filter;

use alloy::primitives::aliases::{U24, U48, U80};
use alloy::primitives::{B256, U256};
use iono_bindings::{OrderWords, Spec, Terms, order_flags};
use iono_error::{Error, ErrorKind, Result};
use iono_manifest::{Deployment, OrderPlan};
use iono_matching::{ScoringTerms, Weights};
use iono_primitives::{Group, Rate, Region};
use iono_reader::amount::HourlyRate;
use iono_reader::chain::{CallContext, Chain};
use iono_reader::token::{DOLLAR, Token, Tokens};

use self::cost::market_terms;
pub(crate) use self::cost::{Cost, bracket_steps, minimum_balance};
pub use self::provider_filter::ProviderFilter;
pub(crate) use self::provider_filter::{MAX_LISTED_PROVIDERS, unpack_ids};
use self::provider_filter::{check_list, pack_ids};
use crate::event::Event;

/// Duration of a lease when neither manifest nor options name one: a day.
pub(crate) const DEFAULT_DURATION: u32 = iono_time::DAY as u32;
/// Denominations that count as one dollar when the market does not price them as tokens.
const DOLLARS: [&str; 6] = ["USD", "USDC", "USDT", "DAI", "ACT", "CST"];

/// Price and duration of an order. What is left out comes from the manifest.
#[derive(Debug, Clone, Default)]
pub struct Price {
    /// Symbol, number or address of the payment token.
    pub token: Option<String>,
    /// The highest price in whole tokens an hour, such as `0.05`.
    pub max_rate: Option<String>,
    /// Seconds to pay for.
    pub duration: Option<u32>,
}

/// An order without its wallet and manifest hash.
#[derive(Debug, Clone)]
pub(crate) struct OrderDraft {
    /// What the manifest asks for, before the options are applied.
    pub(crate) plan: OrderPlan,
    pub(crate) token: Token,
    /// The highest rate that the tenant pays, in `token`.
    pub(crate) rate: Rate,
    /// The seconds that are paid for.
    pub(crate) duration: u32,
    pub(crate) region: Region,
    /// Bits of [`order_flags`].
    pub(crate) flags: u8,
    pub(crate) provider_filter: ProviderFilter,
    /// Events about values that were chosen or converted automatically.
    pub(crate) notes: Vec<Event>,
}

impl OrderDraft {
    /// Chooses token, rate, duration, region and providers. Options go before the manifest. `configured` is the payment
    /// token of the client's settings, which counts if `price` names none.
    pub(crate) fn new(
        deployment: &Deployment,
        tokens: &Tokens,
        configured: Option<&str>,
        price: &Price,
        region: Option<Region>,
        provider_filter: ProviderFilter,
    ) -> Result<Self> {
        let plan = deployment.order();
        let mut notes = Vec::new();
        let token =
            choose_token(tokens, price.token.as_deref().or(configured), &plan.max_price.denomination)?;
        let rate = match &price.max_rate {
            Some(text) => Rate::from_hourly(text).map_err(|error| Error::new(ErrorKind::Usage, error))?,
            None => convert_price(&plan, tokens, token, &mut notes)?,
        };
        if rate.0 == 0 {
            return Err(Error::new(ErrorKind::Manifest, "the price is zero")
                .hint("say what you pay at most with --max-rate"));
        }
        let duration = price.duration.or(plan.duration).unwrap_or_else(|| {
            notes.push(Event::DefaultDuration);
            DEFAULT_DURATION
        });
        // A region in the options is required, and not only preferred. `Region::ANY` there lifts the manifest's.
        let mut flags = plan.flags;
        let region = match region {
            Some(region) if region != Region::ANY => {
                flags |= order_flags::STRICT_REGION;
                region
            }
            Some(_) => {
                flags &= !order_flags::STRICT_REGION;
                Region::ANY
            }
            None => plan.region,
        };
        match &provider_filter {
            ProviderFilter::Anyone => {}
            ProviderFilter::Allowed(ids) => {
                check_list(ids)?;
                flags |= order_flags::ALLOW_LIST;
            }
            ProviderFilter::Denied(ids) => {
                check_list(ids)?;
                flags |= order_flags::DENY_LIST;
            }
        }
        Ok(Self { plan, token: token.clone(), rate, duration, region, flags, provider_filter, notes })
    }

    /// Allows only this provider, which makes the order a direct one.
    pub(crate) fn allow_only(&mut self, provider: u32) {
        self.flags &= !order_flags::DENY_LIST;
        self.flags |= order_flags::ALLOW_LIST;
        self.provider_filter = ProviderFilter::Allowed(vec![provider]);
    }

    /// What its bids would be scored by.
    pub(crate) async fn scoring_terms(&self, chain: &Chain) -> Result<ScoringTerms> {
        let (_, terms) = market_terms(chain, &self.token).await?;
        let weights = chain.policies().weightsOf(U256::from(terms.policy)).call().await;
        let weights = Weights::from_word(weights.or_call("cannot read the match policy")?);
        Ok(ScoringTerms { weights, max_rate: self.rate, region: self.region })
    }

    /// The order's terms for a wallet; with wallet 0 the contract opens a new one.
    pub(crate) fn terms(&self, wallet: u64) -> Terms {
        Terms {
            wallet: U48::saturating_from(wallet),
            token: self.token.id,
            duration: self.duration,
            maxRate: U80::saturating_from(self.rate.0),
            region: self.region.0,
            requirements: U24::saturating_from(self.plan.requirements),
            flags: self.flags,
        }
    }

    /// The order's spec for a manifest.
    pub(crate) fn spec(&self, manifest_hash: B256) -> Spec {
        Spec { providers: pack_ids(self.provider_filter.ids()), ..spec(&self.plan, manifest_hash) }
    }

    /// The order's packed words, filled with what decides which providers may bid.
    pub(crate) fn order_words(&self) -> OrderWords {
        OrderWords {
            token: self.token.id,
            region: self.region.0,
            requirements: self.plan.requirements,
            flags: self.flags,
            units: u16::try_from(self.plan.resources.units()).unwrap_or(u16::MAX),
            gpus: self.plan.resources.gpus,
            ..OrderWords::default()
        }
    }
}

/// A plan's spec without a list of providers.
pub(crate) fn spec(plan: &OrderPlan, manifest_hash: B256) -> Spec {
    Spec {
        resources: plan.resources.packed(),
        manifestHash: manifest_hash,
        providers: U256::ZERO,
        groups: Group::encode(&plan.groups).into(),
    }
}

/// The payment token: the requested or configured one, else the manifest's, else the market's default.
fn choose_token<'a>(tokens: &'a Tokens, asked: Option<&str>, denomination: &str) -> Result<&'a Token> {
    if let Some(text) = asked {
        return tokens.find(text);
    }
    match tokens.find(denomination) {
        Ok(token) if token.enabled => Ok(token),
        _ => tokens.default(),
    }
}

/// Converts the manifest's price to the payment token, by the prices that governance set.
fn convert_price(plan: &OrderPlan, tokens: &Tokens, token: &Token, notes: &mut Vec<Event>) -> Result<Rate> {
    let price = &plan.max_price;
    if !price.conversion.is_empty() {
        notes.push(Event::PriceInterpreted { explanation: price.conversion.clone() });
    }
    let named = tokens.find(&price.denomination).ok();
    if named.is_some_and(|named| named.id == token.id) {
        return Ok(price.rate);
    }
    let denomination_price = match named {
        Some(named) => named.price,
        None if DOLLARS.contains(&price.denomination.as_str()) => DOLLAR,
        None => {
            return Err(Error::new(
                ErrorKind::Manifest,
                format!("the manifest's price is in {}, which has no price here", price.denomination),
            )
            .hint(format!(
                "name {0} in the manifest, or say what you pay at most with --max-rate, in {0} an hour",
                token.symbol
            )));
        }
    };
    if token.price == 0 {
        return Err(Error::new(ErrorKind::Refused, format!("{} has no price", token.symbol)));
    }
    // Rounded up, so that the rate is never below the manifest's.
    let rate = (U256::from(price.rate.0) * U256::from(denomination_price)).div_ceil(U256::from(token.price));
    let rate = u128::try_from(rate).map(Rate).ok().filter(|rate| *rate <= Rate::MAX);
    let rate = rate.ok_or_else(|| Error::new(ErrorKind::Manifest, "the price is too large"))?;
    let from = HourlyRate { rate: price.rate, symbol: price.denomination.clone() };
    notes.push(Event::PriceConverted { from, to: token.hourly(rate) });
    Ok(rate)
}

#[cfg(test)]
mod tests {
    use alloy::primitives::Address;

    use super::*;

    const MANIFEST: &str = r#"version: "1.0"
services:
  web: {image: x}
profiles:
  duration: 2h
  compute:
    web: {resources: {cpu: {units: 1}, memory: {size: 64Mi}, storage: {size: 64Mi}}}
  placement:
    here: {pricing: {web: {token: spon, amount: 0.5}}}
deployment:
  web: {here: {profile: web, count: 1}}
"#;

    fn tokens() -> Tokens {
        let token = |id: u16, symbol: &str, price: u128| Token {
            id,
            symbol: symbol.into(),
            asset: Address::with_last_byte(1),
            decimals: if id == 0 { 18 } else { 6 },
            enabled: true,
            spon: id == 0,
            price,
        };
        Tokens(vec![token(0, "SPON", 50_000_000), token(1, "USD", 100_000_000)])
    }

    fn draft(price: Price, configured: Option<&str>, provider_filter: ProviderFilter) -> Result<OrderDraft> {
        let deployment = iono_manifest::parse(MANIFEST).unwrap();
        OrderDraft::new(&deployment, &tokens(), configured, &price, None, provider_filter)
    }

    fn price(token: Option<&str>, max_rate: Option<&str>, duration: Option<u32>) -> Price {
        Price { token: token.map(Into::into), max_rate: max_rate.map(Into::into), duration }
    }

    #[test]
    fn the_manifest_supplies_missing_values() {
        let made = draft(price(None, None, None), None, ProviderFilter::Anyone).unwrap();
        assert_eq!((made.token.id, made.rate.hourly().as_str(), made.duration), (0, "0.5", 7_200));
        assert!(made.notes.is_empty());
    }

    #[test]
    fn prices_are_converted_by_governed_prices() {
        let made = draft(price(None, None, None), Some("USD"), ProviderFilter::Anyone).unwrap();
        assert_eq!((made.token.id, made.rate.hourly().as_str()), (1, "0.25"));
        assert!(made.notes[0].to_string().contains("0.25 USD"), "{:?}", made.notes);
    }

    #[test]
    fn a_price_without_a_token_is_paid_in_any() {
        let deployment = iono_manifest::parse(&MANIFEST.replace("token: spon, ", "")).unwrap();
        let mut tokens = tokens();
        tokens.0[1].symbol = "TESTUSD".into();
        for (configured, expected) in [(None, "0.5 TESTUSD/h"), (Some("spon"), "1 SPON/h")] {
            let price = Price::default();
            let made =
                OrderDraft::new(&deployment, &tokens, configured, &price, None, ProviderFilter::Anyone)
                    .unwrap();
            assert_eq!(made.token.hourly(made.rate).to_string(), expected);
        }
    }

    #[test]
    fn options_override_the_manifest() {
        let made =
            draft(price(Some("USD"), Some("0.02"), Some(60)), Some("SPON"), ProviderFilter::Anyone).unwrap();
        assert_eq!((made.token.id, made.rate.hourly().as_str(), made.duration), (1, "0.02", 60));
        assert_eq!(
            draft(price(None, Some("0"), None), None, ProviderFilter::Anyone).unwrap_err().kind,
            ErrorKind::Manifest
        );
    }

    #[test]
    fn lists_of_providers_are_bounded_and_packed() {
        let made = draft(price(None, None, None), None, ProviderFilter::Denied(vec![3, 5])).unwrap();
        assert_eq!(made.spec(B256::ZERO).providers, U256::from(3) | U256::from(5) << 32);
        assert_eq!(made.flags & order_flags::DENY_LIST, order_flags::DENY_LIST);
        let nine = draft(price(None, None, None), None, ProviderFilter::Allowed((1..=9).collect()));
        assert_eq!(nine.unwrap_err().kind, ErrorKind::Usage);
        let zero = draft(price(None, None, None), None, ProviderFilter::Allowed(vec![0]));
        assert_eq!(zero.unwrap_err().kind, ErrorKind::Usage);
    }
}
