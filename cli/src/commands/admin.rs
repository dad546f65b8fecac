//! `iono admin`: governance of a deployment. Larger groups of commands have files of their own.

use std::collections::BTreeMap;

use alloy::primitives::{Address, U256};
use futures::future::try_join_all;
use iono_bindings::{IMatchPolicy, IPaymentTokens, IProviderRegistry, TermsWord};
use iono_client::chain::CallContext;
use iono_client::governance::{PRICE_DECIMALS, WEIGHT_NAMES};
use iono_client::token::Tokens;
use iono_client::tx::{Step, StepReceipt};
use iono_client::{Error, ErrorKind, Result};
use iono_matching::Weights;
use iono_primitives::money::{format_decimal, parse_decimal};
use serde::Serialize;

use super::sent::send_only;
use super::{
    admin_challenges, admin_check, admin_economy, admin_emission, admin_foundation, admin_governance,
    admin_judge, admin_limits, admin_rewards, admin_slark, admin_terms, cash_out,
};
use crate::args::admin::{Admin, Policy, Provider, Terms, Token as Args, Weights as WeightArgs};
use crate::context::Context;
use crate::output::{Report, table};

pub(crate) async fn run(context: &Context, args: Admin) -> Result<Report> {
    match args {
        Admin::Deploy(deploy) => super::admin_deploy::run(context, &deploy).await,
        Admin::Check => admin_check::check(context).await,
        Admin::Verify(args) => admin_check::verify(context, &args).await,
        Admin::Mint { amount, to } => admin_limits::mint(context, &amount, to).await,
        Admin::Token(args) => token(context, &args).await,
        Admin::AutoApproval { state } => auto_approval(context, state.as_deref()).await,
        Admin::Policy(Policy::List) => policies(context).await,
        Admin::Policy(Policy::Add(weights)) => add_policy(context, &weights).await,
        Admin::Policy(Policy::Use { weights }) => admin_terms::use_policy(context, weights).await,
        Admin::Terms(Terms::Show) => admin_terms::show(context).await,
        Admin::Terms(Terms::Set { changes }) => admin_terms::set(context, &changes).await,
        Admin::TierStake { tier, amount } => admin_terms::tier_stake(context, tier.zip(amount)).await,
        Admin::Provider(Provider::Tier { provider, tier }) => {
            admin_terms::trust_tier(context, provider, tier).await
        }
        Admin::Provider(Provider::Attest(args)) => admin_rewards::attest(context, args).await,
        Admin::Provider(Provider::Punish(args)) => admin_rewards::punish(context, args).await,
        Admin::Rules(args) => admin_rewards::rules(context, args).await,
        Admin::Emission(args) => admin_emission::run(context, args).await,
        Admin::Guardian(args) => admin_governance::guardian(context, args).await,
        Admin::MintLimit { amount } => admin_limits::mint_limit(context, amount.as_deref()).await,
        Admin::MinVersion { minimum } => admin_limits::min_version(context, minimum).await,
        Admin::ChallengeRules(args) => admin_challenges::run(context, args).await,
        Admin::Split { parts } => admin_economy::split(context, &parts).await,
        Admin::Supply { release } => admin_economy::supply(context, release).await,
        Admin::Reserve(args) => admin_economy::reserve(context, args).await,
        Admin::Committee(args) => admin_economy::committee(context, args).await,
        Admin::Council(args) => admin_economy::council(context, args).await,
        Admin::Role { role, account, revoke } => admin_economy::role(context, &role, account, revoke).await,
        Admin::HandOver { renounce, keep_proposals } => {
            admin_governance::hand_over(context, renounce, keep_proposals).await
        }
        Admin::Foundation(args) => admin_foundation::run(context, args).await,
        Admin::Judge(args) => admin_judge::run(context, args).await,
        Admin::Slark(args) => admin_slark::run(context, args).await,
        Admin::CollectFees { token } => cash_out::collect_fees(context, token.as_deref()).await,
    }
}

async fn tokens(context: &Context) -> Result<Report> {
    let chain = context.chain().await?;
    let tokens = Tokens::load(&chain).await?;
    let rows = tokens.0.iter().map(|token| {
        vec![
            token.id.to_string(),
            token.symbol.clone(),
            if token.enabled { "enabled" } else { "disabled" }.to_owned(),
            format!("${}", format_decimal(U256::from(token.price), PRICE_DECIMALS)),
            token.decimals.to_string(),
            token.asset.to_string(),
        ]
    });
    Ok(Report::new(&tokens.0, table(&["ID", "TOKEN", "STATE", "PRICE", "DECIMALS", "CONTRACT"], rows)))
}

#[derive(Serialize)]
struct TokenEnabled<'a> {
    asset: Address,
    price: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    id: Option<u16>,
    transactions: Vec<StepReceipt>,
}

#[derive(Serialize)]
struct TokenChanged<'a> {
    token: &'a str,
    id: u16,
    #[serde(skip_serializing_if = "Option::is_none")]
    price: Option<&'a str>,
}

async fn token(context: &Context, args: &Args) -> Result<Report> {
    let chain = context.chain().await?;
    let tokens = Tokens::load(&chain).await?;
    let at = chain.book.payment_tokens;
    match args {
        Args::Enable { asset, price } => {
            let call = IPaymentTokens::enableTokenCall { asset: *asset, price: dollars(price)? };
            let step = Step::new("enable_token", format!("enable {asset}"), at, &call);
            let sent = context.client().await?.send(step).await?;
            let id = sent.event::<IPaymentTokens::TokenEnabled>().map(|event| event.token.saturating_to());
            let result = TokenEnabled { asset: *asset, price, id, transactions: vec![sent] };
            Ok(Report::new(&result, format!("{asset} is a payment token at ${price} now")))
        }
        Args::Disable { token } => {
            let token = tokens.find(token)?;
            let call = IPaymentTokens::disableTokenCall { token: U256::from(token.id) };
            let step = Step::new("disable_token", format!("disable {}", token.symbol), at, &call);
            let text = format!("{} takes no new orders and deposits; what is there can leave", token.symbol);
            send_only(context, step, TokenChanged { token: &token.symbol, id: token.id, price: None }, text)
                .await
        }
        Args::Price { token, price } => {
            let token = tokens.find(token)?;
            let call = IPaymentTokens::setPriceCall { token: U256::from(token.id), price: dollars(price)? };
            let step = Step::new("set_price", format!("set the price of {}", token.symbol), at, &call);
            let text = format!("a {} counts as ${price} now", token.symbol);
            let result = TokenChanged { token: &token.symbol, id: token.id, price: Some(price) };
            send_only(context, step, result, text).await
        }
        Args::List => self::tokens(context).await,
    }
}

fn dollars(text: &str) -> Result<U256> {
    let price = parse_decimal(text.trim_start_matches('$'), PRICE_DECIMALS)
        .map_err(|error| Error::new(ErrorKind::Usage, error))?;
    if price.is_zero() { Err(Error::new(ErrorKind::Usage, "a price is above zero")) } else { Ok(price) }
}

#[derive(Serialize)]
struct AutoApproval {
    auto_approval: bool,
}

async fn auto_approval(context: &Context, state: Option<&str>) -> Result<Report> {
    let chain = context.chain().await?;
    let Some(state) = state else {
        let on = chain.registry().autoApproval().call().await.or_call("cannot read auto-approval")?;
        return Ok(Report::new(&AutoApproval { auto_approval: on }, if on { "on" } else { "off" }));
    };
    let on = state == "on";
    let call = IProviderRegistry::setAutoApprovalCall { on };
    let step = Step::new("set_auto_approval", "switch auto-approval", chain.book.provider_registry, &call);
    let text = if on { "proposals are approved at once now" } else { "proposals wait for approval now" };
    send_only(context, step, AutoApproval { auto_approval: on }, text).await
}

#[derive(Serialize)]
struct PolicyVersion {
    version: u64,
    active: bool,
    weights: BTreeMap<&'static str, u16>,
    stake_cap: u32,
}

async fn policies(context: &Context) -> Result<Report> {
    let chain = context.chain().await?;
    let contract = chain.policies();
    let latest: u64 = contract.latest().call().await.or_call("cannot read the policies")?.saturating_to();
    let words = try_join_all((1..=latest).map(|version| {
        let contract = chain.policies();
        async move { contract.weightsOf(U256::from(version)).call().await.or_call("cannot read a policy") }
    }))
    .await?;
    let terms = chain.tokens().termsWord().call().await.or_call("cannot read the market's terms")?;
    let active = TermsWord::read([terms]).policy;
    let mut rows = Vec::new();
    let mut result = Vec::new();
    for (version, word) in (1u64..).zip(words) {
        let is_active = version == u64::from(active);
        let mut row = vec![if is_active { format!("{version} *") } else { version.to_string() }];
        let read = Weights::from_word(word);
        let parts = [
            read.price,
            read.region,
            read.rating,
            read.availability,
            read.slashes,
            read.tier,
            read.stake,
            read.random,
        ];
        row.extend(parts.map(|part| part.to_string()));
        let weights = WEIGHT_NAMES.into_iter().zip(parts).collect();
        row.push(read.stake_cap.to_string());
        result.push(PolicyVersion { version, active: is_active, weights, stake_cap: read.stake_cap });
        rows.push(row);
    }
    let head: Vec<String> =
        std::iter::once("VERSION").chain(WEIGHT_NAMES).chain(["stake cap"]).map(str::to_uppercase).collect();
    let head: Vec<&str> = head.iter().map(String::as_str).collect();
    Ok(Report::new(&result, table(&head, rows)))
}

#[derive(Serialize)]
struct PolicyAdded {
    version: u64,
    weights: U256,
    transactions: Vec<StepReceipt>,
}

async fn add_policy(context: &Context, weights: &WeightArgs) -> Result<Report> {
    let parts = [
        weights.price,
        weights.region,
        weights.rating,
        weights.availability,
        weights.slashes,
        weights.tier,
        weights.stake,
        weights.random,
    ];
    let sum: u32 = parts.iter().map(|part| u32::from(*part)).sum();
    if sum != 10_000 {
        return Err(Error::new(ErrorKind::Usage, format!("the weights sum to {sum}, not to 10,000")));
    }
    let word =
        parts.iter().rev().fold(U256::from(weights.stake_cap), |word, part| (word << 16) | U256::from(*part));
    let chain = context.chain().await?;
    let sender = context.sender().await?;
    let call = IMatchPolicy::addVersionCall { weights: word };
    let sent =
        sender.send_last(Step::new("add_policy", "add a policy", chain.book.match_policy, &call)).await?;
    let version: u64 =
        sent.event::<IMatchPolicy::VersionAdded>().map_or(0, |event| event.version.saturating_to());
    let result = PolicyAdded { version, weights: word, transactions: vec![sent] };
    Ok(Report::new(
        &result,
        format!("version {version} is there; `iono admin policy use {version}` picks it for new orders"),
    ))
}
