//! Licenses of Slark nodes: their sale, and their use by operators (SP-46, SP-48).
//!
//! A license is a token that gives weight to a Slark operator, and earns rewards for its owner. The owner *offers* it
//! to an operator, which *accepts* it and uses it until it is *released*. A license can be promoted to a better tier if
//! its owner has agreed, and if that tier has a free *place*.

mod license;

use std::collections::BTreeSet;

use alloy::primitives::{Address, U256};
use alloy::providers::DynProvider;
use alloy::sol_types::SolCall;
use futures::future::try_join_all;
use iono_bindings::{ISlarkLicense, ISlarkRegistry};
use iono_error::{Error, ErrorKind, Result};
use iono_reader::amount::Amount;
use iono_reader::chain::CallContext;
use iono_reader::slark;
use iono_reader::token::Tokens;
use iono_transactor::tx::{Step, StepReceipt};
use iono_transactor::{Transactor, allowance};
use schemars::JsonSchema;
use serde::Serialize;

pub use self::license::{License, format_ranges, name_licenses};

/// Number of tiers; 6 is the best.
pub const TIERS: u8 = 6;

/// The licenses of a market.
#[derive(Clone)]
pub struct Licenses {
    transactor: Transactor,
    contract: ISlarkLicense::ISlarkLicenseInstance<DynProvider>,
    registry: ISlarkRegistry::ISlarkRegistryInstance<DynProvider>,
}

/// A tier of licenses.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct LicenseTier {
    /// The number of the tier; 6 is the best.
    pub tier: u8,
    /// Number of licenses for sale.
    pub for_sale: u32,
    /// The symbol of the price's token; `None` if none are for sale.
    pub token: Option<String>,
    /// The price of one license.
    pub price: Option<Amount>,
    /// Number of licenses that can be promoted into it.
    pub places: u64,
    /// Number of licenses that were promoted into the tier.
    pub taken: u64,
}

/// Licenses that were bought.
#[derive(Debug, Clone, Serialize)]
pub struct Bought {
    /// The numbers of the bought licenses.
    pub licenses: BTreeSet<u32>,
    /// The tier of the bought licenses.
    pub tier: u8,
    /// The symbol of the price's token.
    pub token: String,
    /// The price of all bought licenses together.
    pub paid: Amount,
    /// The transactions that were sent.
    pub transactions: Vec<StepReceipt>,
}

/// Licenses that were offered to an operator.
#[derive(Debug, Clone, Serialize)]
pub struct Offered {
    /// The numbers of the offered licenses.
    pub licenses: BTreeSet<u32>,
    /// The operator to which the licenses are offered.
    pub operator: u32,
    /// Whether it uses them already, because it has the same owner.
    pub accepted: bool,
    /// The transactions that were sent.
    pub transactions: Vec<StepReceipt>,
}

/// A change of licenses.
#[derive(Debug, Clone, Serialize)]
pub struct LicensesChanged {
    /// The numbers of the changed licenses.
    pub licenses: BTreeSet<u32>,
    /// The tier that was set or agreed to.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tier: Option<u8>,
    /// Whether they are banned, if that was changed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub banned: Option<bool>,
    /// The transactions that were sent.
    pub transactions: Vec<StepReceipt>,
}

impl Licenses {
    /// The licenses of Slark nodes; an error if the market has none.
    pub fn of(transactor: &Transactor) -> Result<Self> {
        let chain = transactor.chain();
        Ok(Self {
            transactor: transactor.clone(),
            contract: slark::licenses(chain)?,
            registry: slark::registry(chain)?,
        })
    }

    /// All tiers, the lowest first.
    pub async fn tiers(&self) -> Result<Vec<LicenseTier>> {
        let tokens = self.transactor.tokens().await?;
        try_join_all((1..=TIERS).map(|tier| self.tier(&tokens, tier))).await
    }

    async fn tier(&self, tokens: &Tokens, tier: u8) -> Result<LicenseTier> {
        let number = U256::from(tier);
        let sale = self.contract.saleOf(number).call().await.or_call("cannot read what is for sale")?;
        let places =
            self.registry.placesOf(number).call().await.or_call("cannot read the places of a tier")?;
        // A tier that was never for sale has no token.
        let token = tokens.find(&sale.asset.to_string()).ok().filter(|_| sale.left > 0);
        Ok(LicenseTier {
            tier,
            for_sale: sale.left,
            token: token.map(|token| token.symbol.clone()),
            price: token.map(|token| token.amount(U256::from(sale.price))),
            places: places.places.saturating_to(),
            taken: places.taken.saturating_to(),
        })
    }

    /// The licenses that an operator uses or is offered, or else those of the account.
    pub async fn list(&self, operator: Option<u32>) -> Result<Vec<License>> {
        let mut licenses = License::all(self.transactor.chain()).await?;
        match operator {
            Some(operator) => licenses.retain(|one| {
                [one.operator, one.offered_to].map(Option::unwrap_or_default).contains(&operator)
            }),
            None => {
                let owner = self.transactor.address().await?;
                licenses.retain(|one| one.owner == owner);
            }
        }
        Ok(licenses)
    }

    /// Buys licenses of a tier, unless one costs more than `max_price` whole tokens.
    pub async fn buy(&self, tier: u8, count: u32, max_price: Option<&str>) -> Result<Bought> {
        let chain = self.transactor.chain();
        let contract = &self.contract;
        let sale = contract.saleOf(U256::from(tier)).call().await.or_call("cannot read what is for sale")?;
        if sale.left < count {
            let message = format!("{} licenses of tier {tier} are for sale, not {count}", sale.left);
            return Err(Error::new(ErrorKind::Refused, message).hint("`iono slark tier` shows all that are"));
        }
        let tokens = Tokens::load(chain).await?;
        let token = tokens.find(&sale.asset.to_string())?;
        let price = U256::from(sale.price);
        if max_price.map(|text| token.parse(text)).transpose()?.is_some_and(|highest| highest < price) {
            let message =
                format!("a license of tier {tier} costs {}, more than --max-price", token.show(price));
            return Err(Error::new(ErrorKind::Refused, message));
        }
        let sender = self.transactor.sender().await?;
        let total = price * U256::from(count);
        let _funds = self.transactor.lock_funds().await;
        token.require_balance(chain, sender.address(), total).await?;
        let mut sent = Vec::new();
        allowance::approve(chain, &sender, token, *contract.address(), total, &mut sent).await?;
        let call = ISlarkLicense::buyCall {
            tier: U256::from(tier),
            count: U256::from(count),
            asset: sale.asset,
            maxPrice: price,
        };
        let doing = format!("buy licenses of tier {tier} for {}", token.show(total));
        let last = sender.send_last(Step::new("buy", doing, *contract.address(), &call)).await?;
        let sold = last.event::<ISlarkLicense::LicenseSold>();
        let sold = sold.ok_or_else(|| Error::new(ErrorKind::Rpc, "the receipt shows no license"))?;
        let first: u32 = sold.license.saturating_to();
        sent.push(last);
        let ids: BTreeSet<u32> = (first..first.saturating_add(count)).collect();
        Ok(Bought {
            licenses: ids,
            tier,
            token: token.symbol.clone(),
            paid: token.amount(total),
            transactions: sent,
        })
    }

    /// Offers licenses to an operator.
    pub async fn offer(&self, ids: BTreeSet<u32>, operator: u32) -> Result<Offered> {
        let call = |license| ISlarkRegistry::offerCall { license, operator: U256::from(operator) };
        let LicensesChanged { licenses, transactions, .. } =
            self.change_each("offer", "offer", self.registry.address(), ids, call).await?;
        let accepted =
            transactions.iter().all(|sent| sent.event::<ISlarkRegistry::LicenseAccepted>().is_some());
        Ok(Offered { licenses, operator, accepted, transactions })
    }

    /// Uses licenses that are offered to the account's operator.
    pub async fn accept(&self, ids: BTreeSet<u32>) -> Result<LicensesChanged> {
        let call = ISlarkRegistry::acceptCall { licenses: ids.iter().map(|id| U256::from(*id)).collect() };
        let doing = format!("accept {}", name_licenses(&ids));
        let sent = self.transactor.send(Step::new("accept", doing, *self.registry.address(), &call)).await?;
        Ok(LicensesChanged { licenses: ids, tier: None, banned: None, transactions: vec![sent] })
    }

    /// Rejects the offers of these licenses to an operator.
    pub async fn reject(&self, ids: BTreeSet<u32>) -> Result<LicensesChanged> {
        let call = |license| ISlarkRegistry::rejectCall { license };
        self.change_each("reject", "reject", self.registry.address(), ids, call).await
    }

    /// Ends an operator's use of licenses.
    pub async fn release(&self, ids: BTreeSet<u32>) -> Result<LicensesChanged> {
        let call = |license| ISlarkRegistry::releaseCall { license };
        self.change_each("release", "release", self.registry.address(), ids, call).await
    }

    /// Agrees to promotions up to a tier.
    pub async fn consent(&self, ids: BTreeSet<u32>, tier: u8) -> Result<LicensesChanged> {
        let call = |license| ISlarkRegistry::consentToCall { license, tier: U256::from(tier) };
        let changed =
            self.change_each("consent", "agree to promotions of", self.registry.address(), ids, call).await?;
        Ok(LicensesChanged { tier: Some(tier), ..changed })
    }

    /// Changes the tier of licenses, as governance.
    pub async fn set_tier(&self, ids: BTreeSet<u32>, tier: u8) -> Result<LicensesChanged> {
        let call = |license| ISlarkRegistry::setTierCall { license, tier: U256::from(tier) };
        let changed =
            self.change_each("set_tier", "change the tier of", self.registry.address(), ids, call).await?;
        Ok(LicensesChanged { tier: Some(tier), ..changed })
    }

    /// Forbids or allows the use of licenses, as governance.
    pub async fn set_banned(&self, ids: BTreeSet<u32>, banned: bool) -> Result<LicensesChanged> {
        let name = if banned { "ban" } else { "unban" };
        let call = |license| ISlarkLicense::setBannedCall { license, banned };
        let changed = self.change_each(name, name, self.contract.address(), ids, call).await?;
        Ok(LicensesChanged { banned: Some(banned), ..changed })
    }

    /// Sends one call for each license. `doing` completes "cannot … license 5".
    async fn change_each<C: SolCall>(
        &self,
        name: &'static str,
        doing: &str,
        to: &Address,
        ids: BTreeSet<u32>,
        call: impl Fn(U256) -> C,
    ) -> Result<LicensesChanged> {
        let step = |id: &u32| Step::new(name, format!("{doing} license {id}"), *to, &call(U256::from(*id)));
        let steps = ids.iter().map(step).collect();
        let sender = self.transactor.sender().await?;
        let transactions = sender.send_each(steps).await?;
        sender.finish()?;
        Ok(LicensesChanged { licenses: ids, tier: None, banned: None, transactions })
    }
}
