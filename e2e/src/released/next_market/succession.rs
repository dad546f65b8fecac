//! Launches the next market, and has the saved market's voters name it as their successor.

use std::fs;

use alloy::signers::local::PrivateKeySigner;
use anyhow::{Context as _, Result, ensure};
use iono_bindings::AddressBook;
use iono_testkit::write_secret;
use iono_time::DAY;

use crate::cli::text;
use crate::network::path;
use crate::released::SavedMarket;
use crate::{Iono, workload};

const ETHER: u128 = 10_u128.pow(18);

/// Returns the next market's addresses once it has the authority over SPON.
pub(super) async fn launch_and_hand_over(former: &SavedMarket) -> Result<AddressBook> {
    let voter = user(former, "voter", &former.anvil.key(0)).await?;
    let key = PrivateKeySigner::random();
    former.anvil.fund(key.address(), 100 * ETHER).await?;
    let founder = user(former, "founder", &key).await?;
    let book = launch(former, &founder).await?;
    let successor = key.address().to_string();

    name_by_vote(former, &voter, &successor).await?;
    let (_, refusal) = former.user("user")?.expect_failure(&["move"]).await?;
    ensure!(refusal.contains("nothing can move"), "{refusal}");
    let (_, refusal) = founder.expect_failure(&["admin", "successor", "hand-over"]).await?;
    ensure!(refusal.contains("the notice has not ended"), "{refusal}");

    former.anvil.advance(14 * DAY).await?;
    let handed_over = founder.json(&["admin", "successor", "hand-over"]).await?;
    ensure!(text(&handed_over, "/successor/status")? == "open", "{handed_over}");

    // From here on the founder finds the market by its deployer alone, and governs SPON within the former limit.
    founder.json(&["init", "--address-book", &successor]).await?;
    founder.json(&["admin", "check"]).await?;
    founder.json(&["admin", "mint", "1", "--to", &successor]).await?;
    let (_, refusal) = founder.expect_failure(&["admin", "mint", "3000000", "--to", &successor]).await?;
    ensure!(refusal.contains("limit"), "{refusal}");
    Ok(book)
}

async fn launch(former: &SavedMarket, founder: &Iono) -> Result<AddressBook> {
    let predecessor = former.book.deployer.context("the saved book names no deployer")?;
    let dollar = former.book.tokens.get("DUSD").context("the saved market has no dollar")?;
    let (plan, out) = (former.dir().join("next.toml"), former.dir().join("next.json"));
    // The test moves the chain's clock, which must not pass for an outage or for slow blocks.
    let timing = "block_milliseconds = 0\nbid_blocks = 5";
    fs::write(
        &plan,
        format!(
            "roles.foundation = 'deployer'\ndelays.confirm_window = '2m'\n\
             tokens = [{{ address = '{dollar}', price = 1 }}]\n\
             licenses = [{{ tier = 1, count = 50, price = 100, token = 'SPON' }}]\n\
             [parameters]\npredecessor = '{predecessor}'\n{timing}\n"
        ),
    )?;
    let mut deploy = founder.command(&["admin", "deploy", "--plan", path(&plan)?, "--out", path(&out)?]);
    deploy.current_dir(former.dir());
    workload::output(deploy).await?;
    let book = AddressBook::load(&out)?;
    ensure!(book.spon == former.book.spon && book.escrow != former.book.escrow, "{book:?}");
    Ok(book)
}

/// The voter's delegation also keeps the provider staked after its owner has left.
async fn name_by_vote(former: &SavedMarket, voter: &Iono, successor: &str) -> Result<()> {
    voter.json(&["stake", "delegate", "1", "3000000"]).await?;
    voter.json(&["admin", "hand-over", "--renounce"]).await?;
    voter.json(&["admin", "successor", "deploy"]).await?;
    former.anvil.advance(DAY).await?;
    let command = format!("admin successor name {successor}");
    voter.json(&["gov", "propose", "--title", "The next market", &command]).await?;
    let listed = voter.json(&["gov", "list"]).await?.to_string();
    ensure!(listed.contains("as the successor") && !listed.contains("UNKNOWN"), "{listed}");
    for (days, step) in [(1, "vote 1 yes"), (3, "queue 1"), (1, "execute 1")] {
        former.anvil.advance(days * DAY + 1).await?;
        voter.json(&["gov"].into_iter().chain(step.split(' ')).collect::<Vec<_>>()).await?;
    }
    Ok(())
}

/// A user of the saved market with this key.
async fn user(market: &SavedMarket, name: &str, key: &PrivateKeySigner) -> Result<Iono> {
    let iono = market.user(name)?;
    let book = market.dir().join("addresses.json");
    iono.json(&["init", "--rpc", &market.anvil.url(), "--address-book", path(&book)?]).await?;
    let file = market.dir().join(format!("{name}.key"));
    write_secret(&file, &format!("{:#x}", key.to_bytes()))?;
    iono.json(&["wallet", "import", "--private-key-file", path(&file)?]).await?;
    Ok(iono)
}
