//! What callers, owners and nodes of functions pay and get.

use alloy::primitives::{B256, Bytes, U256, keccak256};
use iono_bindings::IFunctionBook::{self, CallsSettled};
use iono_bindings::IProviderRegistry;
use iono_e2e::Network;
use iono_e2e::functions::{FunctionNetwork, hello_wasm, scenario};
use iono_e2e::market::TEST_TIMEOUT;
use iono_functions::contract::{max_share, shares};
use iono_functions::wire::{self, SignedCall};
use iono_identity::Pin;
use iono_rounds::{Account, Call, Domain, Kind, Outcome, Signature, sign};
use iono_testkit::eventually;
use iono_time::unix_now;

use crate::storage::accounts::sql_in;

mod smoke {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn a_node_gets_what_the_reports_add_up_to_despite_replays_and_a_restart() {
        let mut net = FunctionNetwork::start(Network::start().await.unwrap(), 1).await.unwrap();
        // At this price, each call is worth the gas of a settlement.
        let settings = "code: hello.wasm\ncpu: 0.5\nmemory: 16\nnodes: 1\nprices: {validation: 5}\n";
        let code = hello_wasm().unwrap();
        let function =
            net.deploy(&net.project("hello", settings, &[("hello.wasm", &code)]).unwrap()).await.unwrap();
        let addresses = &net.network.book;
        let chain = net.network.anvil.provider();
        let book = IFunctionBook::new(addresses.function_book.unwrap(), chain);
        let version = book.functionOf(function).call().await.unwrap().current;
        let record = book.versionOf(version).call().await.unwrap();
        let registry = IProviderRegistry::new(addresses.provider_registry, chain);
        let provider = registry.record(U256::from(net.providers[0].id)).call().await.unwrap();
        let api = iono_lease_api::Client::new(&provider.endpoint, vec![Pin(provider.pin)], None).unwrap();
        let domain = Domain::new(addresses.chain_id, *book.address());
        let key = net.key.clone();

        let account = Account { payer: key.address(), caller: key.address(), kind: Kind::Signed, epoch: 0 };
        // A round with so large an output is soon forgotten.
        let input = Bytes::from(vec![b'a'; 20_000]);
        let share = max_share(&record).to::<u128>();
        let signed = |time: u64, cap: u128| {
            let call = Call { version, account, time, nonce: B256::random(), input: keccak256(&input) };
            SignedCall {
                call,
                input: input.clone(),
                cap,
                signature: sign(&key, call.spend_digest(&domain, cap)),
            }
        };
        let send = async |call: &SignedCall| match api
            .function(version, wire::CALL, serde_json::to_vec(call).unwrap().into())
            .await
        {
            Ok(body) => Ok(serde_json::from_slice::<Outcome>(&body).unwrap()),
            Err(error) => Err(error.code().unwrap_or_default().to_owned()),
        };
        let pay = |call: &SignedCall, outcome: &Outcome| {
            shares(&record, call.call.id(), outcome.report.bill, outcome.report.paid)[0]
        };

        // Its time is ahead, so it is not too old for a node that starts later.
        let first = signed(unix_now() + 25, share);
        let outcome =
            eventually("a report", TEST_TIMEOUT, || async { send(&first).await.ok() }).await.unwrap();
        let unsigned = SignedCall { signature: Signature::ZERO, ..first.clone() };
        assert!(send(&unsigned).await.is_err(), "a stranger gets the output");
        assert_eq!(
            send(&signed(first.call.time, share)).await.unwrap_err(),
            wire::OUTDATED,
            "the cap is too low"
        );
        let has_ended = || async { send(&first).await.err().filter(|code| code == "ended") };
        eventually("the round's end", TEST_TIMEOUT, has_ended).await.unwrap();

        // A node stores its ledgers once a second, and a kill loses what it has counted since.
        let database = net.providers[0].dir().join("data/provider.db");
        let counted = "SELECT 1 FROM documents \
                       WHERE namespace = 'function_ledger' AND json_extract(body, '$.latest') > 0";
        let is_stored = || async { sql_in(&database, counted).pop() };
        eventually("the stored ledger", TEST_TIMEOUT, is_stored).await.unwrap();
        net.providers[0].daemon().unwrap().kill().await.unwrap();
        net.providers[0].run().await.unwrap();
        let replay = SignedCall {
            cap: 3 * share,
            signature: sign(&key, first.call.spend_digest(&domain, 3 * share)),
            ..first.clone()
        };
        let is_refused =
            || async { (send(&replay).await.expect_err("it has run twice") == wire::OUTDATED).then_some(()) };
        eventually("the restart", TEST_TIMEOUT, is_refused).await.unwrap();
        let second = signed(unix_now() + 26, 3 * share);
        let owed = pay(&first, &outcome) + pay(&second, &send(&second).await.unwrap());

        // Without a reserve it does not wait for a day.
        net.until(TEST_TIMEOUT, |_: &CallsSettled| true).await.unwrap();
        assert_ne!(net.run(&["fn", "show", "hello"]).await.unwrap()["budgets"][0]["reserved"], "0");
        net.run(&["fn", "close", "hello"]).await.unwrap();
        let has_all = || async {
            let sum: U256 = net.events::<CallsSettled>().await.ok()?.iter().map(|(one, _)| one.amount).sum();
            (sum >= owed).then_some(sum)
        };
        assert!(!owed.is_zero());
        assert_eq!(eventually("the settlements", TEST_TIMEOUT, has_all).await.unwrap(), owed);
        let costs = iono_e2e::costs::balanced(&net.owner, "1000", &["hello"]).await.unwrap();
        assert_eq!(costs["rows"][0]["name"], "hello", "{costs:#}");
        assert_eq!(scenario::unaccounted(&net, function).await.unwrap(), 0);
    }
}
