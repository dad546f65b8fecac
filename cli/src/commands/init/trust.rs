//! What a user trusts on a network, as text and as JSON. No I/O.

use alloy::primitives::Address;
use iono_bindings::account_abstraction::Paymaster;
use iono_client::chain::redacted;
use iono_client::token::Token;
use iono_launch::paymaster::is_circles;
use iono_launch::{CodeComparison, Holder, Inspection, Role};
use serde::Serialize;
use url::Url;

use crate::output::format_pairs;

/// The roles that the text shows. Those of contracts are in the JSON, and in `iono admin check`.
const SHOWN_ROLES: [&str; 2] = ["administrator", "guardian"];

/// What a user trusts by joining a network. URLs have no path here, since it may contain a key.
#[derive(Serialize)]
pub(super) struct Trust<'a> {
    chain_id: u64,
    endpoints: Vec<String>,
    deployer: Address,
    code: &'a CodeComparison,
    roles: Option<&'a [Role]>,
    payment_tokens: Vec<&'a Token>,
    paymaster: Option<Paymaster>,
}

impl<'a> Trust<'a> {
    pub(super) fn new(rpc: &[Url], market: &'a Inspection) -> Self {
        Self {
            chain_id: market.book.chain_id,
            endpoints: rpc.iter().map(redacted).collect(),
            deployer: market.deployer,
            code: &market.code,
            roles: market.roles.as_deref(),
            payment_tokens: market.tokens.0.iter().filter(|token| token.enabled).collect(),
            paymaster: market.book.paymaster.as_ref().map(without_paths),
        }
    }

    pub(super) fn warnings(&self) -> Vec<String> {
        let mut warnings = Vec::new();
        if !self.code.unknown.is_empty() {
            warnings.push(format!(
                "this iono does not know the code of {}. The market is of another release, or somebody has changed its \
                 contracts: ask its operator before you pay",
                self.code.unknown.join(", ")
            ));
        }
        let is_unknown =
            |paymaster: &&Paymaster| paymaster.token.is_some() && !is_circles(self.chain_id, paymaster);
        if let Some(paymaster) = self.paymaster.as_ref().filter(is_unknown) {
            warnings.push(format!(
                "this iono does not know the paymaster at {}. It sets its own price, and can take twice its limit from a key \
                 without ether at each attempt to send",
                paymaster.address
            ));
        }
        if self.roles.is_none() {
            warnings.push(
                "the RPC has not shown who governs the market; `iono admin check` waits for it".to_owned(),
            );
        }
        warnings
    }

    pub(super) fn describe(&self) -> String {
        let mut pairs = vec![("chain", self.chain_id.to_string())];
        pairs.extend(self.endpoints.iter().map(|endpoint| ("rpc", endpoint.clone())));
        pairs.push(("deployer", self.deployer.to_string()));
        pairs.push(("contracts", describe_code(self.code)));
        for role in self.roles.unwrap_or_default().iter().filter(|role| SHOWN_ROLES.contains(&role.role)) {
            pairs.extend(role.holders.iter().map(|holder| (role.role, describe_holder(holder))));
        }
        for token in &self.payment_tokens {
            pairs.push(("token", format!("{} ({})", token.asset, token.symbol)));
        }
        pairs.push(("paymaster", self.describe_paymaster()));
        let bundlers = self.paymaster.iter().flat_map(|paymaster| &paymaster.bundlers);
        pairs.extend(bundlers.map(|bundler| ("bundler", bundler.clone())));
        format_pairs(&pairs)
    }

    fn describe_paymaster(&self) -> String {
        let Some(Paymaster { address, token, max_charge, .. }) = &self.paymaster else {
            return "none: gas is paid in ether".to_owned();
        };
        let Some(asset) = token else { return format!("{address} (pays for your gas)") };
        let payment_token = self.payment_tokens.iter().find(|token| token.asset == *asset);
        let name = payment_token.map_or_else(|| asset.to_string(), |token| token.symbol.clone());
        format!("{address} (takes {name} for gas, up to {max_charge} at a time)")
    }
}

fn without_paths(paymaster: &Paymaster) -> Paymaster {
    let urls = paymaster.bundlers.iter().filter_map(|bundler| bundler.parse::<Url>().ok());
    Paymaster { bundlers: urls.map(|url| redacted(&url)).collect(), ..paymaster.clone() }
}

fn describe_code(CodeComparison { known, unknown }: &CodeComparison) -> String {
    match unknown.len() {
        0 => format!("{known}, all with the code that is built into this iono"),
        others => {
            format!("{known} with the code that is built into this iono, and {others} with UNKNOWN code")
        }
    }
}

fn describe_holder(Holder { address, name }: &Holder) -> String {
    match name {
        Some(name) => format!("{address} ({name})"),
        None => address.to_string(),
    }
}
