//! Orders go only to providers whose processors and drivers fit the image, and rather to one that has it ready.

use axum::extract::Path;
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse as _, Redirect, Response};
use axum::routing::get;
use iono_bindings::IOrderBook;
use iono_testkit::Devnet;
use serde_json::json;

use crate::fake_provider::{Behaviour, FakeProvider};
use crate::person::{Person, quick_market};

const ARM: &[&str] = &["platform:arch=arm64,gpu=l40s-48gi,driver=570.1,cuda=12.8"];
const OLD_DRIVER: &[&str] = &["platform:arch=amd64,gpu=l40s-48gi,driver=525.1,cuda=12.0"];
const NEW_DRIVER: &[&str] = &["platform:arch=amd64,gpu=l40s-48gi,driver=570.1,cuda=12.8"];
const NO_GPU: &str = "cpu: {units: 1}";

/// Starts a registry that wants a token and redirects to its blobs, as Docker Hub does. Returns its image's name.
pub(crate) async fn start_registry() -> String {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let image = format!("{}/app", listener.local_addr().unwrap());
    let routes = axum::Router::new()
        .route("/token", get(async || r#"{"token": "t"}"#))
        .route("/v2/app/{*resource}", get(answer));
    tokio::spawn(async move { axum::serve(listener, routes).await });
    image
}

async fn answer(Path(resource): Path<String>, headers: HeaderMap) -> Response {
    if !headers.contains_key("authorization") {
        let challenge = format!("Bearer realm=\"http://{}/token\"", headers["host"].to_str().unwrap());
        return (StatusCode::UNAUTHORIZED, [("www-authenticate", challenge)]).into_response();
    }
    let document = match resource.as_str() {
        "manifests/index" => json!({ "manifests": [
            { "digest": "sha256:aa", "platform": { "os": "linux", "architecture": "amd64" } },
            { "digest": "sha256:bb", "platform": { "os": "windows", "architecture": "arm64" } },
            { "digest": "sha256:cc", "platform": { "os": "unknown", "architecture": "unknown" } },
        ] }),
        "manifests/single" | "manifests/sha256:aa" => json!({ "config": { "digest": "sha256:dd" } }),
        "manifests/large" => {
            json!({ "config": { "digest": "sha256:dd" }, "layers": [{ "size": 12_000_000_000_u64 }] })
        }
        "blobs/sha256:dd" => return Redirect::temporary("/v2/app/stored").into_response(),
        "stored" => json!({
            "os": "linux",
            "architecture": "amd64",
            "config": { "Env": ["NVIDIA_REQUIRE_CUDA=cuda>=12.4 brand=tesla,driver>=470,driver<471"] },
        }),
        "manifests/hangs" => std::future::pending().await,
        "manifests/limited" => return StatusCode::TOO_MANY_REQUESTS.into_response(),
        _ => return StatusCode::NOT_FOUND.into_response(),
    };
    document.to_string().into_response()
}

fn with_gpu(model: &str) -> String {
    format!("{NO_GPU}, gpu: {{units: 1, attributes: {{vendor: {{nvidia: [{{model: {model}}}]}}}}}}")
}

/// Writes a manifest with these keys of its service and of its resources, and returns its path.
fn write_manifest(person: &Person, service: &str, resources: &str) -> String {
    let text = format!(
        r#"version: "1.0"
services:
  web: {{{service}, expose: [{{port: 80, as: 80, to: [{{global: true}}]}}]}}
profiles:
  duration: 2h
  compute:
    web: {{resources: {{{resources}, memory: {{size: 64Mi}}, storage: {{size: 64Mi}}}}}}
  placement:
    here: {{pricing: {{web: {{amount: 2}}}}}}
deployment:
  web: {{here: {{profile: web, count: 1}}}}
"#
    );
    person.write("app.yaml", &text).to_str().unwrap().to_owned()
}

fn bidding(features: &'static [&'static str]) -> Behaviour {
    Behaviour { features, gpus: &[("l40s-48gi", 2)], gpu_prices: &[("l40s", "1")], ..Behaviour::default() }
}

fn idle(features: &'static [&'static str]) -> Behaviour {
    Behaviour { bid: None, matchmaker: false, ..bidding(features) }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lease_whose_winner_does_not_fit_is_closed() {
    let devnet = quick_market().await;
    let image = start_registry().await;
    let behaviour = Behaviour { later_features: Some(ARM), ..bidding(&[]) };
    let winner = FakeProvider::start(&devnet, 1, behaviour).await;
    let ann = Person::funded(&devnet);
    let file = write_manifest(&ann, &format!("image: '{image}:index'"), NO_GPU);
    let refusal = ann.fails(11, &["deploy", &file]);
    assert!(refusal.contains("it has arm64 processors") && refusal.contains("is closed"), "{refusal}");
    assert_eq!(ann.json(&["status", "1"])["state"], "closed");
    assert!(!winner.has_manifest(1));
}

/// The providers that the first order allows or denies.
async fn listed_providers(devnet: &Devnet) -> Vec<u32> {
    let book = IOrderBook::new(devnet.book.order_book, devnet.anvil.provider());
    let (created, _) = book.OrderCreated_filter().from_block(0).query().await.unwrap().remove(0);
    let bytes = created.spec.providers.to_le_bytes::<32>();
    let ids = bytes.chunks(4).map(|id| u32::from_le_bytes(id.try_into().unwrap()));
    let mut listed: Vec<u32> = ids.filter(|id| *id != 0).collect();
    listed.sort_unstable();
    listed
}

/// The features of a provider that has this image ready.
fn having_ready(image: &str) -> &'static [&'static str] {
    let feature: &str = format!("ready={image}@sha256:{}", "a".repeat(64)).leak();
    vec![feature].leak()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_ready_image_outweighs_a_slightly_higher_price() {
    let devnet = quick_market().await;
    let image = format!("{}:large", start_registry().await);
    let priced = |gpu_prices, features| Behaviour { gpu_prices, ..bidding(features) };
    // The pull takes five minutes, which is 4% of the two hours. Only the bidder ends the bidding, so it is never late.
    let _pulls =
        FakeProvider::start(&devnet, 1, Behaviour { gpu_prices: &[("l40s", "1")], ..idle(&[]) }).await;
    let _ready = FakeProvider::start(&devnet, 3, priced(&[("l40s", "1.02")], having_ready(&image))).await;
    let too_dear = Behaviour { gpu_prices: &[("l40s", "1.06")], ..idle(having_ready(&image)) };
    let _too_dear = FakeProvider::start(&devnet, 5, too_dear).await;
    let ann = Person::funded(&devnet);
    assert!(ann.run(&["provider", "show", "2"]).stdout.contains(&image));

    let file = write_manifest(&ann, &format!("image: '{image}'"), &with_gpu("l40s"));
    let deployed = ann.run(&["deploy", &file]);
    assert_eq!(deployed.code, 0, "{}", deployed.stderr);
    assert!(
        deployed.stderr.contains("provider 2 has the image ready, which saves about 5"),
        "{}",
        deployed.stderr
    );
    assert_eq!(listed_providers(&devnet).await, [2]);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_auction_follows_if_the_provider_with_the_image_does_not_bid() {
    let devnet = quick_market().await;
    let image = format!("{}:large", start_registry().await);
    let _pulls = FakeProvider::start(&devnet, 1, Behaviour { declined_orders: 1, ..bidding(&[]) }).await;
    let _ready = FakeProvider::start(&devnet, 3, idle(having_ready(&image))).await;
    let ann = Person::funded(&devnet);
    let file = write_manifest(&ann, &format!("image: '{image}'"), &with_gpu("l40s"));
    let deployed = ann.json(&["deploy", &file]);
    assert_eq!(listed_providers(&devnet).await, [2]);
    assert_eq!((&deployed["lease"], &deployed["provider"]), (&json!(2), &json!(1)));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_price_is_advised_only_for_a_gpu_that_somebody_has() {
    let devnet = quick_market().await;
    let image = format!("{}:index", start_registry().await);
    let _provider = FakeProvider::start(&devnet, 1, Behaviour { gpu_prices: &[], ..idle(&[]) }).await;
    let ann = Person::funded(&devnet);
    let said = ann.fails(125, &["run", &image, "--gpu", "h100", "--", "true"]);
    assert!(said.contains("no provider has the GPU h100") && !said.contains("--max-rate"), "{said}");
    let said = ann.fails(125, &["run", &image, "--gpu", "l40s", "--", "true"]);
    assert!(said.contains("--max-rate"), "{said}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_misspelt_gpu_model_gets_a_suggestion() {
    let devnet = quick_market().await;
    let _provider = FakeProvider::start(&devnet, 1, idle(&[])).await;
    let ann = Person::funded(&devnet);
    let file = write_manifest(&ann, "image: app", &with_gpu("i40s"));
    for command in [
        &["manifest", "check", &file][..],
        &["deploy", &file],
        &["market", "--gpu", "i40s"],
        &["run", "app", "--gpu", "i40s", "--", "true"],
    ] {
        let run = ann.run(command);
        let said = run.stdout + &run.stderr;
        assert!(said.contains("`i40s` is no known GPU model; did you mean `l40s`?"), "{command:?}: {said}");
    }
}

mod smoke {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn only_providers_that_fit_the_image_may_bid() {
        let devnet = quick_market().await;
        let image = start_registry().await;
        let _arm = FakeProvider::start(&devnet, 1, idle(ARM)).await;
        let _old = FakeProvider::start(&devnet, 3, idle(OLD_DRIVER)).await;
        let ann = Person::funded(&devnet);
        let gpu = with_gpu("l40s");
        let reasons = [
            format!(
                "provider 1 is left out: it has arm64 processors, and {image}:index is built for amd64\n"
            ),
            format!("driver 525.1, CUDA 12.0, and {image}:index requires cuda>=12.4\n"),
        ];
        let assert_explains =
            |said: &str| assert!(reasons.iter().all(|reason| said.contains(reason)), "{said}");

        let index = format!("{image}:index");
        let file = write_manifest(&ann, &format!("image: '{index}'"), &gpu);
        for command in [&["deploy", &file][..], &["run", &index, "--gpu", "l40s", "--", "true"]] {
            let refused = ann.run(command);
            assert!(refused.code != 0 && refused.stderr.contains("nothing was sent"), "{}", refused.stderr);
            assert_explains(&refused.stderr);
        }

        let _new = FakeProvider::start(&devnet, 5, bidding(NEW_DRIVER)).await;
        let _states_nothing = FakeProvider::start(&devnet, 7, idle(&[])).await;
        let deployed = ann.run(&["deploy", &file]);
        assert_eq!(deployed.code, 0, "{}", deployed.stderr);
        assert_explains(&deployed.stderr);
        assert_eq!(listed_providers(&devnet).await, [1, 2]);
        let newer =
            write_manifest(&ann, &format!("image: '{index}', env: [NVIDIA_REQUIRE_CUDA=cuda>=13]"), &gpu);
        let refused = ann.run(&["update", "1", &newer]);
        assert!(refused.code != 0 && refused.stderr.contains("requires cuda>=13"), "{}", refused.stderr);
        let shown = ann.run(&["provider", "show", "3"]).stdout;
        assert!(shown.contains("amd64 with l40s-48gi, driver 570.1, CUDA 12.8"), "{shown}");

        for (tag, more_keys, resources, lacking) in [
            ("single", "", gpu.as_str(), json!({ "architecture": 1, "cuda": 1 })),
            ("index", "", NO_GPU, json!({ "architecture": 1 })),
            ("index", ", env: [NVIDIA_DISABLE_REQUIRE=1]", &gpu, json!({ "architecture": 1 })),
            ("index", ", pull_policy: Never", &gpu, json!({})),
            ("missing", "", "cpu: {units: 1, attributes: {arch: amd64}}", json!({ "architecture": 1 })),
            ("limited", "", &gpu, json!({})),
            ("hangs", "", &gpu, json!({})),
        ] {
            let file = write_manifest(&ann, &format!("image: '{image}:{tag}'{more_keys}"), resources);
            let providers = &ann.json(&["quote", &file])["providers"];
            assert_eq!(providers["lacking"], lacking, "{tag}{more_keys}");
            assert_eq!(providers["eligible"], 4 - lacking.as_object().unwrap().len(), "{tag}{more_keys}");
        }
    }
}
