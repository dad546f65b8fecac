//! `iono admin publish` and `iono init NETWORK`.

use alloy::primitives::{Address, Bytes};
use alloy::providers::ext::AnvilApi as _;
use axum::response::Redirect;
use axum::routing::get;
use iono_bindings::AddressBook;
use iono_bindings::account_abstraction::{ACCOUNT_CODE, ENTRY_POINT};
use iono_testkit::Devnet;
use serde_json::{Value, json};
use tokio::net::TcpListener;

use crate::person::{Person, quick_market};

/// Code that is no contract of Ionosphere.
const OTHER_CODE: Bytes = Bytes::from_static(&[0x00]);

/// The network file of a market, as its operator writes it.
fn published(devnet: &Devnet) -> Value {
    let operator = Person::unconfigured();
    let book = devnet.book_path().display().to_string();
    let file = operator.path("network.json").display().to_string();
    operator.json(&["admin", "publish", &devnet.anvil.url(), "--address-book", &book, "--out", &file]);
    serde_json::from_slice(&std::fs::read(file).unwrap()).unwrap()
}

fn saved(user: &Person, network: &Value) -> String {
    user.write("network.json", &network.to_string()).display().to_string()
}

/// Starts a web server, and returns its URL.
async fn serve(router: axum::Router) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(axum::serve(listener, router).into_future());
    url
}

fn assert_nothing_is_written(user: &Person) {
    for name in ["config.toml", "keystore", "passphrase", "markets", "hello.yaml"] {
        assert!(!user.path(name).exists(), "{name}");
    }
}

mod smoke {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn a_url_gives_a_configuration_a_key_and_a_manifest() {
        let devnet = quick_market().await;
        let server =
            serve(axum::Router::new().route("/network.json", get(published(&devnet).to_string()))).await;
        let url = format!("{server}/network.json");
        let user = Person::unconfigured();

        let preview = user.json(&["init", &url, "--dry-run"]);
        assert_eq!(preview["deployer"], json!(devnet.admin().address()));
        assert_eq!(preview["code"]["unknown"], json!([]));
        assert_eq!(preview["roles"][0]["holders"][0]["address"], json!(devnet.admin().address()));
        assert_nothing_is_written(&user);

        let joined = user.json(&["init", &url]);
        let address = user.address();
        assert_eq!(joined["new_key"], json!(address));
        assert_eq!(AddressBook::load(joined["address_book"].as_str().unwrap()).unwrap(), devnet.book);
        assert_eq!(user.json(&["faucet"])["balance"], "100");
        assert_eq!(user.json(&["manifest", "check", joined["manifest"].as_str().unwrap()])["ok"], true);

        let manifest = user.write("hello.yaml", "changed");
        assert_eq!(user.json(&["init", &url])["new_key"], Value::Null);
        assert_eq!(user.address(), address);
        assert_eq!(std::fs::read_to_string(manifest).unwrap(), "changed");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_dry_run_with_an_address_book_writes_nothing() {
    let devnet = quick_market().await;
    let user = Person::unconfigured();
    let book = devnet.book_path().display().to_string();
    let preview = user.json(&["init", "--rpc", &devnet.anvil.url(), "--address-book", &book, "--dry-run"]);
    assert_eq!(preview["chain_id"], devnet.book.chain_id);
    assert_nothing_is_written(&user);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_file_that_the_chain_contradicts_is_refused() {
    let devnet = quick_market().await;
    let network = published(&devnet);
    let paymaster = json!({"address": Address::repeat_byte(7), "bundlers": [devnet.anvil.url()]});
    let cases = [
        ("escrow", json!(devnet.book.order_book), "as escrow"),
        ("spon", json!(devnet.book.tokens["DUSD"]), "as spon"),
        ("chainId", json!(1), "is for chain 1"),
        ("deployer", Value::Null, "names no deployer"),
        ("paymaster", paymaster, "lacks the network's paymaster"),
    ];
    for (key, value, reason) in cases {
        let user = Person::unconfigured();
        let mut changed = network.clone();
        changed["addressBook"][key] = value;
        let message = user.fails(3, &["init", &saved(&user, &changed)]);
        assert!(message.contains(reason), "{key}: {message}");
        assert_nothing_is_written(&user);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn unknown_code_and_the_paymaster_are_shown_and_no_path_of_a_url_is() {
    let devnet = quick_market().await;
    let mut network = published(&devnet);
    let paymaster = Address::repeat_byte(7);
    for address in [paymaster, ENTRY_POINT, ACCOUNT_CODE, devnet.book.ratings] {
        devnet.anvil.provider().anvil_set_code(address, OTHER_CODE).await.unwrap();
    }
    let with_key = format!("{}?key=secret", devnet.anvil.url());
    let planned = json!({"address": paymaster, "token": devnet.book.tokens["DUSD"], "maxCharge": 3, "bundlers": [with_key]});
    network["addressBook"]["paymaster"] = planned.clone();
    let user = Person::unconfigured();
    let file = saved(&user, &network);

    let run = user.run(&["init", &file, "--rpc", &with_key]);
    assert_eq!(run.code, 0, "{}", run.stderr);
    assert!(run.stderr.contains("warning: this iono does not know the code of ratings."), "{}", run.stderr);
    assert!(
        run.stdout.contains(&format!("{paymaster} (takes DUSD for gas, up to 3 at a time)")),
        "{}",
        run.stdout
    );
    assert!(std::fs::read_to_string(user.path("config.toml")).unwrap().contains("key=secret"));

    let joined = user.json(&["init", &file, "--rpc", &with_key]);
    assert!(!format!("{}{}{joined}", run.stdout, run.stderr).contains("secret"));
    let book = AddressBook::load(joined["address_book"].as_str().unwrap()).unwrap();
    assert_eq!(json!(book.paymaster), planned);
    assert!(run.stderr.contains("does not know the paymaster"), "{}", run.stderr);

    // A publisher cannot raise what its own paymaster may take.
    network["addressBook"]["paymaster"]["maxCharge"] = 4_000_000.into();
    let joined = user.json(&["init", &saved(&user, &network), "--rpc", &with_key]);
    assert_eq!(joined["paymaster"]["maxCharge"], 50);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_name_and_what_is_no_network_file_get_a_reason() {
    let router = axum::Router::new()
        .route("/page", get("<html>"))
        .route("/long", get(" ".repeat(1 << 20)))
        .route("/moved", get(async || Redirect::temporary("/later")))
        .route("/later", get(r#"{"version": 2}"#));
    let server = serve(router).await;
    let user = Person::unconfigured();

    assert!(user.fails(7, &["init", "testnet"]).contains("no network is called `testnet`"));
    assert!(user.fails(2, &["init", "./network.json", "--address-book", "book.json"]).contains("its own"));
    for (path, reason) in [
        ("page", "the raw JSON file"),
        ("long", "too long"),
        ("missing", "404"),
        ("later", "it has version 2"),
        ("moved", "EOF"),
    ] {
        let message = user.fails(3, &["init", &format!("{server}/{path}")]);
        assert!(message.contains(reason), "{path}: {message}");
    }
    assert_nothing_is_written(&user);
}
