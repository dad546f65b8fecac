//! A provider without SPON gets from its invitation to its first payout by docs/operating/invited.md, on a market that is
//! launched from Base's plan.

use alloy::primitives::{Address, B256, Bytes, U256, address, hex};
use alloy::providers::Provider as _;
use alloy::providers::ext::AnvilApi as _;
use iono_bindings::{AddressBook, IERC20};
use iono_e2e::guide_machine::GuideMachine;
use iono_e2e::{Network, hello, http};
use iono_testkit::guide::Guide;
use iono_testkit::{Anvil, Devnet, repo_root};
use iono_time::{DAY, HOUR, unix_now};

/// The contracts on Base that the plan names.
const USDC: Address = address!("833589fCD6eDb6E08f4c7C32D4f71b54bdA02913");
const SEQUENCER_FEED: Address = address!("BCF85224fc0756B9Fa45aA7892530B47e10b6433");
/// Code that answers every call with five words of zeros. From an uptime feed, that means that the sequencer is up.
const SEQUENCER_IS_UP: [u8; 5] = hex!("60a06000f3");
/// The slots in which an ERC-20 of OpenZeppelin has its name and its symbol.
const NAME_SLOT: u64 = 3;
const SYMBOL_SLOT: u64 = 4;
/// A hundred USDC.
const TENANTS_MONEY: u128 = 100_000_000;

/// Gives the chain the two contracts. USDC is a devnet's dollar with another symbol.
async fn imitate_base(anvil: &Anvil) {
    let devnet = Devnet::start().await.unwrap();
    let (dollar, source) = (devnet.dollar().await.unwrap(), devnet.anvil.provider());
    let name = source.get_storage_at(dollar, U256::from(NAME_SLOT)).await.unwrap();
    // The last byte of a short string is twice its length.
    let mut symbol = B256::right_padding_from(b"USDC");
    symbol[31] = 8;

    let chain = anvil.provider();
    chain.anvil_set_code(USDC, source.get_code_at(dollar).await.unwrap()).await.unwrap();
    chain.anvil_set_storage_at(USDC, U256::from(NAME_SLOT), name.into()).await.unwrap();
    chain.anvil_set_storage_at(USDC, U256::from(SYMBOL_SLOT), symbol).await.unwrap();
    chain.anvil_set_code(SEQUENCER_FEED, Bytes::from(SEQUENCER_IS_UP)).await.unwrap();
}

/// Launches the market with the deployer as its foundation, and returns the foundation's shell.
async fn launch(anvil: &Anvil) -> Guide {
    let chain_id = anvil.provider().get_chain_id().await.unwrap();
    let plan = std::fs::read_to_string(repo_root().unwrap().join("deploy/network.base.toml")).unwrap();
    let plan = plan.replace("chain_id = 8453", &format!("chain_id = {chain_id}"));
    let plan = plan.replace("# foundation = \"0x…\"", "foundation = \"deployer\"");

    let mut foundation = Guide::open("docs/operating/invited.md").unwrap();
    foundation.use_chain(anvil);
    std::fs::write(foundation.folder().join("deployer.key"), hex::encode(anvil.key(0).to_bytes())).unwrap();
    std::fs::write(foundation.folder().join("network.toml"), plan).unwrap();
    anvil.mine_spaced(128, 2).await.unwrap();
    let commands = "iono wallet import --private-key-file deployer.key
        iono admin deploy --rpc http://127.0.0.1:8545 --plan network.toml --out addresses.json
        iono init --rpc http://127.0.0.1:8545 --address-book addresses.json";
    foundation.check(commands).await.unwrap();
    anvil.mine_spaced(128, 2).await.unwrap();
    foundation
}

/// Rents from the provider for half an hour, and lets the holdback pass.
async fn rent(network: &mut Network) {
    let key = network.fresh_key();
    network.mint(key.address(), TENANTS_MONEY).await.unwrap();
    let tenant = network.user("tenant", Some(&key)).await.unwrap();
    let manifest = hello::manifest(network.dir(), "invited", 1).unwrap();
    let deployed = tenant.json(&["deploy", &manifest]).await.unwrap();
    assert!(http::answers(deployed["urls"][0].as_str().unwrap(), "invited").await);
    network.anvil.advance(HOUR / 2).await.unwrap();
    tenant.json(&["close", &deployed["lease"].to_string()]).await.unwrap();
    network.anvil.advance(3 * HOUR).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn an_invited_provider_without_spon_reaches_its_first_payout() {
    // The next era has begun when the chain's clock reaches the present.
    let anvil = Anvil::started_at(unix_now() - 2 * DAY).await.unwrap();
    imitate_base(&anvil).await;
    let mut foundation = launch(&anvil).await;
    let book = AddressBook::load(foundation.folder().join("addresses.json")).unwrap();
    let mut network = Network::from_devnet(Devnet::with_book(anvil, book).await.unwrap()).unwrap();
    hello::build(network.engine).await.unwrap();
    network.anvil.mine_every(1).await.unwrap();

    let mut provider = GuideMachine::invited_provider(&network).await.unwrap();
    foundation.run_section("The foundation delegates").await.unwrap();
    let repeated = foundation.check("iono admin foundation invite 1").await.unwrap();
    assert!(repeated.contains("has 75 SPON already"), "{repeated}");
    assert_ne!(provider.status().await.unwrap()["bidding"], "yes");

    network.anvil.set_time(unix_now()).await.unwrap();
    provider.until_bidding().await.unwrap();
    let _matchmaker = network.matchmaker("matchmaker").await.unwrap();
    rent(&mut network).await;
    provider.run_section("The first payout").await.unwrap();

    let owner = provider.owner().unwrap();
    let balance =
        async |token| IERC20::new(token, network.anvil.provider()).balanceOf(owner).call().await.unwrap();
    assert!(balance(USDC).await > U256::ZERO);
    assert_eq!(balance(network.book.spon).await, U256::ZERO);
}
