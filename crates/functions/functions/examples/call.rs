//! Deploys the function in a folder, calls it once and closes it: `call RPC ADDRESS_BOOK KEY_FILE FOLDER INPUT`.
#![allow(clippy::print_stdout, clippy::print_stderr)]

use std::path::Path;

use iono_client::{AddressBook, Client, PrivateKeySigner};
use iono_functions::{Caller, DeployOptions, Functions, Project};

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let [rpc, book, key_file, folder, input] = args.as_slice() else {
        return Err("usage: call RPC ADDRESS_BOOK KEY_FILE FOLDER INPUT".into());
    };
    let key: PrivateKeySigner = std::fs::read_to_string(key_file)?.trim().parse()?;
    let client =
        Client::builder([rpc.parse()?], AddressBook::load(book)?).signer(key.clone()).connect().await?;
    let functions = Functions::of(&client)?;

    // The folder has a `function.yaml`, which names the code and the command that builds it.
    let project = Project::open(Path::new(folder))?;
    project.build().await?;

    // This rents a lease of one hour for each node, and puts 20 tokens into the budget for calls.
    let progress = |step: &str| eprintln!("{step}");
    let options = DeployOptions {
        key: key.clone(),
        token: None,
        budget: Some("20".to_owned()),
        duration: 7 * 24 * 3_600,
        providers: Vec::new(),
        replace: Vec::new(),
        progress: &progress,
    };
    functions.deploy(&project, &options).await?;

    // A call over HTTP needs no transaction. The caller checks that a quorum of nodes has signed the result.
    let function = functions.find(project.name()).await?;
    let caller = Caller::new(function.clone(), key, None);
    let result = caller.call(input.clone().into_bytes().into()).await?.ok()?;
    println!("{}", String::from_utf8_lossy(&result.output));

    // The budget gets three days' notice, in which the nodes collect their pay. A second close returns the rest.
    let closed = function.close(&progress).await?;
    eprintln!("the call cost {}; {} remain in the budget", result.price, closed.remaining);
    Ok(())
}
