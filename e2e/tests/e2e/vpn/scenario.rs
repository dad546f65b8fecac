//! The VPN as the demo, the manual and the portal show it (ST-5, SB-9).

use std::path::Path;

use iono_e2e::portal::browse_from;
use iono_e2e::storage::files_in;
use iono_e2e::vpn::{EXIT, SITE, SITE_NAME, VpnNetwork, scenario};
use iono_e2e::{Network, cli};
use iono_testkit::binary;
use iono_testkit::guide::{Guide, StandIn};
use serde_json::{Value, json};

use crate::vpn::start;

#[tokio::test(flavor = "multi_thread")]
async fn a_reader_of_the_guide_leaves_through_the_exit() {
    let net = VpnNetwork::start(Network::start().await.unwrap(), "0.02").await.unwrap();
    let mut guide = Guide::open("docs/guides/vpn.md").unwrap();
    guide.use_home(net.user.home());
    guide.value("YOUR_EXIT", &net.provider.id.to_string()).unwrap();
    guide.value("YOUR_SITE", SITE_NAME).unwrap();
    // The reader's computer is a host of the test's internet, where the test is root already.
    let programs = [
        ("iono", binary("iono").unwrap()),
        ("curl", "/usr/bin/curl".into()),
        ("wg-quick", "/usr/bin/wg-quick".into()),
    ];
    for (name, path) in programs {
        guide.program(name, &net.user_host.launcher(&path).unwrap()).unwrap();
    }
    guide.stand_in(StandIn::Sudo, "exec \"$@\"").unwrap();
    let printed = guide.run_all().await;
    // `wg-quick` has left its daemon if a later command failed.
    let _ = net.user_host.sh("ip link delete laptop").await;
    let printed = printed.unwrap_or_else(|error| panic!("{}\n{error:#}", net.exit_log()));
    let seen = EXIT.iter().map(|address| printed.matches(address).count()).sum::<usize>();
    assert_eq!((seen, printed.matches("the pass has cost").count()), (2, 2), "{printed}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_browser_wallet_buys_a_pass_and_its_qr_code_is_its_profile() {
    let mut net = start().await;
    let folder = net.network.dir().display().to_string();
    let wallet = net.network.fresh_key().address();
    let node = net.user_host.launcher(Path::new("node")).unwrap();
    let seen: Value = browse_from(
        &node,
        &net.user,
        "vpn.mjs",
        &[net.network.anvil.url(), wallet.to_string(), folder.clone()],
    )
    .await
    .unwrap();
    assert_eq!(seen["problems"], json!([]));
    let scanned =
        net.user_host.sh(&format!("zbarimg --quiet --raw --nodbus {folder}/code.png")).await.unwrap();
    let saved = std::fs::read_to_string(format!("{folder}/saved.conf")).unwrap();
    assert!(scanned.trim() == saved.trim() && saved.contains("AllowedIPs = 0.0.0.0/0, ::/0"));
}

mod smoke {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn four_clients_download_and_pay_what_they_count_and_leave_no_trace() {
        let net = start().await;
        let figures = scenario::run(&net, &mut |_, _, _| {}).await.unwrap();
        assert_eq!((figures.vpn_protocols, figures.vpn_wei_unaccounted), (4, 0));
        assert!(
            figures.vpn_bill_lowest_percent >= 98.0 && figures.vpn_bill_highest_percent <= 100.0,
            "{figures:?}"
        );

        let earnings = net.exit.json("earnings").await.unwrap();
        let amount = |name| cli::text(&earnings["tokens"][0], name).unwrap().parse::<f64>().unwrap();
        let parts: f64 =
            ["/unredeemed", "/fee", "/in_escrow", "/on_key", "/paid_out"].map(amount).iter().sum();
        assert!((amount("/billed") - parts).abs() < 1e-9 && amount("/fee") > 0.0, "{earnings}");
        assert_eq!(earnings["transactions"], 4, "{earnings}");
        net.exit.json("check").await.unwrap();

        let mut written = net.exit_log().into_bytes();
        files_in(&net.exit.data())
            .unwrap()
            .iter()
            .for_each(|file| written.extend(std::fs::read(file).unwrap_or_default()));
        let packed = SITE[1].parse::<std::net::Ipv6Addr>().unwrap().octets();
        // The hosts of devices have addresses from 45.1.2.2 on.
        for trace in
            [SITE_NAME.as_bytes(), SITE[0].as_bytes(), SITE[1].as_bytes(), &packed, b"45.1.2.2", b"45.1.3.2"]
        {
            assert!(
                !written.windows(trace.len()).any(|bytes| bytes == trace),
                "{}",
                String::from_utf8_lossy(trace)
            );
        }
    }
}
