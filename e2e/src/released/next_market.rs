//! A market of a release gets a successor with the same SPON, as docs/guides/next-market.md describes it. A service, a
//! tenant's money, and a provider with its stake move there, and all money is accounted for.

mod succession;

use std::path::Path;

use alloy::primitives::{Address, U256};
use anyhow::{Context as _, Result, bail, ensure};
use iono_bindings::{AddressBook, IERC20, IEscrow, IProviderRegistry, IStakingManager};
use iono_primitives::Resources;
use iono_testkit::{Anvil, Devnet, balances, eventually};
use iono_time::{DAY, HOUR};
use serde_json::Value;

use super::SavedMarket;
use crate::cli::{number, text};
use crate::engine::Engine;
use crate::load_generator::LoadGenerator;
use crate::market::TEST_TIMEOUT;
use crate::network::{DOLLAR, path};
use crate::{Iono, Network, ProviderPlan, examples, http};

/// The saved service, and the saved provider's number.
const SERVICE: &str = "site";
const FORMER_PROVIDER: U256 = U256::ONE;
/// The next market gets another provider first, to which the service can move.
const MOVED_PROVIDER: u32 = 2;
const NEXT_DOMAIN: &str = "next.localhost";
/// The saved daemons and users have Anvil's first keys.
const USED_KEYS: usize = 19;

/// The two markets on one chain.
struct Markets {
    former: SavedMarket,
    next: Network,
    tenant: Iono,
}

impl Drop for Markets {
    fn drop(&mut self) {
        self.former.stop_daemons(&["provider"]);
        Engine::Docker
            .clear(&Engine::Docker.owner_selector(&self.next.book, MOVED_PROVIDER), self.former.dir());
    }
}

/// Runs the whole move from the saved services of a release.
///
/// # Errors
/// With the daemons' logs when a step fails.
pub async fn run(archive: &Path) -> Result<()> {
    let mut former = SavedMarket::restore(archive).await?;
    former.announce_provider().await?;
    let book =
        former.anvil.with_instant_blocks(Box::pin(succession::launch_and_hand_over(&former))).await??;
    // The next market's network owns the chain from here on.
    let anvil = std::mem::replace(&mut former.anvil, Anvil::start().await?);
    let next = Network::from_devnet(Devnet::with_book(anvil, book).await?)?;
    let mut markets = Markets { tenant: former.user("user")?, former, next };
    let moved = markets.move_all().await;
    moved.with_context(|| markets.former.logs())
}

impl Markets {
    async fn move_all(&mut self) -> Result<()> {
        for _ in 0..USED_KEYS {
            self.next.fresh_key();
        }
        let _matchmaker = self.next.matchmaker("next-matchmaker").await?;
        // The vote and the notice have put the chain's clock weeks ahead.
        let extra = "bidding.max_clock_skew = '36500d'".to_owned();
        let first_provider =
            self.next.running_provider(ProviderPlan { extra, ..ProviderPlan::new("first") }).await?;
        self.former.start_daemons(&["provider", "matchmaker"]).await?;
        ensure!(
            self.former.logs().contains("as this one's successor"),
            "no daemon has told of the successor"
        );
        self.tenant.json(&["faucet", "--amount", "100"]).await?;
        let before = self.money().await?;

        let (lease, url) = self.rent("stays", &[]).await?;
        self.move_service().await.context("the service").with_context(|| first_provider.log())?;
        self.move_free_money().await.context("the free money")?;
        self.until_provider_waits_for("the last lease has ended").await?;
        ensure!(http::answers(&url, "nonce stays").await, "the lease has to run on where it began");
        self.tenant.json(&["close", &lease.to_string()]).await?;

        let next_book = path(&self.next.book_path)?.to_owned();
        let (_, refusal) = self.tenant.expect_failure(&["service", "down", SERVICE]).await?;
        ensure!(refusal.contains("is in another market"), "{refusal}");
        self.tenant.json(&["service", "down", SERVICE, "--address-book", &next_book]).await?;
        drop(first_provider);
        self.move_provider().await.context("the provider")?;
        let (_, url) = self.rent("moved", &["--address-book", &next_book]).await?;
        ensure!(http::answers(&url, "nonce moved").await, "the provider has to serve in the next market");

        let after = self.money().await?;
        ensure!(after == before, "the money was {before:?}, and is {after:?}");
        for book in [&self.former.book, &self.next.book] {
            for balances in balances::all(self.next.anvil.provider(), book).await? {
                ensure!(balances.unaccounted() == 0, "{balances:?}");
            }
        }
        Ok(())
    }

    /// Returns the lease and its URL.
    async fn rent(&self, nonce: &str, options: &[&str]) -> Result<(u64, String)> {
        let file = examples::adapt(self.former.dir(), "hello", nonce, &[("hello-ionosphere", nonce)])?;
        let deployed = self.tenant.json(&[&["deploy", &file], options].concat()).await?;
        Ok((number(&deployed, "/lease")?, text(&deployed, "/urls/0")?))
    }

    async fn move_service(&self) -> Result<()> {
        let url = text(&self.tenant.json(&["service", "up", SERVICE]).await?, "/url")?;
        let wallet = number(&self.tenant.json(&["service", "status", SERVICE]).await?, "/wallet")?;
        let (_, refusal) = self.tenant.expect_failure(&["move", "--wallet", &wallet.to_string()]).await?;
        ensure!(refusal.contains("whose leases need its money"), "{refusal}");
        let visitors = LoadGenerator::start(&url)?;
        let moved = self.tenant.json(&["service", "move", SERVICE]).await?;
        ensure!(text(&moved, "/url")? == url && moved["former"]["key_revoked"] == true, "{moved}");
        // The former replica is closed by now, so only the new one can answer.
        ensure!(http::get(&url).await?.0 == 200, "the gateway does not serve after the move");
        let (requests, failures) = visitors.stop().await;
        ensure!(requests > 0 && failures.is_empty(), "of {requests} requests, these failed: {failures:#?}");
        Ok(())
    }

    async fn move_free_money(&self) -> Result<()> {
        let deposited = self.tenant.json(&["deposit", "3"]).await?;
        let former_wallet = number(&deposited, "/wallet")?;
        let free = self.free_dollars(&self.former.book, former_wallet).await?;
        let moved = self.tenant.json(&["move"]).await?;
        let arrived = self.free_dollars(&self.next.book, number(&moved, "/moved/0/wallet")?).await?;
        let left = self.free_dollars(&self.former.book, former_wallet).await?;
        ensure!(arrived == free && left.is_zero(), "of {free}, {arrived} have arrived and {left} are left");
        let again = self.tenant.json(&["move"]).await?;
        ensure!(again["moved"] == Value::Array(Vec::new()), "{again}");
        Ok(())
    }

    async fn move_provider(&mut self) -> Result<()> {
        let chain = self.next.anvil.provider().clone();
        let former_staking = IStakingManager::new(self.former.book.staking_manager, &chain);
        let stake = former_staking.stakeOf(FORMER_PROVIDER).call().await?.own;
        let holdback = 2 * HOUR;
        self.next.anvil.advance(holdback).await?;
        // The saved job has ended meanwhile, and its outputs hold the provider until the tenant gives them up.
        self.until_provider_waits_for("fetch the volumes of leases 1;").await?;
        self.tenant.json(&["close", "1"]).await?;
        self.until_provider_waits_for("stop the daemon").await?;
        let checks = self.former.daemon_json("provider", &["check"]).await?.to_string();
        ensure!(checks.contains("on its way to the next market"), "{checks}");
        self.former.stop_daemons(&["provider"]);
        self.until_provider_waits_for("has unbonded").await?;

        let next_registry = IProviderRegistry::new(self.next.book.provider_registry, &chain);
        ensure!(
            next_registry.providerCount().call().await? == U256::ONE,
            "it is offered before it is staked"
        );
        let record = IProviderRegistry::new(self.former.book.provider_registry, &chain)
            .record(FORMER_PROVIDER)
            .call()
            .await?;
        let capacity = Resources::from_word(record.capacity).context("no capacity")?;
        ensure!(capacity.cpu == 1, "the former market still has {capacity}");

        self.next.anvil.advance(7 * DAY).await?;
        let report = self.provider_move().await?;
        ensure!(report["ready"] == true && report["provider"] == MOVED_PROVIDER, "{report}");
        ensure!(report["domain"] == NEXT_DOMAIN, "{report}");
        let next_staking = IStakingManager::new(self.next.book.staking_manager, &chain);
        let moved = next_staking.stakeOf(U256::from(MOVED_PROVIDER)).call().await?.counted;
        ensure!(moved == stake, "of a stake of {stake} wei, {moved} have arrived");
        self.former.start_daemons(&["provider"]).await
    }

    async fn provider_move(&self) -> Result<Value> {
        let folder = self.former.dir().join("provider");
        let (key, passphrase) = (folder.join("owner.json"), folder.join("owner.passphrase"));
        let command = [
            "move",
            "--domain",
            NEXT_DOMAIN,
            "--owner-key",
            path(&key)?,
            "--owner-passphrase-file",
            path(&passphrase)?,
        ];
        self.former.daemon_json("provider", &command).await
    }

    /// Repeats `provider move`, as its owner would, until this is the only thing that it asks for.
    async fn until_provider_waits_for(&self, words: &str) -> Result<()> {
        let is_reached = || async {
            let report = self.provider_move().await.ok()?;
            let [to_do] = report["to_do"].as_array()?.as_slice() else { return None };
            to_do.as_str()?.contains(words).then_some(())
        };
        if eventually("the next step of the move", TEST_TIMEOUT, is_reached).await.is_err() {
            bail!("`provider move` does not say {words:?}, but {:?}", self.provider_move().await);
        }
        Ok(())
    }

    async fn free_dollars(&self, book: &AddressBook, wallet: u64) -> Result<U256> {
        let escrow = IEscrow::new(book.escrow, self.next.anvil.provider());
        Ok(escrow.balanceOf(U256::from(wallet), U256::from(DOLLAR)).call().await?)
    }

    /// Nothing may be minted, burnt, or paid to anybody but the tenant, the provider and the two markets.
    async fn money(&self) -> Result<Money> {
        let chain = self.next.anvil.provider();
        let (former, next) = (&self.former.book, &self.next.book);
        let registry = IProviderRegistry::new(former.provider_registry, chain);
        let holders: [Address; 7] = [
            text(&self.tenant.json(&["account"]).await?, "/address")?.parse()?,
            registry.ownerOf(FORMER_PROVIDER).call().await?,
            registry.accountOf(FORMER_PROVIDER).call().await?,
            former.escrow,
            former.staking_manager,
            next.escrow,
            next.staking_manager,
        ];
        let (spon, dollar) = (IERC20::new(former.spon, chain), IERC20::new(self.next.dollar().await?, chain));
        let mut money = Money { spon_supply: spon.totalSupply().call().await?, ..Money::default() };
        for holder in holders {
            money.spon += spon.balanceOf(holder).call().await?;
            money.dollars += dollar.balanceOf(holder).call().await?;
        }
        Ok(money)
    }
}

/// Sums in the tokens' smallest units.
#[derive(Debug, Default, PartialEq, Eq)]
struct Money {
    spon_supply: U256,
    spon: U256,
    dollars: U256,
}
