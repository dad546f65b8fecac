//! `iono gov`: staked SPON governs a market whose administrator has left (SP-52).

use alloy::primitives::{Address, U256};
use alloy::sol_types::{SolCall as _, SolValue as _};
use iono_bindings::{IERC20, INetworkGovernor, IProviderRegistry, ProviderRecord};
use iono_testkit::{Devnet, ProviderSetup};
use iono_time::DAY;
use serde_json::json;

use crate::fake_provider::compile_and_deploy;
use crate::person::{Person, quick_market};
use crate::tokens::DAI;

/// Ann has 3% of all SPON in the pools of two providers; Bob owns the first, with 1%.
pub(crate) async fn voters(devnet: &Devnet) -> (Person, Person) {
    let key = |index| devnet.anvil.key(index);
    for owner in [1, 3] {
        let provider = devnet.provider(&ProviderSetup::new(key(owner), key(owner + 1))).await.unwrap();
        devnet.delegate(&key(7), devnet.book.staking_manager, provider.into(), 1_500_000).await.unwrap();
    }
    devnet.anvil.advance(DAY).await.unwrap();
    (Person::with_key(devnet, &key(7)), Person::with_key(devnet, &key(1)))
}

fn propose<'a>(title: &'a str, commands: &[&'a str]) -> Vec<&'a str> {
    [&["gov", "propose", "--title", title], commands].concat()
}

/// Proposes a call for which `iono` has no command.
async fn propose_a_transfer(devnet: &Devnet, description: &str) {
    let ann = devnet.anvil.key(7);
    let transfer = IERC20::transferCall { to: ann.address(), amount: U256::from(7) };
    let call = INetworkGovernor::proposeWithParamsCall {
        targets: vec![devnet.book.spon],
        values: vec![U256::ZERO],
        calldatas: vec![transfer.abi_encode().into()],
        description: description.to_owned(),
        params: vec![U256::ONE].abi_encode().into(),
    };
    devnet.send(&ann, devnet.book.network_governor.unwrap(), call).await.unwrap();
}

/// The first proposal has the suffix with which the governors of all releases refuse a copy, and voters do not see it.
async fn assert_reserved_for_its_proposer(devnet: &Devnet, voter: &Person, title: &str) {
    let chain = devnet.anvil.provider();
    let governor = devnet.book.network_governor.unwrap();
    let all = iono_testkit::events::all::<INetworkGovernor::ProposalCreated>(chain, governor).await.unwrap();
    let created = &all[0].event;
    assert_eq!(created.description, format!("{title}#proposer={:#x}", created.proposer));
    assert_eq!(voter.json(&["gov", "list"])[0]["title"], title);
}

pub(crate) async fn pass(devnet: &Devnet, voter: &Person, proposal: &str) {
    devnet.anvil.advance(DAY + 1).await.unwrap();
    assert_eq!(voter.json(&["gov", "vote", proposal, "yes"])["votes"], "3000000");
    devnet.anvil.advance(3 * DAY).await.unwrap();
    assert_eq!(voter.json(&["gov", "queue", proposal])["state"], "queued");
    assert!(voter.fails(5, &["gov", "execute", proposal]).contains("delay"));
    devnet.anvil.advance(DAY).await.unwrap();
    assert_eq!(voter.json(&["gov", "execute", proposal])["state"], "executed");
}

#[tokio::test(flavor = "multi_thread")]
async fn voters_read_what_would_be_executed() {
    let devnet = quick_market().await;
    let (ann, _) = voters(&devnet).await;
    Person::admin(&devnet).json(&["admin", "hand-over"]);
    let table = [
        ("admin rules set bonus-bp=2000 compute=1,2,3", "compute 20,40,60 → 1,2,3"),
        ("admin emission set STASpace --from-era 9000", "46080 SPON an era from era 9000"),
        ("admin provider attest 1 --storage NVMe --compliance soc2", "storage nvme, compliance soc2"),
        ("admin mint 2.5 --to 0x0707070707070707070707070707070707070707", "mint 2.5 SPON for 0x0707"),
        ("admin provider punish 2 12.5% --evidence 'read the logs'", "slash 12.5% of provider 2"),
        ("admin provider tier 1 2", "provider 1 into trust tier 2"),
        ("admin tier-stake 1 900", "900 SPON of stake in trust tier 1"),
        ("admin token price SPON 1.5", "token 0 (SPON) as $1.5"),
        ("admin slark sale 2 --count 6 --price 25", "6 licenses of tier 2 at 25 DUSD"),
        ("admin judge appoint 0x1111111111111111111111111111111111111111", "can slash any provider"),
        ("admin guardian pause", "pause deposits"),
        ("admin judge limit 15", "slash limit of judges to 15% of a stake"),
        ("admin judge freeze 0x1111111111111111111111111111111111111111", "freeze the judge"),
        ("admin mint-limit 900000", "limit minting to 900000 SPON"),
        ("admin min-version 3", "older than version 3"),
        ("admin challenge-rules schedule 4 --from-era 9000", "version 4 of the rules from era 9000"),
        ("admin challenge-rules require-speed --from-era 9001", "without a speed from era 9001"),
    ];
    let proposal = ann.json(&propose("All at once", &table.map(|row| row.0)));
    let mut changes = proposal["changes"].as_array().unwrap().iter();
    for (_, words) in table {
        assert!(changes.any(|change| change.as_str().unwrap().contains(words)), "{words}: {proposal}");
    }
    assert!(
        proposal["changes"][2].as_str().unwrap().contains("[5418, 1805, 902, 1875] bp from era 9000"),
        "{proposal}"
    );
    pass(&devnet, &ann, "1").await;
    assert_eq!(
        ann.json(&["admin", "challenge-rules", "show"]),
        json!({ "present": 3, "next": 4, "from_era": 9_000, "speed_required_from_era": 9_001 })
    );
    assert_eq!(ann.json(&["admin", "rules", "show"])["compute"], json!([1, 2, 3]));
    assert_eq!(
        ann.json(&["admin", "emission", "show"])["steps"][1],
        json!({ "from_era": 9_000, "per_era": "46080" })
    );

    for (code, commands, cause) in [
        (2, &["admin terms show"][..], "changes nothing"),
        (2, &["withdraw all"], "a vote cannot"),
        (2, &["admin trems"], "trems"),
        (2, &["admin terms set commission=1", "admin terms set match-fee=1"], "undo"),
        (5, &["admin rules set bonus-bp=9999"], "out of bounds"),
    ] {
        let message = ann.fails(code, &propose("Wrong", commands));
        assert!(message.contains(cause), "{message}");
    }
    ann.fails(7, &["gov", "vote", "0", "yes"]);

    propose_a_transfer(&devnet, "Ann's fees\nchange  lower fees\x1b[8m").await;
    let text = ann.run(&["gov", "list"]).stdout;
    assert!(
        text.contains(r"Ann's fees\nchange  lower fees\u{1b}[8m") && text.contains("UNKNOWN call"),
        "{text}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn proposals_from_before_the_hand_over_do_not_take_over() {
    let devnet = quick_market().await;
    let (admin, (ann, bob)) = (Person::admin(&devnet), voters(&devnet).await);
    for title in ["First", "Second"] {
        propose_a_transfer(&devnet, title).await;
    }
    // An hour before the end of the vote.
    devnet.anvil.advance(4 * DAY - 3_600).await.unwrap();
    ann.json(&["gov", "vote", "1", "yes"]);
    devnet.anvil.advance(7_200).await.unwrap();
    let list = ann.json(&["gov", "list"]);
    assert_eq!((&list[0]["state"], &list[1]["state"]), (&json!("defeated"), &json!("open")));
    assert!(list[1]["status"].as_str().unwrap().ends_with("only for votes against"), "{list}");
    assert!(bob.fails(5, &["gov", "vote", "1", "yes"]).contains("only votes against"));
    assert!(admin.fails(5, &["admin", "hand-over"]).contains("proposal 1 has not ended"));
    devnet.anvil.advance(16 * DAY).await.unwrap();
    assert_eq!(ann.json(&["gov", "list"])[1]["state"], "expired");

    propose_a_transfer(&devnet, "Third").await;
    assert!(bob.fails(5, &["gov", "cancel", "3"]).contains("cannot cancel"));
    assert_eq!(admin.json(&["gov", "cancel", "3"])["state"], "cancelled");
    admin.json(&["admin", "hand-over"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn votes_approve_a_provider_enable_a_token_and_change_the_commission() {
    let devnet = quick_market().await;
    let (admin, (ann, bob)) = (Person::admin(&devnet), voters(&devnet).await);
    let first = propose("Look at newcomers", &["iono admin auto-approval off"]);
    assert!(ann.fails(5, &first).contains("hand-over"));
    admin.json(&["admin", "hand-over", "--renounce"]);
    admin.fails(5, &["admin", "auto-approval", "off"]);
    assert!(admin.fails(5, &first).contains("needs the votes of 10000 SPON"));
    assert_eq!(ann.json(&first)["changes"], json!(["let new providers wait for approval"]));
    assert_reserved_for_its_proposer(&devnet, &ann, "Look at newcomers").await;
    pass(&devnet, &ann, "1").await;

    let registry = IProviderRegistry::new(devnet.book.provider_registry, devnet.anvil.provider());
    let record = ProviderRecord {
        hotKey: Address::repeat_byte(5),
        ..registry.record(U256::ONE).call().await.unwrap()
    };
    let newcomer = devnet.anvil.key(5);
    devnet.send(&newcomer, *registry.address(), IProviderRegistry::proposeCall { record }).await.unwrap();
    assert_eq!(registry.providerCount().call().await.unwrap(), U256::from(2));
    let dai = compile_and_deploy(&devnet.anvil, DAI, "Dai").await;
    let enable = format!("admin token enable {dai} --price 1");
    bob.json(&propose("Grow", &["provider approve 3", &enable, "admin terms set commission=1500"]));
    bob.json(&propose("Earn", &["admin terms set commission=0"]));
    devnet.anvil.advance(DAY + 1).await.unwrap();
    bob.json(&["gov", "vote", "3", "yes"]);
    let voted = bob.run(&["gov", "vote", "2", "no"]);
    assert!(voted.stderr.contains("commission 2000 → 1500 bp"), "{}", voted.stderr);
    pass(&devnet, &ann, "2").await;

    assert_eq!(registry.ownerOf(U256::from(3)).call().await.unwrap(), newcomer.address());
    let token = &ann.json(&["admin", "token", "list"])[2];
    assert_eq!((&token["symbol"], &token["enabled"]), (&json!("DAI"), &json!(true)));
    assert_eq!(ann.json(&["admin", "terms", "show"])["commission"], 1_500);
    let list = ann.json(&["gov", "list"]);
    assert_eq!((&list[0]["state"], &list[1]["no"]), (&json!("defeated"), &json!("999999.999")));
    let changes = [
        format!("approve provider proposal 3 of {} at 127.0.0.1:8443", newcomer.address()),
        format!("enable {dai} as a payment token at $1"),
        "change the terms of new orders: commission 2000 → 1500 bp".to_owned(),
    ];
    assert_eq!(list[1]["changes"], json!(changes));

    // The guardian needs no vote.
    admin.json(&["admin", "guardian", "pause"]);
    assert_eq!(ann.json(&["admin", "token", "list"])[2]["enabled"], false);
    admin.json(&["admin", "guardian", "resume"]);
    assert_eq!(ann.json(&["admin", "guardian", "show"])["paused"], false);
}
