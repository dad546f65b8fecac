//! All that a tenant reads from the first refusal to the last withdrawal, and whether the shown cost is what was paid.

use alloy::primitives::U256;
use iono_primitives::money::parse_decimal;
use serde_json::Value;

use crate::fake_provider::{Behaviour, FakeProvider};
use crate::person::{HELLO, Person, quick_market};

/// Decimals of the devnet's dollar.
const DECIMALS: u8 = 6;

/// Runs commands in the person's home, and gives each with its messages and its result.
fn transcript(person: &Person, commands: &[&str]) -> String {
    let mut lines = Vec::new();
    for command in commands {
        let words: Vec<&str> = command.split(' ').collect();
        let output = person.command(&words).current_dir(person.home.path()).output().unwrap();
        let run = crate::person::run(output);
        lines.push(format!("$ iono {command}"));
        lines.extend(run.stderr.lines().chain(run.stdout.lines()).map(without_values));
    }
    lines.join("\n")
}

/// Hides what differs between runs: hex values, numbers, the parts of a span of time, and the widths of columns.
fn without_values(line: &str) -> String {
    let mut words: Vec<String> = line.split_whitespace().map(without_value).collect();
    words.dedup_by(|second, first| first == "TIME" && second == "TIME");
    words.join(" ")
}

fn without_value(word: &str) -> String {
    if let Some(hex) = word.strip_prefix("0x") {
        return format!("0x…{}", hex.trim_start_matches(|c: char| c.is_ascii_hexdigit()));
    }
    let mut masked = String::new();
    for character in word.chars() {
        let continues_number = masked.ends_with('#');
        match character {
            '0'..='9' | '.' if continues_number => {}
            '0'..='9' => masked.push('#'),
            other => masked.push(other),
        }
    }
    if ["#d", "#h", "#m", "#s"].contains(&masked.as_str()) { "TIME".to_owned() } else { masked }
}

fn units(amount: &Value) -> U256 {
    parse_decimal(amount.as_str().unwrap(), DECIMALS).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn routine_output_has_price_provider_url_and_cost() {
    let devnet = quick_market().await;
    let _provider = FakeProvider::start(&devnet, 1, Behaviour::default()).await;
    let ann = Person::unfunded(&devnet);
    ann.write("hello.yaml", HELLO);
    let commands = [
        "deploy hello.yaml",
        "faucet",
        "quote hello.yaml",
        "deploy hello.yaml",
        "ps",
        "status 1",
        "check 1",
        "extend 1 1h",
        "close 1",
        // This order lacks some cents in escrow, which are deposited without a word.
        "deploy hello.yaml --token dusd",
        "escrow",
        "withdraw all",
    ];
    insta::assert_snapshot!("routine", transcript(&ann, &commands));
}

#[tokio::test(flavor = "multi_thread")]
async fn verbose_output_has_blocks_transactions_and_deposits() {
    let devnet = quick_market().await;
    let _provider = FakeProvider::start(&devnet, 1, Behaviour::default()).await;
    let ann = Person::funded(&devnet);
    ann.write("hello.yaml", HELLO);
    let commands = [
        "quote hello.yaml --verbose",
        "deploy hello.yaml --verbose",
        "ps --verbose",
        "status 1 --verbose",
        "close 1 --verbose",
    ];
    insta::assert_snapshot!("verbose", transcript(&ann, &commands));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_shown_cost_is_what_has_left_the_escrow_account() {
    let devnet = quick_market().await;
    let _provider = FakeProvider::start(&devnet, 1, Behaviour::default()).await;
    let ann = Person::funded(&devnet);
    let deposited = units(&ann.json(&["deposit", "20"])["free"]);
    let paid = || deposited - units(&ann.json(&["wallets"])[0]["balances"][0]["free"]);

    let deployed = ann.json(&["deploy", ann.write("hello.yaml", HELLO).to_str().unwrap()]);
    assert_eq!(units(&deployed["cost_at_end"]), paid());

    devnet.anvil.advance(1_000).await.unwrap();
    let running = ann.json(&["status", "1"]);
    assert_eq!(running["match_fee"], "0.05");
    assert_eq!(units(&running["cost"]), units(&running["spent"]) + units(&running["match_fee"]));

    let closed = ann.json(&["close", "1"]);
    assert_eq!(units(&closed["cost"]), paid());
    assert_eq!(ann.json(&["status", "1"])["cost"], closed["cost"]);
}
