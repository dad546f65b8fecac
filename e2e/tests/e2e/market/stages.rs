//! The tutorials on a market that is launched with leases alone, and after governance has added their stages while it ran.
//! Each has a market of its own, since the pages count on being its first user. `tools/soak stages` runs them.

mod light_nodes;
mod operators;

use iono_testkit::guide::Guide;

use crate::market::{tutorial_operators, tutorials};
use crate::storage;

/// Anvil's first key, which governs a devnet.
const ADMIN_KEY: &str = "0xac0974bec39a17e36ba4a6b4d238ff944bacb478cbed5efcae784d7bf4f2ff80";

fn on_first_stage(mut guide: Guide) -> Guide {
    guide.env("IONO_DEVNET_STAGES", "leases");
    guide
}

/// Opens a page whose devnet runs already, and has got these groups of stages one notice after the other.
async fn after_adding(page: &str, groups: &[&str]) -> Guide {
    let mut guide = on_first_stage(Guide::open(page).unwrap());
    let set_up = format!(
        "iono devnet
         admin() {{ iono --home \"$IONO_HOME/admin\" \"$@\"; }}
         admin init --rpc http://127.0.0.1:8545 --address-book \"$IONO_HOME/devnet/addresses.json\"
         (umask 077 && echo {ADMIN_KEY} > \"$IONO_HOME/admin/key\")
         admin wallet import --private-key-file \"$IONO_HOME/admin/key\""
    );
    guide.check(&set_up).await.unwrap();
    for stages in groups {
        let add = format!(
            "for stage in {stages}; do admin admin stage announce $stage; done
             iono devnet advance 10d
             for stage in {stages}; do admin admin stage install $stage; done"
        );
        guide.check(&add).await.unwrap();
    }
    guide
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "a further devnet; tools/soak stages"]
async fn leases_alone_serve_a_web_service() {
    let mut guide = on_first_stage(Guide::open("docs/start/web-service.md").unwrap());
    tutorials::follow_web_service(&mut guide).await;
    let stages = guide.check("iono devnet && iono admin stage list").await.unwrap();
    assert!(!stages.contains("present"), "{stages}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "a further devnet; tools/soak stages"]
async fn leases_alone_run_a_training_job() {
    tutorials::follow_training_job(&mut on_first_stage(Guide::open("docs/start/training-job.md").unwrap()))
        .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "a further devnet; tools/soak stages"]
async fn leases_alone_pay_a_new_provider() {
    let guide = on_first_stage(tutorial_operators::open("docs/start/provider.md", None));
    tutorial_operators::follow_provider(guide).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "a further devnet; tools/soak stages"]
async fn added_keys_keep_a_service_running() {
    tutorials::follow_service(&mut after_adding("docs/start/service.md", &["keys"]).await).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "a further devnet; tools/soak stages"]
async fn added_usage_stores_a_backup() {
    let mut guide = after_adding("docs/start/vault.md", &["usage"]).await;
    storage::tutorials::follow_vault(&mut guide).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "a further devnet; tools/soak stages"]
async fn added_functions_answer_a_call() {
    let guide = after_adding("docs/start/function.md", &["slark keys usage", "functions"]).await;
    storage::tutorials::follow_function(guide).await;
}
