//! The tutorial in which a contract of a new Foundry project gets a price from a function in JavaScript.

use iono_e2e::Network;
use iono_e2e::functions::{FunctionNetwork, PRICE};
use iono_testkit::guide::Guide;
use iono_testkit::repo_root;

/// Gives the proof of a call to `verify` through viem, unchanged.
const VERIFY_WITH_VIEM: &str = r#"
iono fn call price ETH --json > price/call.json
while [ "$(cast block --field timestamp)" -lt "$(jq '.verify.args[0].time' price/call.json)" ]; do sleep 1; done
(cd price && node -e '
  const { createPublicClient, http } = require("viem");
  const { abi } = require("../out/IFunctionBook.sol/IFunctionBook.json");
  const { book, verify } = require("./call.json");
  const client = createPublicClient({ transport: http(process.env.ETH_RPC_URL) });
  client.readContract({ address: book, abi, functionName: "verify", args: verify.args }).then(console.log);
')"#;

/// A reader uses a devnet, whose providers reach only public hosts. Those of this network may reach its server of prices.
fn open(net: &FunctionNetwork) -> Guide {
    let mut guide = Guide::open("docs/start/contract.md").unwrap();
    let home = net.owner.home();
    guide.use_home(home);
    guide.env("ETH_RPC_URL", net.network.anvil.url());
    // Forge would otherwise download a compiler.
    guide.env("FOUNDRY_SOLC", repo_root().unwrap().join("tools/solc"));
    // On one core, any machine compiles for long enough to print the progress that the page shows.
    guide.env("RAYON_NUM_THREADS", "1");
    guide.value("YOUR_API_URL", &format!("http://{}", net.prices)).unwrap();
    guide.value("YOUR_API_HOST", &net.prices.to_string()).unwrap();
    guide.value("YOUR_KEY_FILE", home.join("keystore/main.json").to_str().unwrap()).unwrap();
    guide.value("YOUR_PASSPHRASE_FILE", home.join("passphrase").to_str().unwrap()).unwrap();
    guide
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs packages from npm; `make soak PARTS=starters` runs it"]
#[expect(clippy::print_stderr, reason = "`make soak` shows what the tutorial prints")]
async fn a_new_foundry_project_gets_a_price_from_viem() {
    let net = FunctionNetwork::start(Network::on_chosen_chain().await.unwrap(), 4).await.unwrap();
    let mut guide = open(&net);

    let sections = [
        "Make a project",
        "Write the function",
        "Deploy the function",
        "Deploy the contract",
        "Let the contract call",
        "Get the price",
    ];
    for section in sections {
        let printed = guide.run_section(section).await;
        eprint!("{}", printed.unwrap_or_else(|error| panic!("{}\n{error:#}", net.logs())));
    }

    // The comparison with the page lets numbers differ.
    let stored = guide.check("cast call $SHOP 'price()' | cast to-dec").await.unwrap();
    assert_eq!(stored.trim(), format!("{PRICE}25000000"));
    let id = guide.check("echo $FUNCTION").await.unwrap();
    let verified = guide.check(VERIFY_WITH_VIEM).await.unwrap();
    assert!(verified.contains(&id), "`verify` did not return {id}: {verified}");
    eprint!("{}", guide.run_all().await.unwrap());
}
