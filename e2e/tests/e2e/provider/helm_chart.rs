//! Installs the Helm chart on a real cluster. The provider runs in a pod without root and serves a lease through
//! the node's ports; the lease survives the loss of pod and disk, and an upgrade.

use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use iono_e2e::engine::{self, Engine};
use iono_e2e::market::TEST_TIMEOUT;
use iono_e2e::{Market, Network, ProviderPlan, hello, http};
use iono_testkit::lab::Outside;
use iono_testkit::{Proxy, binary, cache_dir, eventually, repo_root};
use serde_json::{Value, json};
use tokio::process::Command;

/// Address of the test cluster's node, which pods can reach.
const CLUSTER_NODE: [u8; 4] = [10, 245, 0, 1];
const PROVIDER_IMAGE: (&str, &str) = ("docker.io/ionosphere/provider", "test");
/// Longest time until a pod runs.
const POD_TIMEOUT: Duration = Duration::from_secs(120);

async fn run(program: impl AsRef<Path>, args: &[&str]) -> Result<String> {
    let program = program.as_ref();
    let output = Command::new(program).env("KUBECONFIG", engine::kubeconfig()?).args(args).output().await?;
    let stderr = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "{} {}: {stderr}", program.display(), args.join(" "));
    Ok(String::from_utf8_lossy(&output.stdout).trim().to_owned())
}

/// A release of the chart. Dropping it uninstalls the chart.
struct Release {
    namespace: String,
    helm: PathBuf,
}

impl Release {
    /// Creates keys and configuration first, as the chart's notes say, then installs the chart.
    async fn install(dir: &Path, config: &Path, book: &Path, set: &[String]) -> Result<Self> {
        let namespace = format!("provider-{}", std::process::id());
        let release = Self { namespace, helm: cache_dir()?.join("bin/helm") };
        let space = &release.namespace;
        run("kubectl", &["create", "namespace", space]).await?;
        // Kubernetes sets this label itself from 1.21 on.
        run("kubectl", &["label", "namespace", space, &format!("kubernetes.io/metadata.name={space}")])
            .await?;
        let file = |key: &str, path: &Path| format!("--from-file={key}={}", path.display());
        let (config, book) = (file("provider.toml", config), file("addresses.json", book));
        run("kubectl", &["-n", space, "create", "configmap", "provider-config", &config, &book]).await?;
        let key = file("hot-key.json", &dir.join("hot-key.json"));
        let passphrase = file("hot-key.passphrase", &dir.join("hot-key.passphrase"));
        run("kubectl", &["-n", space, "create", "secret", "generic", "provider-keys", &key, &passphrase])
            .await?;
        release.helm("install", &[], set).await?;
        Ok(release)
    }

    /// Runs a Helm command on the chart with these values.
    async fn helm(&self, verb: &str, more: &[&str], set: &[String]) -> Result<String> {
        let chart = repo_root()?.join("deploy/kubernetes/chart").display().to_string();
        let mut args = vec![verb, "provider", &chart, "--namespace", &self.namespace];
        args.extend(more);
        args.extend(set.iter().flat_map(|set| ["--set", set.as_str()]));
        run(&self.helm, &args).await
    }

    async fn kubectl(&self, args: &[&str]) -> Result<String> {
        run("kubectl", &[&["-n", self.namespace.as_str()], args].concat()).await
    }

    /// Waits until a provider's pod other than `old` is ready and bids; gives its uid.
    async fn until_ready(&self, old: &str) -> Result<String> {
        let json = "jsonpath={.metadata.uid} {.status.containerStatuses[0].ready}";
        let ready = || async {
            let output = self.kubectl(&["get", "pod", "provider-0", "-o", json]).await.ok()?;
            let (uid, ready) = output.split_once(' ')?;
            // A ready pod serves tenants, but bids only after it has read the chain and the cluster.
            (uid != old && ready == "true" && self.is_bidding().await.ok()?).then(|| uid.to_owned())
        };
        let found = eventually("a ready provider", POD_TIMEOUT, ready).await;
        self.with_pod_log(found).await
    }

    /// The uid of a provider's pod other than `old` that has failed and restarted.
    async fn failed_pod(&self, old: &str) -> Option<String> {
        let json = "jsonpath={.metadata.uid} {.status.containerStatuses[0].restartCount}";
        let output = self.kubectl(&["get", "pod", "provider-0", "-o", json]).await.ok()?;
        let (uid, restarts) = output.split_once(' ')?;
        (uid != old && restarts.parse::<u32>().ok()? > 0).then(|| uid.to_owned())
    }

    /// Replaces `provider.toml` in the ConfigMap.
    async fn configure(&self, text: &str) -> Result<()> {
        let patch = json!({ "data": { "provider.toml": text } }).to_string();
        self.kubectl(&["patch", "configmap", "provider-config", "--type", "merge", "-p", &patch]).await?;
        Ok(())
    }

    async fn is_bidding(&self) -> Result<bool> {
        Ok(self.command(&["status"]).await?["bidding"] == "yes")
    }

    /// Runs a command of `provider` in its pod.
    async fn command(&self, args: &[&str]) -> Result<Value> {
        let provider =
            ["exec", "provider-0", "--", "provider", "--config", "/etc/ionosphere/provider.toml", "--json"];
        Ok(serde_json::from_str(&self.kubectl(&[&provider, args].concat()).await?)?)
    }

    /// Adds the log and the description of the provider's pod to an error.
    async fn with_pod_log<T>(&self, result: Result<T>) -> Result<T> {
        let Err(error) = result else { return result };
        let log = self.kubectl(&["logs", "provider-0"]).await.unwrap_or_default();
        let pod = self.kubectl(&["describe", "pod", "provider-0"]).await.unwrap_or_default();
        Err(error.context(format!("{log}\n{pod}")))
    }

    /// The results of `provider check` in the pod, including failed checks.
    async fn check(&self) -> Result<Vec<Value>> {
        let command = "provider --config /etc/ionosphere/provider.toml --json check || true";
        let output = self.kubectl(&["exec", "provider-0", "--", "sh", "-c", command]).await?;
        Ok(serde_json::from_str(&output)?)
    }
}

impl Drop for Release {
    fn drop(&mut self) {
        let Ok(config) = engine::kubeconfig() else { return };
        for (program, args) in [
            (self.helm.as_path(), &["uninstall", "provider", "-n", &self.namespace][..]),
            (Path::new("kubectl"), &["delete", "namespace", &self.namespace, "--wait=false"]),
        ] {
            let _ = std::process::Command::new(program).env("KUBECONFIG", &config).args(args).output();
        }
        // The guard's record outlasts the chart.
        let _ = std::fs::remove_dir_all(Path::new("/var/lib/ionosphere-guard").join(&self.namespace));
    }
}

/// Builds an image of the binaries under test, and loads it into the cluster.
async fn load_image() -> Result<()> {
    let from = binary("provider")?.parent().context("no folder")?.display().to_string();
    let name = PROVIDER_IMAGE.0.trim_start_matches("docker.io/");
    let tag = format!("{name}:{}", PROVIDER_IMAGE.1);
    run(repo_root()?.join("tools/image"), &["provider", "--tag", &tag, "--from", &from]).await?;
    Engine::Kubernetes.load(&tag).await
}

/// The guard enforces the limits that the market shows, names the lease of a connection, and cuts its network.
async fn check_traffic(market: &Market, release: &Release, lease: u64) -> Result<()> {
    let (outside, number) = (Outside::start()?, lease.to_string());
    let offers = market.tenant.json(&["market"]).await?.to_string();
    ensure!(offers.contains("closed-ports=25,465") && offers.contains("bandwidth-mbit=8"), "{offers}");
    let selector = format!("network.ionosphere/lease={lease}");
    let place = "jsonpath={.items[0].metadata.namespace} {.items[0].metadata.name}";
    let place = run("kubectl", &["get", "pods", "-A", "-l", &selector, "-o", place]).await?;
    let (namespace, pod) = place.split_once(' ').context("no pod")?;
    let sh = async |line: String| {
        let line = format!("{line}; true");
        run("kubectl", &["exec", "-n", namespace, pod, "--", "sh", "-c", &line]).await.unwrap_or_default()
    };
    let until_told = async |text: &str| {
        let is_told = || async {
            let events = market.tenant.json(&["events", &number]).await.ok()?;
            events.to_string().contains(text).then_some(())
        };
        eventually(text, TEST_TIMEOUT, is_told).await
    };

    // The policy closes the port from the start, and the event shows that the guard has learned of the pod.
    let guard_has_counted = || async {
        assert!(!outside.takes_mail(&sh).await);
        let events = market.tenant.json(&["events", &number]).await.ok()?;
        events.to_string().contains("closes the ports 25,465").then_some(())
    };
    eventually("an event about the closed port", POD_TIMEOUT, guard_has_counted).await?;
    let visit = outside.check_limits(&sh).await?;
    until_told("may open 2 a second").await?;
    until_told("has 8 Mbit/s").await?;

    let found =
        release.command(&["who", "--at", &visit.time(), "--port", &visit.from.port().to_string()]).await?;
    assert_eq!(found[0]["lease"], lease);
    assert_eq!(found[0]["source"], visit.from.to_string());

    release.command(&["cut", &number, "--reason", "a test"]).await?;
    assert!(outside.visit(&sh).await.is_none());
    release.command(&["cut", &number, "--undo"]).await?;
    eventually("a connection after the cut", TEST_TIMEOUT, || outside.visit(&sh)).await?;
    Ok(())
}

fn find_check<'a>(checks: &'a [Value], name: &str) -> Option<(bool, &'a str)> {
    let check = checks.iter().find(|check| check["name"] == name)?;
    Some((check["ok"].as_bool()?, check["message"].as_str()?))
}

/// With a load balancer the chart uses no ports of the node, and the service has every port for tenants.
#[tokio::test]
async fn a_load_balancer_replaces_the_nodes_ports() -> Result<()> {
    let (helm, chart) = (cache_dir()?.join("bin/helm"), repo_root()?.join("deploy/kubernetes/chart"));
    let chart = chart.display().to_string();
    let render = async |kind: &str| {
        let kind = format!("service.type={kind}");
        run(&helm, &["template", "provider", &chart, "--set", "service.enabled=true", "--set", &kind]).await
    };
    let balanced = render("LoadBalancer").await?;
    assert!(!balanced.contains("hostPort"), "{balanced}");
    for port in [
        "port: 443, targetPort: https",
        "port: 20099, targetPort: 20099, protocol: TCP",
        "20099, protocol: UDP",
    ] {
        assert!(balanced.contains(port), "{port} in {balanced}");
    }
    assert_eq!(balanced.matches("publishNotReadyAddresses: true").count(), 2);
    let ports = render("NodePort").await?;
    assert!(ports.contains("hostPort: 20099") && !ports.contains("targetPort: 20099"), "{ports}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_chart_runs_a_provider_on_kubernetes() -> Result<()> {
    load_image().await?;
    let mut network = Network::on(Engine::Kubernetes).await?;
    let chain = Proxy::at(IpAddr::from(CLUSTER_NODE), network.anvil.port()).await?;
    network.rpc = format!("http://{}:{}", IpAddr::from(CLUSTER_NODE), chain.port());
    hello::build(network.engine).await?;
    let matchmaker = network.matchmaker("matchmaker").await?;
    let extra = Outside::SETTINGS.to_owned();
    let provider = network
        .provider(ProviderPlan { host: CLUSTER_NODE.into(), extra, ..ProviderPlan::new("packed") })
        .await?;

    // Outside the cluster the provider needs a kubeconfig; in the pod it uses its service account.
    let text = std::fs::read_to_string(&provider.config)?;
    let pod_config: Vec<&str> = text.lines().filter(|line| !line.starts_with("kubeconfig")).collect();
    let config = provider.dir().join("inside.toml");
    std::fs::write(&config, pod_config.join("\n"))?;
    let (http, api) =
        (provider.http_port, provider.endpoint.rsplit_once(':').context("no port")?.1.to_owned());
    let set = vec![
        format!("image.repository={}", PROVIDER_IMAGE.0),
        format!("image.tag={}", PROVIDER_IMAGE.1),
        "image.pullPolicy=Never".to_owned(),
        // Volumes of the test cluster belong to root, whatever group a pod requests.
        "persistence.enabled=false".to_owned(),
        format!("ports.leaseApi={api}"),
        format!("ports.http={http}"),
        format!("ports.https={}", iono_testkit::free_port()?),
        format!("ports.tenants.first={}", http + 1),
        format!("ports.tenants.last={}", http + 5),
        format!("reach={{{}}}", provider.endpoint),
    ];
    let release = Release::install(provider.dir(), &config, &network.book_path, &set).await?;
    let first = release.until_ready("").await?;
    let tenant = network.tenant("tenant").await?;
    let market = Market { network, matchmaker, provider, tenant };
    let (lease, url) = release.with_pod_log(market.deploy("packed").await).await?;
    eventually("an answer", TEST_TIMEOUT, || async { http::answers(&url, "packed").await.then_some(()) })
        .await?;
    let containers = market.containers(lease).await?;

    let reached = || async {
        let checks = release.check().await.ok()?;
        let is_reached = !find_check(&checks, "node")?.1.contains("is not reached");
        is_reached.then_some(checks)
    };
    let checks = eventually("the provider's port as seen from the node", TEST_TIMEOUT, reached).await?;
    let (has_rights, rights) = find_check(&checks, "rights").context("no rights")?;
    assert!(has_rights && rights.contains("that leases take"), "{rights}");
    assert!(find_check(&checks, "limit: egress").context("no isolation")?.0, "{checks:?}");
    let (_, agent) = find_check(&checks, "node").context("no node")?;
    assert!(agent.contains("points") && agent.contains("Mbit/s"), "{agent}");
    let user = release.kubectl(&["exec", "provider-0", "--", "id", "-u"]).await?;
    assert_eq!(user, "65532");
    assert!(release.kubectl(&["exec", "provider-0", "--", "sh", "-c", "echo > /usr/bin/x"]).await.is_err());

    release.with_pod_log(check_traffic(&market, &release, lease).await).await?;

    // The lease survives the loss of pod and disk, and the next pod finds it.
    release.kubectl(&["delete", "pod", "provider-0", "--wait=false"]).await?;
    let second = release.until_ready(&first).await?;
    let answers = || async { http::answers(&url, "packed").await.then_some(()) };
    eventually("an answer again", TEST_TIMEOUT, answers).await?;
    assert_eq!(market.containers(lease).await?, containers);

    // With a malformed configuration the pod fails. The corrected configuration replaces it, although it was never
    // ready.
    let text = std::fs::read_to_string(&config)?;
    release.configure("[chain").await?;
    release.kubectl(&["delete", "pod", "provider-0", "--wait=false"]).await?;
    let second = eventually("a pod that fails", POD_TIMEOUT, || release.failed_pod(&second)).await?;
    release.configure(&text).await?;

    // Helm 3 merges lists by port number. Every port must still have both TCP and UDP.
    let more = [set, vec![format!("ports.tenants.last={}", http + 7)]].concat();
    release.helm("upgrade", &["--server-side=false"], &more).await?;
    release.until_ready(&second).await?;
    let ports = "jsonpath={range .spec.containers[0].ports[*]}{.hostPort}/{.protocol} {end}";
    let ports = release.kubectl(&["get", "pod", "provider-0", "-o", ports]).await?;
    for port in http + 1..=http + 7 {
        for protocol in ["TCP", "UDP"] {
            let one = format!("{port}/{protocol}");
            assert_eq!(ports.split(' ').filter(|port| *port == one).count(), 1, "{one} in {ports}");
        }
    }
    eventually("an answer of the upgraded", TEST_TIMEOUT, answers).await?;
    assert_eq!(market.containers(lease).await?, containers);
    market.close(lease).await?;
    market.check_accounts().await
}
