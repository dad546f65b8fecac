//! `matchmaker check`: checks everything that the daemon needs, and says what to do about each problem.

use alloy::primitives::{U256, keccak256};
use anyhow::{Result, ensure};
use iono_bindings::{AddressBook, IOperatorRegistry, Stage};
use iono_bls::SecretKey;
use iono_chain::Rpc;
use iono_daemon::check::{Connected, Findings};
use iono_daemon::drand;
use iono_daemon::settings::Settings as _;
use iono_primitives::money::format_decimal;

use crate::config::{Config, DRAND_SETTING};

/// Runs all checks; stops early when the next ones are impossible.
pub(crate) async fn run(config: &Config, findings: &mut Findings) {
    let Some(Connected { key, book, rpc }) = findings.connect(config).await else { return };
    for (name, address) in [
        ("order book", book.order_book),
        ("lease book", book.lease_book),
        ("operators", book.operator_registry),
        ("match tasks", book.match_task_manager),
    ] {
        // A market without a quorum needs only keepers.
        if book.require_stage_of(address).is_ok() {
            findings.check_contract(&rpc, name, address).await;
        }
    }
    let relay = config.keeper.drand.as_deref();
    let seeds = drand::check_source(rpc.provider(), book.randomness, relay, DRAND_SETTING).await;
    findings.record("seeds", seeds, Clone::clone);
    if let Some(key) = key {
        findings.check_gas_money(&rpc, key.address(), config.chain().sender.low_balance_gwei).await;
    }
    if config.operator.key.is_some() {
        let secret = config.open_operator_key().await;
        let describe = |secret: &Option<SecretKey>| match secret {
            Some(secret) => format!("{:?}", secret.public_key()),
            None => "none".to_owned(),
        };
        if let Some(Some(secret)) = findings.record("operator key", secret, describe) {
            let operator = check_operator(&secret, &rpc, &book).await;
            findings.record("operator", operator, Clone::clone);
        }
    }
}

/// Checks that the key's operator is in the set of this era or the next.
async fn check_operator(secret: &SecretKey, rpc: &Rpc, book: &AddressBook) -> Result<String> {
    book.require(Stage::Quorum)?;
    let registry = IOperatorRegistry::new(book.operator_registry, rpc.provider());
    let key_hash = keccak256(secret.public_key().to_bytes());
    let number = registry.operatorOf(key_hash).call().await?;
    ensure!(!number.is_zero(), "the key is not registered: iono operator register");
    let ejected = registry.ejectedIn(number).call().await?;
    ensure!(
        ejected.is_zero(),
        "operator {number} was slashed and ejected in era {ejected}: register a new key"
    );
    let era = registry.currentEra().call().await?;
    let now = registry.weightAt(number, era).call().await?.weight;
    let next = registry.weightAt(number, era + U256::ONE).call().await?.weight;
    ensure!(
        !(now.is_zero() && next.is_zero()),
        "operator {number} is not in the set: iono operator stake, then iono operator enter"
    );
    let weight = format_decimal(now.max(next), 18);
    let since = if now.is_zero() { " from the next era on" } else { "" };
    Ok(format!("number {number}, {weight} SPON{since}"))
}
