//! How a real node judges the rounds of providers with a speed.

use iono_bindings::IChallengeRules;
use iono_challenge::Outcome;
use iono_puzzle::resource;

use crate::support::Market;
use crate::support::provider::{Behaviour, ScriptedProver};
use crate::support::rounds::Conduct;
use crate::support::slot::Slot;

#[tokio::test(flavor = "multi_thread")]
async fn only_an_answer_that_shows_a_lack_is_reported_as_one() {
    let market = Market::new().await;
    let everything = resource::CPU | resource::MEMORY | resource::DISK;
    let table = [
        (Behaviour::InRounds(Conduct::Slow), resource::CPU),
        (Behaviour::InRounds(Conduct::MakesUp), everything),
        (Behaviour::InRounds(Conduct::HoldsLess), 0),
        (Behaviour::InRounds(Conduct::WalksLate), 0),
        (Behaviour::InRounds(Conduct::Withholds), 0),
        (Behaviour::Failing, 0),
    ];
    let mut providers = Vec::new();
    for (behaviour, _) in table {
        providers.push(ScriptedProver::register(&market, behaviour).await);
    }
    let (net, era) = (&market.net, market.deployment.slots.era(market.clock.slot().unwrap()));
    let call = IChallengeRules::scheduleCall { version: 3, fromEra: era + 1 };
    net.send(&net.admin(), net.book.challenge_rules.unwrap(), call).await.unwrap();
    let nodes = [market.node_with(1, "[eras]\nkeeper = false\n").await];
    let daemons = [nodes[0].start(None)];
    market.until_committed(&nodes[0], &daemons[0]).await;
    market.next_era().await;

    let slot = Slot::present(&market, &nodes).await;
    slot.pass_secrets(&daemons).await;
    slot.until_judged(&daemons).await;
    let report = market.until_reported(market.next_slot().await - 1, &daemons).await;
    let found: Vec<_> = report.results.iter().map(|result| (result.outcome, result.missing)).collect();
    assert_eq!(found, table.map(|(_, missing)| (Outcome::Failed, missing)), "{}", daemons[0].logs());
}
