//! The portal's page Functions in a real browser, against a function with a real node (SS-10).

use iono_e2e::cli::text;
use iono_e2e::functions::FunctionNetwork;
use iono_e2e::portal::browse;
use iono_e2e::{Iono, Network};
use serde_json::{Value, json};

#[tokio::test(flavor = "multi_thread")]
async fn the_portal_shows_a_function_and_a_browser_wallet_pays_for_it() {
    let mut network = Network::start().await.unwrap();
    let (rpc, wallet) = (network.anvil.url(), network.fresh_key().address().to_string());

    let newcomer = Iono::new(network.dir().join("newcomer")).unwrap();
    let book = network.dir().join("newcomer.json").display().to_string();
    std::fs::copy(&network.book_path, &book).unwrap();
    let settings = newcomer.json(&["init", "--rpc", &rpc, "--address-book", &book]).await.unwrap();
    let arguments = [rpc.clone(), wallet.clone(), text(&settings, "/address_book").unwrap()];
    let seen: Value = browse(&newcomer, "no-functions.mjs", &arguments).await.unwrap();
    assert_eq!(seen["problems"], json!([]));

    let functions = FunctionNetwork::start(network, 1).await.unwrap();
    functions.deploy_container("price", "nodes: 1\n", &[]).await.unwrap();
    let owner = &functions.owner;
    owner.json(&["fn", "call", "price", "echo hi"]).await.unwrap();
    owner.json(&["fn", "budget", "price", "10", "--chain"]).await.unwrap();
    owner.json(&["fn", "call", "price", "echo hi", "--chain"]).await.unwrap();
    let address = text(&owner.json(&["fn", "show", "price"]).await.unwrap(), "/owner").unwrap();
    let seen: Value = browse(owner, "functions.mjs", &[rpc, wallet, address]).await.unwrap();
    assert_eq!(seen["problems"], json!([]));
}
