//! The contracts of the Slark nodes (SP-46, SP-48).

use alloy::providers::DynProvider;
use iono_bindings::{IChallengeManager, ISlarkLicense, ISlarkRegistry, Stage};
use iono_error::{Error, ErrorKind, Result};

use crate::chain::Chain;

/// The licenses' contract; an error if the deployment has none.
pub fn licenses(chain: &Chain) -> Result<ISlarkLicense::ISlarkLicenseInstance<DynProvider>> {
    chain.book.require(Stage::Slark)?;
    let at = chain.book.slark_license.ok_or_else(no_challenges)?;
    Ok(ISlarkLicense::new(at, chain.rpc.clone()))
}

/// The registry of Slark operators; an error if the deployment has none.
pub fn registry(chain: &Chain) -> Result<ISlarkRegistry::ISlarkRegistryInstance<DynProvider>> {
    chain.book.require(Stage::Slark)?;
    let at = chain.book.slark_registry.ok_or_else(no_challenges)?;
    Ok(ISlarkRegistry::new(at, chain.rpc.clone()))
}

/// The contract with the results of challenges; an error if the deployment has none.
pub fn challenges(chain: &Chain) -> Result<IChallengeManager::IChallengeManagerInstance<DynProvider>> {
    chain.book.require(Stage::Slark)?;
    let at = chain.book.challenge_manager.ok_or_else(no_challenges)?;
    Ok(IChallengeManager::new(at, chain.rpc.clone()))
}

fn no_challenges() -> Error {
    Error::new(ErrorKind::Setup, "this market has no challenges: its address book names no Slark contracts")
        .hint("`iono admin deploy` adds what is missing and writes the book anew")
}
