//! Asks a provider what it has free: `ask_provider HOST:PORT PIN`. The registry has both.
#![allow(clippy::print_stdout)]

use iono_lease_api::Client;

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let [endpoint, pin] = args.as_slice() else {
        return Err("usage: ask_provider HOST:PORT PIN".into());
    };
    // The client trusts only a server whose key has this pin. Requests about a lease also need the certificate of
    // its wallet, in place of `None`.
    let client = Client::new(endpoint, vec![pin.parse()?], None)?;
    let info = client.provider().await?;
    println!("{} in {} has {} millicores free", info.software, info.region, info.free.cpu_millicores);
    Ok(())
}
