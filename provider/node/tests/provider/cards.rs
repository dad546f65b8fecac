//! What a provider offers of the cards that a mock of NVIDIA's library reports.

use iono_primitives::Resources;
use iono_primitives::platform::Platform;
use iono_provider_testkit::{TEST_TIMEOUT, hello};
use iono_testkit::nvml::{MockCard, MockNvml};
use iono_testkit::{Devnet, DockerProxy, docker, eventually};

use crate::common::Market;

fn card(name: &'static str, pci_device: u16, memory_mib: u64) -> MockCard {
    MockCard { name, pci_device, memory_mib, is_partitioned: false }
}

#[tokio::test(flavor = "multi_thread")]
async fn cards_are_offered_under_the_names_that_tenants_order() {
    let nvml = MockNvml::build(&[
        card("NVIDIA B300 SXM6 AC", 0, 275_040),
        card("NVIDIA GB10", 0x2e12, 0),
        card("NVIDIA Graphics Device", 0x2330, 81_559),
        card("NVIDIA L40S", 0x26b9, 46_068),
        card("NVIDIA GeForce RTX 4090 Laptop GPU", 0x2717, 16_376),
        MockCard { is_partitioned: true, ..card("NVIDIA A30", 0x20b7, 24_576) },
    ])
    .unwrap();
    let engine = DockerProxy::start().unwrap();
    engine.add_nvidia_runtime();
    let capacity =
        Resources { cpu: 16_000, memory: 65_536, storage: 1 << 20, gpus: 5, ..Resources::default() };
    let mut market = Market::with_capacity(Devnet::mining().await.unwrap(), None, Some(capacity)).await;
    market.wrapper = Some(format!("LD_LIBRARY_PATH={} exec \"$@\"", nvml.folder().display()));
    // The price lines are those of a configuration from release 0.3.0.
    market.set = ["b300ac", "l40s-45gi", "rtx4090"].map(|line| format!("prices.gpu.{line}=0.1")).into();
    market.set.push(format!("runtime.docker={}", engine.socket().display()));
    let _daemon = market.start().await;

    let client = market.client().await;
    let with_cards = || async { client.provider().await.ok().filter(|info| info.capacity.gpus.len() >= 5) };
    let info = eventually("an offer with the cards", TEST_TIMEOUT, with_cards).await.unwrap();
    let models: Vec<&str> = info.capacity.gpus.iter().map(|gpus| gpus.model.as_str()).collect();
    assert_eq!(models, ["b300-sxm-288gi", "gb10", "h100-sxm-80gi", "l40s-48gi", "rtx4090m-16gi"]);
    let stated = Platform::stated_in(&info.hosting.features)[1].to_feature();
    assert!(stated.ends_with("64,gpu=gb10,driver=550.54.15,cuda=12.4,compute=8.9,brand=tesla"), "{stated}");

    let order = async |model: &str| {
        let mut manifest = hello("cards", 1, docker::HELLO);
        let gpu =
            iono_manifest::ServiceGpu { count: 1, vendor: "nvidia".to_owned(), model: model.to_owned() };
        manifest.services[0].resources.gpu = Some(gpu);
        market.order_manifest("cards", manifest).await
    };
    let desktop = order("rtx4090").await.lease;
    let decision = async || format!("{:?}", client.why_no_bid(desktop.into()).await);
    market.until_says("dimension: \"gpu\"", decision).await;
    for model in ["b300", "l40s-48gi", "rtx4090m"] {
        market.until_bid(&order(model).await).await;
    }
}
