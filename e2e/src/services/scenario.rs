//! Three replicas on four providers answer steady requests. A provider is killed, a container hangs, the controller is
//! restarted and the image is updated. All times of the service are the shipped ones.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Instant;

use alloy::primitives::U256;
use anyhow::{Context as _, Result, ensure};
use iono_testkit::docker;
use serde::Serialize;

use super::{Replica, ServiceNetwork, TestService, accounts};
use crate::examples::HELLO_IMAGE;
use crate::http;
use crate::load_generator::LoadGenerator;

/// Number of providers that the scenario is made for. After the kill, none is left without a replica.
pub const PROVIDERS: usize = 4;
const REPLICAS: usize = 3;
const SECOND_IMAGE: &str = "ionosphere/hello:second";
/// A word that only the second image has in its answers.
const SECOND_NONCE: &str = "second-image";
/// The service gets a larger deposit, so an empty wallet is not what keeps it within this limit.
const DAILY_LIMIT_DOLLARS: u32 = 10;
/// The test dollar has six decimals.
const UNITS_PER_DOLLAR: u32 = 1_000_000;
/// Answers that all have to come from the new image after the update. The gateway spreads them over the replicas.
const ANSWERS_AFTER_UPDATE: usize = 30;

/// What the visitors and the chain have seen.
#[derive(Debug, Clone, Default, Serialize)]
pub struct ServiceFigures {
    /// GET requests, sent at all times except while the gateway's port was closed.
    pub service_requests: u64,
    /// Those that did not get a whole answer with status 200.
    pub service_failed_requests: u64,
    /// From the kill of the controller until the gateway's port was open again.
    pub service_gateway_restart_seconds: f64,
    /// All orders that the service has placed.
    pub service_orders: u64,
    /// Open orders and leases after `iono service down`.
    pub service_leases_left: u64,
    /// The most dollars that the wallet had spent, locked and reserved together.
    pub service_most_committed: f64,
    /// The part of them that was above the daily limit.
    pub service_over_limit: f64,
}

/// Gets who did what, and a note.
type Report<'a> = &'a mut dyn FnMut(&str, &str, &str);

/// Runs on a network with [`PROVIDERS`] providers and no order.
///
/// # Errors
/// When a step fails, or the service does not recover.
pub async fn run(net: &mut ServiceNetwork, report: Report<'_>) -> Result<ServiceFigures> {
    build_second_image().await?;
    let mut scenario = Scenario::start(net, report).await?;

    let load = LoadGenerator::start(&scenario.service.url)?;
    scenario.kill_a_provider().await?;
    scenario.freeze_a_container().await?;
    scenario.stop_load(load).await;

    let load = scenario.restart_the_controller().await?;
    scenario.update_the_image().await?;
    scenario.stop_load(load).await;

    scenario.end().await
}

struct Scenario<'a, 'r> {
    net: &'a mut ServiceNetwork,
    report: Report<'r>,
    service: TestService,
    /// Those that served after the latest step.
    replicas: Vec<Replica>,
    figures: ServiceFigures,
}

impl<'a, 'r> Scenario<'a, 'r> {
    async fn start(net: &'a mut ServiceNetwork, report: Report<'r>) -> Result<Self> {
        let terms = format!("--replicas {REPLICAS} --daily-limit {DAILY_LIMIT_DOLLARS}");
        let mut options = workload_options(HELLO_IMAGE);
        options.extend(terms.split(' '));
        let service = TestService::up(&net.tenant, "hello", &options).await?;
        let mut scenario =
            Self { net, report, service, replicas: Vec::new(), figures: ServiceFigures::default() };
        scenario.until_settled(|_| true).await?;
        scenario.require_own_providers()?;
        scenario.report_replicas("tenant", &format!("iono service up hello {terms}"));
        Ok(scenario)
    }

    async fn kill_a_provider(&mut self) -> Result<()> {
        let dead = self.replicas[0].provider;
        self.net.kill_provider(dead).await?;
        (self.report)(&format!("provider {dead}"), "is killed, and stays away", "");
        self.until_settled(|replica| replica.provider != dead).await?;
        self.require_own_providers()?;
        self.report_replicas("controller", "replace its replica, close the lease");
        Ok(())
    }

    async fn freeze_a_container(&mut self) -> Result<()> {
        let frozen = self.replicas[0].clone();
        self.net.freeze(&frozen).await?;
        (self.report)(&format!("lease {}", frozen.lease), "hangs: it accepts requests, and answers none", "");
        self.until_settled(|replica| replica.lease != frozen.lease).await?;
        self.report_replicas("controller", "replace it, close the lease");
        Ok(())
    }

    /// Gives new load that began as soon as the gateway's port was open, before the controller knew its replicas.
    async fn restart_the_controller(&mut self) -> Result<LoadGenerator> {
        let orders_before = accounts::order_count(&self.net.network).await?;
        let killed_at = Instant::now();
        self.service.kill_controller().await?;
        (self.report)("controller", "is killed, and the gateway with it", "");

        let resume_load = async {
            self.service.until_listening().await?;
            self.figures.service_gateway_restart_seconds = killed_at.elapsed().as_secs_f64();
            LoadGenerator::start(&self.service.url)
        };
        let (_, load) = tokio::try_join!(self.service.up_again(&[]), resume_load)?;

        let former = self.replicas.clone();
        self.until_settled(|replica| former.contains(replica)).await?;
        let orders = accounts::order_count(&self.net.network).await?;
        ensure!(orders == orders_before, "the restarted controller has placed an order");
        self.report_replicas("tenant", "iono service up hello, which finds the same replicas");
        Ok(load)
    }

    async fn update_the_image(&mut self) -> Result<()> {
        self.service.up_again(&workload_options(SECOND_IMAGE)).await?;
        let former = self.replicas.clone();
        self.until_settled(|replica| !former.contains(replica)).await?;
        for _ in 0..ANSWERS_AFTER_UPDATE {
            let (status, body) = http::get(&self.service.url).await?;
            ensure!(body.contains(SECOND_NONCE), "an answer after the update was {status}: {body}");
        }
        self.report_replicas("tenant", &format!("iono service up hello --image {SECOND_IMAGE}"));
        Ok(())
    }

    async fn stop_load(&mut self, load: LoadGenerator) {
        let (requests, failures) = load.stop().await;
        self.figures.service_requests += requests;
        self.figures.service_failed_requests += failures.len() as u64;
        let first = failures.first().map(|first| format!(", the first: {first}")).unwrap_or_default();
        let note = format!("{requests}, of which {} failed{first}", failures.len());
        (self.report)("visitors", "requests meanwhile", &note);
    }

    async fn end(self) -> Result<ServiceFigures> {
        self.service.down().await?;
        let network = &self.net.network;
        let max_committed = accounts::max_committed(network, self.service.wallet).await?;
        let limit = U256::from(DAILY_LIMIT_DOLLARS) * U256::from(UNITS_PER_DOLLAR);
        let figures = ServiceFigures {
            service_orders: accounts::order_count(network).await?,
            service_leases_left: self.net.leases_left().await?,
            service_most_committed: dollars(max_committed),
            service_over_limit: dollars(max_committed.saturating_sub(limit)),
            ..self.figures
        };
        let note = format!(
            "{} orders in all; at most ${:.2} were spent or locked",
            figures.service_orders, figures.service_most_committed
        );
        (self.report)("tenant", "iono service down hello", &note);
        Ok(figures)
    }

    /// Waits until wanted replicas serve, and the chain has no other lease that could be billed.
    async fn until_settled(&mut self, is_wanted: impl Fn(&Replica) -> bool) -> Result<()> {
        self.replicas = self.service.until_serving(REPLICAS, is_wanted).await?;
        let no_others = || async { (self.net.leases_left().await.ok()? == REPLICAS as u64).then_some(()) };
        self.service.until("the end of all other leases", no_others).await
    }

    fn require_own_providers(&self) -> Result<()> {
        let providers: BTreeSet<u32> = self.replicas.iter().map(|replica| replica.provider).collect();
        ensure!(providers.len() == REPLICAS, "replicas share a provider: {:?}", self.replicas);
        Ok(())
    }

    fn report_replicas(&mut self, who: &str, what: &str) {
        let place = |replica: &Replica| format!("lease {} at provider {}", replica.lease, replica.provider);
        let places: Vec<String> = self.replicas.iter().map(place).collect();
        (self.report)(who, what, &places.join(", "));
    }
}

/// The options of `iono service up` that say what runs.
fn workload_options(image: &str) -> Vec<&str> {
    vec!["--image", image, "--port", "8080", "--cpus", "0.25", "--memory", "64m", "--disk", "64m"]
}

/// Builds `examples/hello` with a nonce inside, so that an answer tells which image has sent it.
async fn build_second_image() -> Result<()> {
    let source = iono_testkit::repo_root()?.join("examples/hello");
    let add_nonce = async |context: &Path| {
        let file = context.join("Dockerfile");
        let steps = std::fs::read_to_string(&file)?;
        std::fs::write(&file, format!("{steps}ENV NONCE={SECOND_NONCE}\n"))
            .context("cannot write a Dockerfile")
    };
    docker::build_with(&source, SECOND_IMAGE, add_nonce).await
}

fn dollars(units: U256) -> f64 {
    f64::from(units) / f64::from(UNITS_PER_DOLLAR)
}
