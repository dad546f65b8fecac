//! An exit that overstates, vanishes or ends a pass, and a purchase that a re-org undoes.

use alloy::primitives::U256;
use alloy::providers::Provider as _;
use iono_bindings::IClassRewards;
use iono_e2e::cli::text;
use iono_e2e::vpn::scenario::dollars_of;
use iono_e2e::vpn::{PAYOUT, SITE, WAIT};
use iono_testkit::eventually;
use iono_time::DAY;

use crate::storage::accounts::sql_in;
use crate::vpn::start;

fn dollars(document: &serde_json::Value, pointer: &str) -> f64 {
    text(document, pointer).unwrap().parse().unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn accepting_the_count_pays_no_more_than_an_honest_exit_can_be_ahead() {
    let mut net = start().await;
    let pass = net.buy("--limit 20 --verified").await.unwrap();
    net.exit.daemon.take().unwrap().terminate(WAIT).await.unwrap();
    sql_in(&net.exit.data().join("passes.db"), "UPDATE passes SET used = 199000000");
    net.exit.start(None).await.unwrap();
    net.until_state(&pass, "unsigned").await.unwrap();

    let (_, refusal) = net.user.expect_failure(&["vpn", "socks", "--accept-count"]).await.unwrap();
    assert!(refusal.contains("it overstates"), "{refusal}");

    net.exit.daemon.take().unwrap().terminate(WAIT).await.unwrap();
    sql_in(&net.exit.data().join("passes.db"), "UPDATE passes SET used = 17000000");
    net.exit.start(None).await.unwrap();
    let socks = net.socks("--accept-count").await.unwrap();
    socks.until_online().await.unwrap();
    drop(socks);
    let closed = eventually("the close", WAIT, async || net.vpn("close").await.ok()).await.unwrap();
    assert!((1.7..1.71).contains(&dollars(&closed, "/paid")), "{closed}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_close_keeps_a_new_pass_that_the_chain_does_not_show_yet() {
    let net = start().await;
    let chain = net.network.anvil.provider();
    let snapshot: U256 = chain.raw_request("evm_snapshot".into(), ()).await.unwrap();
    let before = chain.get_block_number().await.unwrap();
    net.buy("--limit 5").await.unwrap();
    let mut transactions = Vec::new();
    for height in before + 1..=chain.get_block_number().await.unwrap() {
        let block = chain.get_block_by_number(height.into()).await.unwrap().unwrap();
        for hash in block.transactions.hashes() {
            transactions.push(chain.get_raw_transaction_by_hash(hash).await.unwrap().unwrap());
        }
    }

    // As in a re-org, or with an RPC that lags. It may refuse.
    assert!(chain.raw_request::<_, bool>("evm_revert".into(), (snapshot,)).await.unwrap());
    let early = net.vpn("close").await;
    for transaction in transactions {
        // The provider may have sent its own again.
        if let Ok(sent) = chain.send_raw_transaction(&transaction).await {
            sent.get_receipt().await.unwrap();
        }
    }
    let funds = net.user.json(&["usage", "list"]).await.unwrap();
    assert_eq!(funds.as_array().unwrap().len(), 1, "{funds}");
    let closed = net.vpn("close").await.unwrap_or_else(|error| panic!("{error:#}\nafter {early:?}"));
    assert_eq!(text(&closed, "/withdrawn").unwrap().parse::<f64>().unwrap(), 5.0);
}

mod smoke {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn a_lying_or_vanished_exit_gains_at_most_what_the_mode_allows() {
        let mut net = start().await;
        for (options, why) in [
            ("--limit 0.5", "takes limits from 1"),
            ("--limit 1 --max-price 99", "asks 100"),
            ("--limit 500", "holds 100"),
        ] {
            let refused = net.buy(options).await.unwrap_err();
            assert!(format!("{refused:#}").contains(why), "{refused:#}");
        }
        assert_eq!(net.vpn("status").await.unwrap(), serde_json::json!([]));
        let metered = net.buy("--limit 2").await.unwrap();
        let verified = net.buy("--limit 20 --verified").await.unwrap();
        let ended = net.buy("--limit 3").await.unwrap();
        let abandoned = net.buy("--limit 4").await.unwrap();

        // Downloads that are given up leave no difference between the counts.
        let mut socks = net.socks(&format!("--pass {verified}")).await.unwrap();
        for _ in 0..5 {
            socks.curl(&format!("--max-filesize 1 {}/1000000000", SITE[0])).await.unwrap_err();
        }
        assert!(socks.download(1_000_000, WAIT.as_secs()).await.unwrap().is_complete);
        socks.client.terminate(WAIT).await.unwrap();
        let honest = net.used(&verified).await.unwrap();
        let folder = net.user.home().join("vpn").join(&verified[2..]);
        let counted: u64 = std::fs::read_to_string(folder.join("count.json")).unwrap().parse().unwrap();
        assert!(honest.abs_diff(counted) < 100_000, "{honest} and {counted}");

        net.exit.daemon.take().unwrap().terminate(WAIT).await.unwrap();
        sql_in(
            &net.exit.data().join("passes.db"),
            "UPDATE passes SET used = used + 90000000 WHERE slot <= 2",
        );
        net.exit.set("exit.enabled", "false").unwrap();
        assert!(net.exit.start(None).await.unwrap_err().to_string().contains("the exit is off"));
        net.exit.set("exit.enabled", "true").unwrap();
        let distributor = net.network.book.class_rewards.unwrap();
        net.user.json(&["faucet", "--amount", "1", "--token", "SPON"]).await.unwrap();
        net.user.json(&["send", "1", "--to", &distributor.to_string(), "--token", "SPON"]).await.unwrap();
        net.exit.start(None).await.unwrap();
        let mut socks = net.socks(&format!("--pass {verified}")).await.unwrap();
        socks.client.logged("the exit has counted more", WAIT).await.unwrap();
        socks.client.terminate(WAIT).await.unwrap();
        let closed = net.vpn(&format!("close --pass {verified}")).await.unwrap();
        assert!(dollars(&closed, "/paid") <= counted as f64 / 1e7, "{closed}");
        assert_eq!(dollars(&net.vpn(&format!("close --pass {metered}")).await.unwrap(), "/paid"), 2.0);

        net.exit.json(&format!("end {ended}")).await.unwrap();
        assert!(
            text(&net.until_state(&ended, "ended").await.unwrap(), "/reason")
                .unwrap()
                .contains("iono vpn close")
        );
        assert_eq!(dollars(&net.vpn(&format!("close --pass {ended}")).await.unwrap(), "/withdrawn"), 3.0);
        let is_paid =
            async || dollars_of(&net, PAYOUT).await.ok().filter(|held| *held >= U256::from(1_990_000));
        eventually("the payout", WAIT, is_paid).await.unwrap();
        let exit = text(&net.exit.json("earnings").await.unwrap(), "/account").unwrap().parse().unwrap();
        let named =
            IClassRewards::new(distributor, net.network.anvil.provider()).providerOf(exit).call().await;
        assert_eq!(named.unwrap(), U256::from(net.provider.id));

        net.exit.kill().await;
        assert_eq!(net.status(&abandoned).await.unwrap()["state"], "unknown");
        let waiting = net.vpn("close").await.unwrap();
        assert_eq!((dollars(&waiting, "/withdrawn"), dollars(&waiting, "/reserved")), (0.0, 4.0));
        net.network.anvil.advance(3 * DAY).await.unwrap();
        assert_eq!(dollars(&net.vpn("close").await.unwrap(), "/withdrawn"), 4.0);
        assert_eq!(net.vpn("status").await.unwrap(), serde_json::json!([]));
    }
}
