//! Commands that share a key take turns, so that none pays gas for a transaction that reverts.

use std::process::Stdio;

use alloy::providers::Provider as _;
use iono_testkit::{Devnet, ProviderSetup};

use crate::old_chain::closed_port;
use crate::person::{HELLO, Person, Run, market, quick_market, run};

fn at_once(person: &Person, count: usize, args: &[&str]) -> Vec<Run> {
    let start = || person.command(args).stdout(Stdio::null()).stderr(Stdio::piped()).spawn().unwrap();
    let children: Vec<_> = std::iter::repeat_with(start).take(count).collect();
    children.into_iter().map(|child| run(child.wait_with_output().unwrap())).collect()
}

async fn nonces_used(devnet: &Devnet, person: &Person) -> u64 {
    devnet.anvil.provider().get_transaction_count(person.address()).await.unwrap()
}

mod smoke {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn parallel_orders_take_one_transaction_each() {
        let devnet = market().await;
        // Nobody bids, and each command gives up before it would resolve its order.
        devnet.set_bid_blocks(64).await.unwrap();
        let ann = Person::funded(&devnet);
        let before = nonces_used(&devnet, &ann).await;
        let file = ann.write("hello.yaml", HELLO);
        for ended in at_once(&ann, 6, &["deploy", file.to_str().unwrap(), "--timeout", "1s"]) {
            assert!(ended.stderr.contains("is placed"), "{}", ended.stderr);
        }
        assert_eq!(nonces_used(&devnet, &ann).await - before, 6);
        assert_eq!(ann.json(&["wallets"]).as_array().unwrap().len(), 1);
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_lease_that_several_commands_close_takes_one_transaction() {
        let devnet = quick_market().await;
        let hot = devnet.anvil.key(2);
        let socket = closed_port();
        let endpoint = socket.local_addr().unwrap().to_string();
        let setup = ProviderSetup { endpoint, ..ProviderSetup::new(devnet.anvil.key(1), hot.clone()) };
        devnet.provider(&setup).await.unwrap();
        let key = devnet.anvil.key(7);
        devnet.rent(&key, &hot, "0.1", 1).await.unwrap();
        let ann = Person::with_key(&devnet, &key);
        let before = nonces_used(&devnet, &ann).await;
        devnet.anvil.mine_every(2).await.unwrap();
        let closed = at_once(&ann, 3, &["close", "1"]);
        assert!(closed.iter().any(|ended| ended.code == 0), "{}", closed[0].stderr);
        assert_eq!(nonces_used(&devnet, &ann).await - before, 1);
    }
}
