//! Rents a container, prints its answer and closes it: `rent RPC ADDRESS_BOOK KEY_FILE MANIFEST`.
#![allow(clippy::print_stdout, clippy::print_stderr)]

use iono_client::keeper::{LeaseKeeper, Workload};
use iono_client::{AddressBook, Client, Manifest, OrderOptions};

type Result<T> = std::result::Result<T, Box<dyn std::error::Error + Send + Sync>>;

#[tokio::main]
async fn main() -> Result<()> {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let [rpc, book, key, manifest] = args.as_slice() else {
        return Err("usage: rent RPC ADDRESS_BOOK KEY_FILE MANIFEST".into());
    };
    let client = Client::builder([rpc.parse()?], AddressBook::load(book)?)
        .signer(std::fs::read_to_string(key)?.trim().parse()?)
        .on_event(|event| eprintln!("{event}"))
        .connect()
        .await?;
    println!("{}", tokio::spawn(rent(client, Manifest::from_file(manifest)?)).await??);
    Ok(())
}

async fn rent(client: Client, manifest: Manifest) -> Result<String> {
    let workload = Workload::new(manifest, OrderOptions::default());
    let deployed = LeaseKeeper::new(&client).rent(workload).await?;
    let answer = get(&deployed.urls).await;
    client.lease(deployed.lease).close().await?;
    answer
}

async fn get(urls: &[String]) -> Result<String> {
    let url: reqwest::Url = urls.first().ok_or("the manifest exposes no URL")?.parse()?;
    let mut http = reqwest::Client::builder();
    // A devnet's URLs end in `.localhost`, which not every resolver knows.
    if let Some(host) = url.domain().filter(|host| host.ends_with(".localhost")) {
        http = http.no_proxy().resolve(host, ([127, 0, 0, 1], 0).into());
    }
    Ok(http.build()?.get(url).send().await?.error_for_status()?.text().await?)
}
