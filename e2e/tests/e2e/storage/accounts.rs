//! A vault whose megabytes cost dollars, and its accounts at the holders and on the chain.

use std::path::Path;
use std::time::Duration;

use alloy::primitives::{Address, B256, U256};
use alloy::providers::DynProvider;
use alloy::providers::ext::AnvilApi as _;
use alloy::sol_types::SolCall;
use iono_bindings::{Channel, Fund, IUsageBook};
use iono_e2e::Network;
use iono_e2e::ServiceDaemon;
use iono_e2e::s3::S3Server;
use iono_e2e::storage::StorageNetwork;
use iono_e2e::storage_recovery::bytes_lost;
use iono_testkit::eventually;
use iono_time::DAY;
use serde_json::Value;

use crate::storage::{amount, write};

pub(crate) const MEGABYTE: usize = 1_000_000;
/// Four dollars for a megabyte and 30 days, so a holder's credit of a dollar lasts a week.
pub(crate) const PRICE: &str = iono_testkit::deviations::SCALED_STORAGE_PRICE;
/// Dollars by which a holder's count and the indexer's may differ: a megabyte's rent for two hours.
pub(crate) const TOLERANCE: f64 = 0.011;
pub(crate) const BUCKET: &str = "bucket";
const WAIT: Duration = Duration::from_secs(120);

/// What a holder says of the vault; amounts are dollars.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Account {
    pub(crate) bytes: u64,
    pub(crate) owed: f64,
    pub(crate) paid: f64,
    pub(crate) is_unpaid: bool,
}

/// The holders ask for [`PRICE`], and have these settings.
pub(crate) async fn network(holders: u32, silence: u64, settings: &[(&str, &str)]) -> StorageNetwork {
    let mut storage = StorageNetwork::start(Network::start().await.unwrap(), holders, silence).await.unwrap();
    for holder in &mut storage.holders {
        for (key, value) in [("storage.price", PRICE)].iter().chain(settings) {
            holder.set(key, value).unwrap();
        }
        holder.start(None).await.unwrap();
    }
    storage
}

/// Returns its fund. Only its ceiling for storage differs from the default.
pub(crate) async fn create_vault(storage: &StorageNetwork, deposit: &str, more: &[&str]) -> B256 {
    let init = ["init", "--indexer", &storage.indexer.endpoint, "--deposit", deposit];
    let status = storage.storage(&[&init[..], &["--max-price", PRICE], more].concat()).await.unwrap();
    status["fund"].as_str().unwrap().parse().unwrap()
}

pub(crate) async fn top_up(storage: &StorageNetwork, fund: B256, dollars: f64) {
    storage.owner.json(&["usage", "top-up", &fund.to_string(), &format!("{dollars:.2}")]).await.unwrap();
}

/// Also keeps the file, for [`assert_all_is_readable`].
pub(crate) async fn put(storage: &StorageNetwork, name: &str, size: usize) {
    storage
        .storage(&["put", &write(&storage.network.dir().join("files"), name, size), BUCKET])
        .await
        .unwrap();
}

pub(crate) async fn remove(storage: &StorageNetwork, name: &str) {
    storage.storage(&["rm", &format!("{BUCKET}/{name}")]).await.unwrap();
    std::fs::remove_file(storage.network.dir().join("files").join(name)).unwrap();
}

pub(crate) async fn assert_all_is_readable(storage: &StorageNetwork) {
    let restored = tempfile::tempdir_in(storage.network.dir()).unwrap();
    storage.storage(&["get", BUCKET, restored.path().to_str().unwrap()]).await.unwrap();
    assert_eq!(bytes_lost(&storage.network.dir().join("files"), restored.path()).unwrap(), 0);
}

/// Panics with the accounts and the indexer's log if `check` gives no value in time.
pub(crate) async fn until<T, F: Future<Output = Option<T>>>(
    storage: &StorageNetwork,
    what: &str,
    check: impl FnMut() -> F,
) -> T {
    match eventually(what, WAIT, check).await {
        Ok(value) => value,
        Err(error) => {
            let log = storage.indexer.daemon.as_ref().map(|daemon| daemon.logs()).unwrap_or_default();
            let status = storage.owner.json(&["storage", "status"]).await.map(|status| status.to_string());
            panic!("{error}\n{:?}\n{status:?}\n{log}", accounts(storage).await)
        }
    }
}

/// Of the holders that have the vault.
pub(crate) async fn accounts(storage: &StorageNetwork) -> Vec<Account> {
    let mut all = Vec::new();
    for holder in &storage.holders {
        let status = holder.json("status").await.unwrap();
        all.extend(status["vaults"].get(0).map(|vault| Account {
            bytes: vault["bytes"].as_u64().unwrap(),
            owed: amount(&vault["owed"]),
            paid: amount(&vault["paid"]),
            is_unpaid: vault["is_unpaid"] == true,
        }));
    }
    all
}

/// Waits until this is true of each holder, by its place.
pub(crate) async fn until_each(
    storage: &StorageNetwork,
    what: &str,
    is_it: impl Fn(usize, &Account) -> bool,
) -> Vec<Account> {
    let are_all = |all: &Vec<Account>| all.iter().enumerate().all(|(place, account)| is_it(place, account));
    until(storage, what, async || Some(accounts(storage).await).filter(are_all)).await
}

/// Waits until each holder has so many pieces on its disk.
pub(crate) async fn until_each_has_files(storage: &StorageNetwork, count: usize) {
    let has_them = |holder: &ServiceDaemon| holder.pieces().is_ok_and(|files| files.len() == count);
    until(storage, "the number of files", async || storage.holders.iter().all(has_them).then_some(())).await;
}

/// Moves the chain's time, and waits until the holders have counted their rent.
pub(crate) async fn pass_days(storage: &StorageNetwork, days: u64) -> Vec<Account> {
    // A holder that has just started does not count the time before its first round.
    let start = accounts(storage).await;
    let before = until_each(storage, "a round", |place, now| now.owed > start[place].owed).await;
    storage.network.anvil.advance(days * DAY).await.unwrap();
    let rent = |place: usize| 4.0 * before[place].bytes as f64 / MEGABYTE as f64 * days as f64 / 30.0;
    until_each(storage, "the count of rent", |place, now| now.owed > before[place].owed + 0.9 * rent(place))
        .await
}

/// Waits until each holder has what it asks for, and for two more payments of rent.
pub(crate) async fn until_paid(storage: &StorageNetwork) -> Vec<Account> {
    let is_paid = |_, account: &Account| !account.is_unpaid && account.paid > account.owed - TOLERANCE;
    let mut all = until_each(storage, "the payment", is_paid).await;
    for _ in 0..2 {
        all = until_each(storage, "more rent", |place, now| now.paid > all[place].paid).await;
    }
    all
}

pub(crate) async fn assert_paid_once(storage: &StorageNetwork) {
    let all = until_paid(storage).await;
    assert!(all.iter().all(|account| account.paid < account.owed + TOLERANCE), "{all:?}");
}

pub(crate) fn book_address(storage: &StorageNetwork) -> Address {
    storage.network.book.usage_book.unwrap()
}

pub(crate) fn book(storage: &StorageNetwork) -> IUsageBook::IUsageBookInstance<&DynProvider> {
    IUsageBook::new(book_address(storage), storage.network.anvil.provider())
}

/// Calls `UsageBook` in the name of this account.
pub(super) async fn send(storage: &StorageNetwork, from: Address, call: impl SolCall) {
    let anvil = &storage.network.anvil;
    anvil.provider().anvil_impersonate_account(from).await.unwrap();
    anvil.send_unsigned(from, book_address(storage), call.abi_encode()).await.unwrap();
}

pub(crate) async fn fund_of(storage: &StorageNetwork, fund: B256) -> Fund {
    book(storage).fundOf(fund).call().await.unwrap()
}

pub(crate) async fn channels(storage: &StorageNetwork, fund: B256) -> Vec<Channel> {
    book(storage).channelsOf(fund, U256::ZERO).call().await.unwrap()
}

pub(crate) fn dollars(units: U256) -> f64 {
    units.to::<u64>() as f64 / 1e6
}

/// Runs a statement in a holder's database, and returns the first column of its rows.
pub(crate) fn sql(holder: &ServiceDaemon, statement: &str) -> Vec<Value> {
    sql_in(&holder.data().join("vaults.db"), statement)
}

pub(crate) fn sql_in(database: &Path, statement: &str) -> Vec<Value> {
    let script = "import json, sqlite3, sys\nwith sqlite3.connect(sys.argv[1], 30) as db:\n \
                  print(json.dumps([row[0] for row in db.execute(sys.argv[2])]))";
    let mut python = std::process::Command::new("python3");
    let output = python.args(["-c", script]).arg(database).arg(statement).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    serde_json::from_slice(&output.stdout).unwrap()
}

/// The body and the status of a GET, or of a PUT of this file.
pub(crate) async fn s3(server: &S3Server, key: &str, file: Option<&Path>) -> (String, u16) {
    let mut settings = tempfile::NamedTempFile::new().unwrap();
    let user = format!("user = \"{}:{}\"", server.access_key, server.secret_key);
    std::io::Write::write_all(&mut settings, user.as_bytes()).unwrap();
    let mut curl = tokio::process::Command::new("curl");
    curl.arg("-qK").arg(settings.path()).args(["-s", "--noproxy", "*", "-w", "%{http_code}"]);
    curl.args(["--aws-sigv4", "aws:amz:us-east-1:s3", "-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD"]);
    if let Some(file) = file {
        curl.arg("-T").arg(file);
    }
    let output = curl.arg(format!("{}/{BUCKET}/{key}", server.url)).output().await.unwrap();
    let mut body = String::from_utf8(output.stdout).unwrap();
    let status = body.split_off(body.len() - 3).parse().unwrap();
    (body, status)
}
