//! A service whose controller does not run on the tenant's computer: in a lease, and as the systemd unit starts it.

use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::time::Duration;

use alloy::primitives::U256;
use alloy::providers::Provider as _;
use alloy::signers::local::PrivateKeySigner;
use iono_bindings::{ILeaseBook, IOrderBook, LeaseWords};
use iono_e2e::cli::{number, text};
use iono_e2e::outside::Outside;
use iono_e2e::own_image::Project;
use iono_e2e::services::ServiceNetwork;
use iono_e2e::{Iono, Network, hello, http, workload};
use iono_primitives::LeaseState;
use iono_testkit::{binary, eventually, free_port, repo_root};
use iono_time::HOUR;
use serde_json::Value;

const WAIT: Duration = Duration::from_secs(600);
/// The time for which the host and the replicas are ordered.
const LEASE_SECONDS: u64 = 12 * HOUR;
/// The chain's clock moves in steps, each of which is shorter than the half of a lease that is always paid ahead.
const STEP_SECONDS: u64 = 4 * HOUR;
const DOMAIN: &str = "chat.example.com";
/// The user `nobody`, in place of the dynamic user of systemd.
const NOBODY: u32 = 65_534;

/// A market whose chain and providers a lease can reach, and a service that is hosted there.
struct Scene {
    market: ServiceNetwork,
    owner_key: PrivateKeySigner,
    /// The image of the replicas. No registry has it.
    project: Project,
    /// The chain's URL for a lease.
    rpc: String,
    url: String,
    api_key: String,
    _outside: Outside,
}

#[tokio::test(flavor = "multi_thread")]
async fn a_hosted_service_outlives_its_tenants_home_its_leases_and_its_providers() {
    let mut scene = Scene::start().await;
    let laptop = scene.market.tenant.clone();
    scene.an_rpc_that_no_lease_reaches_is_refused(&laptop).await;
    let host = scene.start_service(&laptop).await;
    scene.the_host_lacks_the_owners_key(&laptop, host).await;

    std::fs::remove_dir_all(laptop.home()).unwrap();
    scene.pass_three_lease_durations().await;
    scene.lose_the_provider_of_a_replica(host).await;

    let desktop = scene.market.network.user("desktop", Some(&scene.owner_key)).await.unwrap();
    scene.another_computer_changes_the_service(&desktop, host).await;
    scene.a_description_that_the_owner_has_not_sent_is_refused(&desktop, host).await;
    scene.a_lost_host_is_replaced(&desktop, host).await;

    let phone = scene.market.network.user("phone", Some(&scene.owner_key)).await.unwrap();
    scene.the_owners_key_alone_ends_it(&phone).await;
}

impl Scene {
    async fn start() -> Self {
        let mut network = Network::start().await.unwrap();
        hello::build(network.engine).await.unwrap();
        let mut outside = Outside::create().await.unwrap();
        let rpc = outside.publish_chain(&network).unwrap();
        let matchmaker = network.matchmaker("matchmaker").await.unwrap();
        let mut providers = Vec::new();
        for number in 1..=4 {
            providers
                .push(outside.running_provider(&mut network, &format!("provider-{number}")).await.unwrap());
        }
        let owner_key = network.fresh_key();
        let tenant = network.user("laptop", Some(&owner_key)).await.unwrap();
        tenant.json(&["faucet", "--amount", "100"]).await.unwrap();
        let project = Project::new(1_000, "NONCE=first exec /serve").await.unwrap();
        let market = ServiceNetwork { providers, matchmaker, tenant, network };
        Self {
            market,
            owner_key,
            project,
            rpc,
            url: String::new(),
            api_key: String::new(),
            _outside: outside,
        }
    }

    async fn an_rpc_that_no_lease_reaches_is_refused(&self, owner: &Iono) {
        let chain = self.market.network.anvil.provider();
        let sent_before = chain.get_transaction_count(self.owner_key.address()).await.unwrap();
        let manifest = self.project.manifest("build: .").unwrap();
        let arguments = ["service", "up", "chat", &manifest, "--daily-limit", "20", "--hosted"];
        let (code, printed) = owner.expect_failure(&arguments).await.unwrap();
        assert!(
            code == 2 && printed.contains("a lease cannot reach the RPC at 127.0.0.1"),
            "{code}: {printed}"
        );
        assert_eq!(chain.get_transaction_count(self.owner_key.address()).await.unwrap(), sent_before);
    }

    /// Returns the host's lease.
    async fn start_service(&mut self, owner: &Iono) -> u64 {
        let manifest = self.project.manifest("build: .").unwrap();
        let duration = format!("{LEASE_SECONDS}s");
        let money = ["--daily-limit", "20", "--max-rate", "0.3"];
        let service = ["--replicas", "2", "--duration", &duration, "--grace", "20s"];
        let listener = ["--api-key", "--domain", DOMAIN];
        let host = ["--hosted", "--host-rpc", &self.rpc, "--host-period", &duration];
        let started =
            up(owner, &[&[manifest.as_str()], &money[..], &service, &listener, &host].concat()).await;
        self.url = text(&started, "/url").unwrap();
        self.api_key = text(&started, "/api_key").unwrap();
        self.until_it_answers("first").await;
        assert_eq!(http::get(&self.url).await.unwrap().0, 401, "a visitor without the API key");

        let mut own_domain = reqwest::Url::parse(&self.url).unwrap();
        own_domain.set_host(Some(DOMAIN)).unwrap();
        assert!(self.answer_at(own_domain.as_str()).await.unwrap().contains("nonce first"));

        let mut providers: Vec<u32> =
            self.open_leases().await.iter().map(|(_, lease)| lease.provider).collect();
        providers.sort_unstable();
        providers.dedup();
        assert_eq!(providers.len(), 3, "the host and each replica have a provider of their own");

        let host = number(&started, "/host_lease").unwrap();
        let status = owner.json(&["status", &host.to_string()]).await.unwrap();
        let renewed_seconds =
            number(&status, "/renewal/until").unwrap() - number(&status, "/renewal/due_at").unwrap();
        assert_eq!(renewed_seconds / iono_time::DAY, 30, "{status:#}");
        let budget: f64 = text(&status, "/renewal/budget").unwrap().parse().unwrap();
        assert!(budget < 1_000.0, "{status:#}");
        host
    }

    async fn the_host_lacks_the_owners_key(&self, owner: &Iono, host: u64) {
        let copy = self.market.network.dir().join("volume");
        owner.json(&["cp", &format!("{host}:gateway:/data"), copy.to_str().unwrap()]).await.unwrap();
        let manifest = owner.json(&["manifest", "get", &host.to_string()]).await.unwrap();
        std::fs::write(copy.join("manifest.json"), manifest.to_string()).unwrap();
        let search = async |secret: &str| {
            workload::local(&copy, &format!("grep -rli {secret} . || true")).await.unwrap()
        };
        assert_eq!(search(&alloy::hex::encode(self.owner_key.to_bytes())).await, "");

        let signers_secret = std::fs::read_to_string(copy.join("service/signer")).unwrap();
        assert_eq!(search(&signers_secret).await, "./service/signer");
        assert!(!owner.home().join("services/chat/signer").exists());
    }

    async fn pass_three_lease_durations(&self) {
        let ids = |leases: Vec<(u64, LeaseWords)>| leases.into_iter().map(|(id, _)| id).collect::<Vec<_>>();
        let before = ids(self.open_leases().await);
        let anvil = &self.market.network.anvil;
        for _ in 0..3 * LEASE_SECONDS / STEP_SECONDS {
            anvil.advance(STEP_SECONDS).await.unwrap();
            let next_step = anvil.now().await.unwrap() + STEP_SECONDS + HOUR;
            let are_paid = || async {
                self.open_leases().await.iter().all(|(_, lease)| lease.end > next_step).then_some(())
            };
            eventually("leases that are paid beyond the next step", WAIT, are_paid).await.unwrap();
            self.until_it_answers("first").await;
        }
        assert_eq!(ids(self.open_leases().await), before);
    }

    async fn lose_the_provider_of_a_replica(&mut self, host: u64) {
        let leases = self.open_leases().await;
        let lost_provider = leases.iter().find(|(id, _)| *id != host).unwrap().1.provider;
        self.market.kill_provider(lost_provider).await.unwrap();
        let is_replaced = || async {
            let leases = self.open_leases().await;
            (leases.len() == 3 && leases.iter().all(|(_, lease)| lease.provider != lost_provider))
                .then_some(())
        };
        eventually("a replica in place of the lost one", WAIT, is_replaced).await.unwrap();
        self.until_it_answers("first").await;
    }

    async fn another_computer_changes_the_service(&self, owner: &Iono, host: u64) {
        let listed = owner.json(&["service", "ls"]).await.unwrap();
        let status = &listed["services"][0];
        assert_eq!(status["controller"]["hosted"], true, "{listed:#}");
        assert_eq!(status["url"], self.url.as_str());
        let printed =
            workload::output(owner.command(&["service", "logs", "chat", "--controller"])).await.unwrap();
        assert!(!printed.is_empty());

        let scaled = service_command(owner, &["scale", "chat", "1"]).await;
        assert_eq!(scaled["serving"], 1, "{scaled:#}");
        // The new image reaches its replica only from the host's volume, and after a restart of the host.
        self.project.set_program("NONCE=second exec /serve").unwrap();
        up(owner, &[&self.project.manifest("build: .").unwrap(), "--no-wait"]).await;
        owner.json(&["restart", &host.to_string()]).await.unwrap();
        let updated = up(owner, &["--domain", "other.example.com"]).await;
        assert_eq!(updated["host_lease"], host);
        self.until_it_answers("second").await;
    }

    async fn a_description_that_the_owner_has_not_sent_is_refused(&self, owner: &Iono, host: u64) {
        let host = host.to_string();
        let in_folder = async |script: &str| {
            let script = format!("cd /data/service; {script}");
            workload::output(owner.command(&["shell", &host, "--", "sh", "-c", &script])).await.unwrap();
        };
        service_command(owner, &["api-key", "add", "chat", "leaked"]).await;
        in_folder("cat description.json > earlier.json").await;
        service_command(owner, &["api-key", "remove", "chat", "leaked"]).await;

        for (change, refusal) in [
            ("cat earlier.json > description.json", "lacks a change that this computer has seen"),
            ("echo >> description.json", "is not one that you sent"),
        ] {
            in_folder(change).await;
            for command in [&["service", "up", "chat"][..], &["service", "scale", "chat", "2"]] {
                let (_, printed) = owner.expect_failure(command).await.unwrap();
                assert!(printed.contains(refusal), "{printed}");
            }
        }
    }

    async fn a_lost_host_is_replaced(&mut self, owner: &Iono, host: u64) {
        let before = owner.json(&["service", "status", "chat"]).await.unwrap();
        let leases = self.open_leases().await;
        let hosts_provider = leases.iter().find(|(id, _)| *id == host).unwrap().1.provider;
        self.market.kill_provider(hosts_provider).await.unwrap();

        let lost = owner.json(&["service", "status", "chat"]).await.unwrap();
        let message = text(&lost, "/message").unwrap();
        assert_eq!(lost["state"], "no_controller");
        assert!(message.starts_with(&format!("The host in lease {host} does not answer")), "{message}");
        assert!(message.contains("`iono service up chat --hosted`"), "{message}");

        let replaced = up(owner, &["--hosted"]).await;
        assert_ne!(replaced["url"], self.url.as_str());
        assert_ne!(
            replaced["funds"]["signer"], before["funds"]["signer"],
            "the lost host still has its secret"
        );
        assert_eq!(replaced["replicas"][0]["lease"], before["replicas"][0]["lease"]);
        let api_keys = service_command(owner, &["api-key", "ls", "chat"]).await;
        assert_eq!(api_keys["labels"], serde_json::json!(["first"]));
        self.url = text(&replaced, "/url").unwrap();
        self.until_it_answers("second").await;
        let leases = self.open_leases().await;
        assert_eq!(leases.len(), 2);
        assert_ne!(leases[0].1.provider, leases[1].1.provider, "the new host is not beside the replica");
    }

    async fn the_owners_key_alone_ends_it(&self, owner: &Iono) {
        let ended = service_command(owner, &["down", "chat"]).await;
        assert_eq!(ended["key_revoked"], true);
        assert_ne!(ended["returned"], "0");
        assert_ne!(ended["ether_returned"], "0");
        assert_eq!(self.market.leases_left().await.unwrap(), 0);
        assert_eq!(owner.json(&["service", "status", "chat"]).await.unwrap()["state"], "ended");
    }

    async fn until_it_answers(&self, nonce: &str) {
        let expected = format!("nonce {nonce}");
        let answers = || async { self.answer_at(&self.url).await.filter(|body| body.contains(&expected)) };
        eventually(&format!("an answer with {expected}"), WAIT, answers).await.unwrap();
    }

    async fn answer_at(&self, url: &str) -> Option<String> {
        http::client().unwrap().get(url).bearer_auth(&self.api_key).send().await.ok()?.text().await.ok()
    }

    /// It reads the chain alone, so that no program of the tenant runs.
    async fn open_leases(&self) -> Vec<(u64, LeaseWords)> {
        let network = &self.market.network;
        let chain = network.anvil.provider();
        let count: u64 =
            IOrderBook::new(network.book.order_book, chain).orderCount().call().await.unwrap().to();
        let book = ILeaseBook::new(network.book.lease_book, chain);
        let mut leases = Vec::new();
        for id in 1..=count {
            let words = book.leaseWords(U256::from(id)).call().await.unwrap();
            leases.push((id, LeaseWords::read([words.word0, words.word1])));
        }
        leases.retain(|(_, lease)| {
            !matches!(lease.lease_state(), None | Some(LeaseState::None | LeaseState::Closed))
        });
        leases
    }
}

async fn up(owner: &Iono, options: &[&str]) -> Value {
    service_command(owner, &[&["up", "chat"], options].concat()).await
}

/// These commands can take longer than [`Iono::json`] waits, and have limits of their own.
async fn service_command(owner: &Iono, arguments: &[&str]) -> Value {
    let command = owner.command(&[&["service"], arguments, &["--json"]].concat());
    serde_json::from_str(&workload::output(command).await.unwrap()).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn the_systemd_unit_runs_a_service_from_its_folder_and_a_credential() {
    let market = ServiceNetwork::start(Network::start().await.unwrap(), 1).await.unwrap();
    let owner = &market.tenant;
    let project = Project::new(1_000, "NONCE=first exec /serve").await.unwrap();
    let manifest = project.manifest("build: .").unwrap();
    let listen = format!("127.0.0.1:{}", free_port().unwrap());
    up(owner, &[&manifest, "--daily-limit", "20", "--listen", &listen, "--no-start"]).await;

    let server = tempfile::tempdir().unwrap();
    let written = owner.home().join("services/chat");
    let mut controller = start_unit(server.path(), &written).await;
    let url = format!("http://{listen}/");
    let until_it_answers = async |text: &str| {
        eventually(text, WAIT, || async { http::answers(&url, text).await.then_some(()) }).await.unwrap();
    };
    until_it_answers("nonce first").await;
    // The owner's computer cannot ask this controller, and sees on the chain that the replica is paid ahead.
    let watched = owner.output(&["watch", "--once", "--patience", "0s"]).await.unwrap();
    assert!(watched.status.success(), "{watched:?}");

    // An update is copied by root, as the guide says, and needs no restart.
    project.set_program("NONCE=second exec /serve").unwrap();
    up(owner, &[&manifest, "--no-start"]).await;
    let folder = server.path().join("var/lib/iono-service/chat").display().to_string();
    let update =
        format!("install -m 644 images/* {folder}/images/; install -m 644 description.json {folder}/");
    workload::local(&written, &update).await.unwrap();
    until_it_answers("nonce second").await;

    service_command(owner, &["down", "chat"]).await;
    let exit = tokio::time::timeout(WAIT, controller.wait()).await.unwrap().unwrap();
    assert!(exit.success(), "systemd would start it again: {exit}");
    assert_eq!(market.leases_left().await.unwrap(), 0);
}

/// Does below `root` what the guide and systemd do for `iono-service@chat`, with the folder that `up` has written.
async fn start_unit(root: &Path, written: &Path) -> tokio::process::Child {
    let unit =
        std::fs::read_to_string(repo_root().unwrap().join("deploy/systemd/iono-service@.service")).unwrap();
    let unit = unit.replace("%i", "chat").replace("%n", "iono-service@chat.service");
    let setting =
        |key: &str| unit.lines().find_map(|line| line.strip_prefix(key)?.strip_prefix('=')).unwrap();
    let state = format!("var/lib/{}", setting("StateDirectory"));
    let credentials = "run/credentials/iono-service@chat.service";
    let (credential, _) = setting("LoadCredential").split_once(':').unwrap();
    let installation = format!(
        "install -D {iono} usr/bin/iono
         install -D -m 400 -o {NOBODY} {written}/signer {credentials}/{credential}
         install -d -m 700 {state}
         cp -r {written}/description.json {written}/images {state}
         chown -R {NOBODY}:{NOBODY} {state}",
        iono = binary("iono").unwrap().display(),
        written = written.display(),
    );
    workload::local(root, &installation).await.unwrap();
    std::fs::set_permissions(root, std::fs::Permissions::from_mode(0o755)).unwrap();

    let below_root = |word: &str| word.strip_prefix('/').map_or(word.into(), |path| root.join(path));
    let mut words = setting("ExecStart").split(' ').map(below_root);
    let mut command = tokio::process::Command::new(words.next().unwrap());
    command.args(words).env_clear().current_dir("/").uid(NOBODY).gid(NOBODY).kill_on_drop(true);
    command.spawn().unwrap()
}
