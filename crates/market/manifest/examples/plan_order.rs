//! Shows what the chain and the provider get of a deployment file: `plan_order FILE`.
#![allow(clippy::print_stdout)]

use std::path::{Path, PathBuf};

use iono_manifest::Salt;

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let file = PathBuf::from(std::env::args().nth(1).ok_or("usage: plan_order FILE")?);
    let deployment = iono_manifest::parse(&std::fs::read_to_string(&file)?)?;

    // The order is public. It names resources and a price, but no image and no variable.
    let resources = deployment.order().resources;
    println!("the order asks for {} millicores and {} MiB", resources.cpu, resources.memory);

    // Only the provider gets the manifest, with the secrets that lie beside the file.
    let folder = file.parent().unwrap_or(Path::new("."));
    let manifest = iono_manifest::resolve(&deployment, |secret| std::fs::read(folder.join(secret)))?;

    // The chain has its hash, by which the provider knows that it is the one that was ordered.
    let salt = Salt::random();
    println!("its hash is {}", iono_manifest::hash(&salt, &manifest.canonical()));
    Ok(())
}
