//! Buys SPON for 40 dollars, and lists the latest motions of committees: `buy_spon RPC ADDRESS_BOOK KEY_FILE`.
#![allow(clippy::print_stdout)]

use iono_client::{AddressBook, Client};
use iono_economy::Economy;
use iono_economy::exchange::{DEFAULT_SLIPPAGE, Side};

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let [rpc, book, key] = args.as_slice() else {
        return Err("usage: buy_spon RPC ADDRESS_BOOK KEY_FILE".into());
    };
    let client = Client::builder([rpc.parse()?], AddressBook::load(book)?)
        .signer(std::fs::read_to_string(key)?.trim().parse()?)
        .connect()
        .await?;
    let economy = Economy::of(&client);

    // The swap is refused if it would lose more than 2% against the pool's price.
    let sent = economy.swap(Side::Buy, "40", DEFAULT_SLIPPAGE).await?;
    println!("paid {} for {}", sent.result.paid, sent.result.received);

    for motion in economy.motions(None).await? {
        println!("{}: {} ({})", motion.motion, motion.effect, motion.status);
    }
    Ok(())
}
