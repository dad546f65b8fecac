//! Registers an operator's BLS key, and announces where its daemon answers (SP-14, SP-46).

#[cfg(test)]
mod tests;

use alloy::primitives::{Address, Bytes, U256, keccak256};
use iono_bindings::{IOperatorRegistry, IOperatorSets};
use iono_bls::{PublicKey, SecretKey};
use iono_error::{Error, ErrorKind, Result};
use iono_reader::chain::CallContext as _;
use iono_transactor::tx::{Step, StepReceipt};
use serde::Serialize;
use url::Url;

use crate::sets::OperatorSets;

/// Largest length of an endpoint in bytes, as the registry accepts it.
const MAX_ENDPOINT_LENGTH: usize = 256;

/// A URL to which other operators can post, or an empty text for nowhere.
#[derive(Debug, Clone, Serialize)]
pub struct Endpoint(String);

impl Endpoint {
    /// Fails if other operators could not use the text.
    pub fn new(text: String) -> Result<Self> {
        match problem_of(&text) {
            None => Ok(Self(text)),
            Some(why) => Err(Error::new(ErrorKind::Usage, format!("`{text}` is no endpoint: {why}"))
                .hint("give http://HOST:PORT or https://HOST")),
        }
    }

    /// The text as it was given.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

fn problem_of(endpoint: &str) -> Option<String> {
    if endpoint.is_empty() {
        return None;
    }
    if endpoint.len() > MAX_ENDPOINT_LENGTH {
        return Some(format!("it is longer than {MAX_ENDPOINT_LENGTH} bytes"));
    }
    let url = match Url::parse(endpoint) {
        Ok(url) => url,
        Err(error) => return Some(error.to_string()),
    };
    if !matches!(url.scheme(), "http" | "https") {
        return Some("neither http nor https".to_owned());
    }
    if !url.username().is_empty() || url.password().is_some() {
        return Some("it carries a name or a password, and everybody would read it".to_owned());
    }
    if url.query().is_some() || url.fragment().is_some() {
        return Some("it has a query or a fragment".to_owned());
    }
    None
}

/// What the registry says about a BLS key.
#[derive(Debug, Clone)]
pub struct Registration {
    /// The number of its operator.
    pub operator: u32,
    /// The account that has registered the operator.
    pub owner: Address,
    /// Where the operator's daemon answers; empty for nowhere.
    pub endpoint: String,
    /// Whether the operator was slashed and ejected.
    pub is_ejected: bool,
    /// Whether the operator is in the set of the next era.
    pub has_seat: bool,
}

/// Looks a key up; `None` if it is not registered.
pub async fn find(sets: &OperatorSets<'_>, key: &PublicKey) -> Result<Option<Registration>> {
    let number = sets.contract.operatorOf(keccak256(key.to_bytes())).call().await;
    let number = number.or_call("cannot look the key up")?;
    if number.is_zero() {
        return Ok(None);
    }
    // The registry of Slark nodes has the same function.
    let registry = IOperatorRegistry::new(sets.address(), &sets.chain().rpc);
    let owner = registry.ownerOf(number).call().await.or_call("cannot read the operator's owner")?;
    let number = number.saturating_to();
    let membership = sets.membership().await?;
    let operator = membership.operator(number)?;
    Ok(Some(Registration {
        operator: number,
        owner,
        endpoint: operator.endpoint.clone(),
        is_ejected: operator.ejected,
        has_seat: membership.weights(number).next > 0,
    }))
}

/// A new operator.
#[derive(Debug, Clone)]
pub struct Registered {
    /// The operator's number.
    pub operator: u32,
    /// The account that has registered the operator.
    pub owner: Address,
    /// The transaction that was sent.
    pub receipt: StepReceipt,
}

/// Registers a key. The client's account becomes the operator's owner.
pub async fn register(sets: &OperatorSets<'_>, secret: &SecretKey) -> Result<Registered> {
    let key = Bytes::from(secret.public_key().to_bytes().to_vec());
    let holder = sets.contract.operatorOf(keccak256(&key)).call().await.or_call("cannot look the key up")?;
    if !holder.is_zero() {
        let why = format!("this key is registered already, as operator {holder}");
        return Err(Error::new(ErrorKind::Refused, why)
            .hint("each operator needs a key of its own: `iono operator key`"));
    }

    let sender = sets.transactor.sender().await?;
    let owner = sender.address();
    let digest = sets.contract.possessionDigest(owner, key.clone()).call().await;
    let digest = digest.or_call("cannot read what the key is to sign")?;
    let proof = Bytes::from(secret.prove_possession(&digest).to_bytes().to_vec());
    let call = IOperatorSets::registerCall { key, proof };
    let receipt =
        sender.send_last(Step::new("register", "register the operator", sets.address(), &call)).await?;
    let Some(event) = receipt.event::<IOperatorSets::OperatorRegistered>() else {
        return Err(Error::new(ErrorKind::Rpc, "the receipt shows no operator"));
    };
    Ok(Registered { operator: event.operator.saturating_to(), owner, receipt })
}

/// Tells other operators where an operator's daemon answers.
pub async fn announce(sets: &OperatorSets<'_>, operator: u32, endpoint: &Endpoint) -> Result<StepReceipt> {
    let call = IOperatorSets::announceCall { operator: U256::from(operator), url: endpoint.0.clone() };
    sets.transactor.send(Step::new("announce", "announce the endpoint", sets.address(), &call)).await
}
