//! Follows docs/guides/any-wallet.md as written, with `cast` and with viem at the same time and without `iono`.

use std::process::Command;

use iono_e2e::Market;
use iono_primitives::LeaseState;
use iono_testkit::guide::{BOOK, Guide, RPC};
use iono_testkit::{paths, repo_root};

/// What the page asks its reader to bring: an account with ether and test dollars, here in both forms of a key.
const ACCOUNT: &str = r#"
printf secret > passphrase.txt
CAST_PASSWORD=secret cast wallet new . keystore.json
CAST_UNSAFE_PASSWORD=secret cast wallet decrypt-keystore --keystore-dir . keystore.json | grep -o '0x.*' > key.txt
export ETH_RPC_URL=http://127.0.0.1:8545 ETH_KEYSTORE=keystore.json ETH_PASSWORD=passphrase.txt
cast rpc anvil_setBalance "$(cast wallet address)" 0xde0b6b3a7640000
cast send "$(jq -r .tokens.DUSD target/devnet.json)" 'faucet()'
"#;

/// The page with the programs that it uses. Its `npm` links the packages of e2e/package.json, if asked for that version.
fn page(market: &Market, abis: &str) -> Guide {
    let (rpc, book) = (market.network.anvil.url(), market.network.book_path.to_str().unwrap());
    let replaced = [(RPC, rpc.as_str()), (BOOK, book), ("/usr/share/ionosphere/abi", abis)];
    let guide = Guide::open("docs/guides/any-wallet.md", &replaced).unwrap();
    guide.program("cast", &paths::foundry("cast").unwrap()).unwrap();
    let modules = repo_root().unwrap().join("e2e/node_modules");
    assert!(modules.is_dir(), "{} is missing: run `tools/setup test`", modules.display());
    let version = "$(jq -r .version node_modules/viem/package.json)";
    let npm = format!("ln -s '{}' .\n[ \"$*\" = \"install viem@{version}\" ]", modules.display());
    guide.script("npm", &npm).unwrap();
    guide
}

/// Runs the common blocks and those of one section, and gives their output.
async fn follow(guide: Guide, heading: &str) -> String {
    let commands = ["Prepare", heading].map(|heading| guide.section(heading, "sh").unwrap()).join("\n");
    let run = move || guide.run(ACCOUNT).and_then(|_| guide.run(&commands));
    tokio::task::spawn_blocking(run).await.unwrap().unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn cast_and_viem_rent_a_container_as_the_page_says() {
    let abis = tempfile::tempdir().unwrap();
    let abis = abis.path().to_str().unwrap();
    assert!(Command::new(repo_root().unwrap().join("tools/abi")).arg(abis).status().unwrap().success());
    let market = Market::open().await.unwrap();
    let (cast, viem) = (page(&market, abis), page(&market, abis));
    std::fs::write(viem.folder().join("rent.mjs"), viem.section("With viem", "js").unwrap()).unwrap();

    let outputs = tokio::join!(follow(cast, "With cast"), follow(viem, "With viem"));

    for output in [outputs.0, outputs.1] {
        assert!(output.contains("nonce any-wallet"), "the container did not answer:\n{output}");
    }
    for lease in [1, 2] {
        market.until_state(lease, LeaseState::Closed).await.unwrap();
        market.until_removed(lease).await.unwrap();
    }
    market.check_accounts().await.unwrap();
}
