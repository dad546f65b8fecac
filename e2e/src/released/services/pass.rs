//! A saved VPN pass: the user's folder with a device, and the exit with traffic that it has not billed yet.

use std::fs;
use std::path::Path;

use alloy::primitives::{Address, U256};
use anyhow::{Context, Result, ensure};
use iono_bindings::IEscrow;
use iono_primitives::money::parse_decimal;
use iono_testkit::{binary, eventually};
use serde_json::Value;

use super::USER;
use crate::Iono;
use crate::cli::{field, number, text};
use crate::market::TEST_TIMEOUT;
use crate::network::{DOLLAR, READY_TIMEOUT, path};
use crate::released::SavedMarket;
use crate::released::documents::Documents;
use crate::vpn::{Internet, PRICE, VpnNetwork, WAIT};

/// The exit's folder.
const EXIT: &str = "exit";
const DEVICE: &str = "phone";
/// It costs ten cents, which is too little for the exit to redeem before the pass ends.
const DOWNLOAD_BYTES: u64 = 1_000_000;
/// What the smallest unit of the test dollar buys at [`PRICE`].
const BYTES_PER_UNIT: u64 = 10;
const DOLLAR_DECIMALS: u8 = 6;

/// Buys a pass, downloads through it, and stops the exit. Returns the exit's count of bytes.
pub(super) async fn record(vpn: &mut VpnNetwork) -> Result<u64> {
    let pass = vpn.buy("--limit 1").await?;
    let device = vpn.connect(&pass, DEVICE, "wireguard").await?;
    ensure!(device.download(DOWNLOAD_BYTES, WAIT.as_secs()).await?.is_complete, "{}", vpn.exit_log());
    let is_counted = || async { (vpn.used(&pass).await.ok()? >= DOWNLOAD_BYTES).then_some(()) };
    eventually("the exit to count the download", TEST_TIMEOUT, is_counted).await?;
    vpn.exit.daemon.as_mut().context("the exit runs")?.terminate(READY_TIMEOUT).await?;
    // The exit would otherwise end the pass in any replay after a month.
    vpn.exit.set("exit.idle_days", "36500")?;
    number(&vpn.exit.json("status").await?, "/passes/0/used_bytes")
}

/// Removes the folders of the network namespaces, whose scripts have paths of this machine.
pub(super) fn remove_hosts(dir: &Path) -> Result<()> {
    for entry in fs::read_dir(dir)? {
        let folder = entry?.path();
        if folder.join("enter").is_file() {
            fs::remove_dir_all(folder)?;
        }
    }
    Ok(())
}

/// Shows the pass and closes it. The exit and the user run in network namespaces, at the addresses that they had.
pub(super) async fn replay(
    market: &mut SavedMarket,
    used_bytes: u64,
    documents: &mut Documents,
) -> Result<()> {
    // An exit stops all passes while the latest block is older than a day.
    let now = iono_time::unix_now();
    market.anvil.advance(now.saturating_sub(market.anvil.now().await?)).await?;

    let internet = Internet::start(market.dir()).await?;
    let exit_host = internet.add_exit_host().await?;
    let user_host = internet.add_host().await?;
    let _forwards = [
        exit_host.import(market.anvil.port())?,
        exit_host.export(market.port(EXIT, "telemetry", "listen")?)?,
        user_host.import(market.anvil.port())?,
        user_host.import(market.port("provider", "listen", "lease_api")?)?,
    ];
    market.launch(EXIT, &exit_host.launcher(&binary("vpn-node")?)?)?;
    market.until_ready(EXIT).await?;
    let user = market.user(USER)?.with_binary(user_host.launcher(&binary("iono")?)?);

    let status = documents.run_with(&user, "vpn status", &[]).await?;
    ensure!(text(&status, "/0/state")? == "active", "{status}");
    ensure!(number(&status, "/0/used_bytes")? == used_bytes, "the exit had counted {used_bytes}: {status}");
    ensure!(text(&status, "/0/devices/0/name")? == DEVICE, "{status}");
    documents.run_daemon_command(market, EXIT, &["status"]).await?;
    manage_devices(market.dir(), &user, documents).await?;
    close(market, &user, &status[0], documents).await?;

    documents.run_with(&user, "vpn exits", &[]).await?;
    documents.run_with(&user, "vpn buy", &["1", "--limit", "1", "--max-price", PRICE]).await?;
    documents.run_with(&user, "vpn top-up", &["1"]).await?;
    market.stop_daemons(&[EXIT]);
    Ok(())
}

async fn manage_devices(dir: &Path, user: &Iono, documents: &mut Documents) -> Result<()> {
    let shown = dir.join("shown.conf");
    documents.run_with(user, "vpn device show", &[DEVICE, "--out", path(&shown)?]).await?;
    let added = dir.join("added.conf");
    documents.run_with(user, "vpn device add", &["laptop", "--wireguard", "--out", path(&added)?]).await?;
    documents.run_with(user, "vpn device list", &[]).await?;
    documents.run_with(user, "vpn device remove", &["laptop"]).await?;
    Ok(())
}

/// Closes the pass. The exit must get the price of the saved traffic, and the user all the rest.
async fn close(market: &SavedMarket, user: &Iono, status: &Value, documents: &mut Documents) -> Result<()> {
    let cost = U256::from(number(status, "/used_bytes")? / BYTES_PER_UNIT);
    let rest = units(status, "/limit")? - cost;
    let held_before = dollars_of(user).await?;
    let closed = documents.run_with(user, "vpn close", &[]).await?;
    ensure!(units(&closed, "/paid")? == cost, "the traffic costs {cost} units: {closed}");
    let returned = dollars_of(user).await? - held_before;
    ensure!(returned == rest, "the user got {returned} of {rest} units back: {closed}");

    let earnings = documents.run_daemon_command(market, EXIT, &["earnings"]).await?;
    let exit: Address = text(&earnings, "/account")?.parse()?;
    let escrow = IEscrow::new(market.book.escrow, market.anvil.provider());
    let ledger = escrow.ledgerOf(exit.into_word().into(), U256::from(DOLLAR)).call().await?;
    let received = ledger.net + ledger.fee;
    ensure!(received == cost, "the exit and the foundation got {received} of {cost} units");
    Ok(())
}

/// The user's test dollars outside of the escrow, in their smallest unit.
async fn dollars_of(user: &Iono) -> Result<U256> {
    let account = user.json(&["account"]).await?;
    let mut tokens = field(&account, "/tokens")?.as_array().into_iter().flatten();
    let dollars = tokens.find(|held| held["token"] == "DUSD").context("the user has no test dollars")?;
    units(dollars, "/balance")
}

/// An amount of test dollars in a document, in their smallest unit.
fn units(document: &Value, pointer: &str) -> Result<U256> {
    Ok(parse_decimal(&text(document, pointer)?, DOLLAR_DECIMALS)?)
}
