//! Writes what Sourcify and Etherscan need to verify a market's contracts: the compiler's standard JSON input.

use std::path::{Path, PathBuf};

use alloy::primitives::{Address, Bytes};
use alloy::providers::Provider as _;
use iono_client::chain::Chain;
use iono_client::{Error, ErrorContext as _, ErrorKind, Result};
use serde::Serialize;

use crate::addresses::{address_of, deployed, key_of, names};
use crate::artifacts::{Artifact, read_arguments};
use crate::book_file::write_json;
use crate::repository::Repository;
use crate::script::simulate;
use crate::standard_json::Metadata;

/// A deployed contract, and how it is compiled.
#[derive(Debug, Serialize)]
pub struct Source {
    /// As in the address book.
    pub name: String,
    /// On the chain.
    pub address: Address,
    /// `None` if the repository compiles to other code, as that of another release does.
    #[serde(flatten)]
    pub compiled: Option<Compiled>,
}

/// What a verifier asks for.
#[derive(Debug, Serialize)]
pub struct Compiled {
    /// `path:Name`.
    pub contract: String,
    /// The version of solc.
    pub compiler: String,
    /// Of the constructor; `None` without the file beside the address book.
    pub arguments: Option<Bytes>,
    /// The standard JSON input.
    pub input: PathBuf,
}

/// Writes a file for each contract in `wanted`, or for all, and `contracts.json` with the result. `book` is the file of the
/// chain's address book.
pub async fn write_sources(
    (chain, book): (&Chain, &Path),
    repository: &Repository,
    wanted: &[String],
    folder: &Path,
    progress: impl Fn(&str),
) -> Result<Vec<Source>> {
    let deployer = chain.book.deployer.ok_or_else(|| {
        Error::new(ErrorKind::Setup, "the address book names no deployer")
            .hint("`iono admin deploy` writes one that does")
    })?;
    let mut present = deployed(chain, deployer, names()).await?;
    if let Some(unknown) =
        wanted.iter().find(|one| !present.iter().any(|name| name.eq_ignore_ascii_case(one)))
    {
        let all: Vec<String> = present.into_iter().map(key_of).collect();
        return Err(Error::new(ErrorKind::NotFound, format!("the market has no `{unknown}`"))
            .hint(format!("it has {}", all.join(", "))));
    }
    present.retain(|name| wanted.is_empty() || wanted.iter().any(|one| name.eq_ignore_ascii_case(one)));
    progress("compiling the contracts");
    // Forge compiles for a script in another way than for a build, so this has the code that a deployment sends.
    simulate(repository, chain, deployer, &[("DEVNET".to_owned(), "false".to_owned())].into()).await?;

    let (mut arguments, mut sources) = (read_arguments(book)?, Vec::new());
    for name in present {
        progress(&format!("the sources of {name}"));
        let (address, input) = (address_of(deployer, name), folder.join(format!("{}.json", key_of(name))));
        let code = chain
            .rpc
            .get_code_at(address)
            .await
            .or_fail(ErrorKind::Rpc, format_args!("cannot read {name}"))?;
        let mut compiled = None;
        if let Some(artifact) =
            Artifact::named(repository, name)?.iter().find(|artifact| artifact.has_code(code.to_vec()))
        {
            let metadata = Metadata::read(&artifact.raw_metadata)?;
            write_json(&input, &metadata.standard_json(&repository.root)?)?;
            let (contract, compiler) = (metadata.identifier(), metadata.compiler().to_owned());
            compiled = Some(Compiled { contract, compiler, arguments: arguments.remove(&address), input });
        }
        sources.push(Source { name: key_of(name), address, compiled });
    }
    write_json(&folder.join("contracts.json"), &sources)?;
    Ok(sources)
}
