//! Buys a pass at the cheapest exit, and prints a profile for WireGuard: `vpn_pass RPC ADDRESS_BOOK KEY_FILE FOLDER`.
#![allow(clippy::print_stdout)]

use iono_client::{AddressBook, Client};
use iono_primitives::Region;
use iono_vpn::{Exit, Mode, Protocol, Purchase, Vpn};

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let [rpc, book, key, folder] = args.as_slice() else {
        return Err("usage: vpn_pass RPC ADDRESS_BOOK KEY_FILE FOLDER".into());
    };
    let client = Client::builder([rpc.parse()?], AddressBook::load(book)?)
        .signer(std::fs::read_to_string(key)?.trim().parse()?)
        .connect()
        .await?;

    let exits = Exit::list(&client, Region::ANY).await?;
    let cheapest = exits.iter().find(|exit| exit.has_room).ok_or("no exit takes new passes")?;

    // The pass reserves five tokens. `Pass::close` returns what is not used.
    let vpn = Vpn::new(&client, folder.into());
    let purchase = Purchase {
        provider: cheapest.provider,
        limit: "5",
        token: None,
        mode: Mode::Metered,
        max_price: "0.10",
    };
    let bought = vpn.buy(&purchase).await?;

    let pass = vpn.find(Some(&bought.status.pass.to_string()))?;
    let profile = pass.add_device("laptop", Protocol::Wireguard).await?;
    println!("{}", profile.text);
    Ok(())
}
