//! A site's own domain, with a real DNS server and a real certificate authority.

use std::time::Duration;

use iono_e2e::pebble::Pebble;
use iono_e2e::workload;
use iono_testkit::guide::Guide;
use iono_testkit::{binary, eventually, free_port};
use iono_time::{DAY, unix_now};
use serde_json::{Value, json};

use super::{Sharing, WAIT};

const DOMAIN: &str = "shop.example";
const PROOF_NAME: &str = "_ionosphere.shop.example.";

struct Scene {
    sharing: Sharing,
    pebble: Pebble,
    http_port: u16,
    https_port: u16,
}

impl Scene {
    async fn start() -> Self {
        let sharing = Sharing::start().await;
        for site in ["shop", "other"] {
            sharing.publish(site, site).await;
        }
        let add = ["storage", "site", "domain", "add", "shop", DOMAIN];
        let (_, message) = sharing.storage.owner.expect_failure(&add).await.unwrap();
        assert!(message.contains("serves no own domains"), "{message}");

        let http_port = free_port().unwrap();
        let https_port = free_port().unwrap();
        let pebble = Pebble::start(sharing.storage.network.dir(), http_port).await.unwrap();
        for (key, value) in [
            ("host", json!("domains.example.net")),
            ("listen_http", json!(format!("127.0.0.1:{http_port}"))),
            ("listen_https", json!(format!("127.0.0.1:{https_port}"))),
            ("agree_to_terms", json!(true)),
            ("directory", json!(pebble.directory)),
            ("root_certificate", json!(pebble.root_certificate)),
            ("resolver", json!(pebble.resolver)),
        ] {
            sharing.storage.indexer.set(&format!("sharing.domains.{key}"), &value.to_string()).unwrap();
        }
        let mut scene = Self { sharing, pebble, http_port, https_port };
        scene.restart().await;
        scene
    }

    async fn restart(&mut self) {
        self.sharing.storage.indexer.start(None).await.unwrap();
    }

    async fn dns(&self, command: &str, record: Value) {
        self.pebble.change_dns(command, record).await.unwrap();
    }

    async fn add_proof_of(&self, site: &str) {
        let listed = self.listed(site).await;
        self.dns("set-txt", json!({ "host": PROOF_NAME, "value": listed["records"][0]["value"] })).await;
    }

    async fn listed(&self, site: &str) -> Value {
        let sites = self.sharing.run(&["site", "ls"]).await;
        sites.as_array().unwrap().iter().find(|listed| listed["name"] == site).unwrap()["domains"][0].clone()
    }

    async fn until_listed(&self, site: &str, is_it: impl Fn(&Value) -> bool) -> Value {
        let found = eventually("a state", WAIT, async || Some(self.listed(site).await).filter(&is_it)).await;
        let Ok(listed) = found else { panic!("{:#}", self.listed(site).await) };
        listed
    }

    async fn curl(&self, arguments: &str) -> Option<String> {
        let Self { http_port, https_port, .. } = self;
        let routes =
            format!("--connect-to :80:127.0.0.1:{http_port} --connect-to :443:127.0.0.1:{https_port}");
        let script = format!("curl -sSf --noproxy '*' --cacert issuer.pem {routes} {arguments}");
        workload::local(self.sharing.storage.network.dir(), &script).await.ok()
    }

    async fn assert_page(&self, expected: Option<&str>) {
        assert_eq!(self.curl(&format!("https://{DOMAIN}/")).await.as_deref(), expected);
    }

    async fn only_the_site_that_dns_names_is_served(&self) {
        // The domain points to the indexer already, and another site claims it first.
        for site in ["other", "shop"] {
            assert_eq!(self.sharing.run(&["site", "domain", "add", site, DOMAIN]).await["state"], "unproven");
        }
        assert_eq!(self.curl(&format!("http://{DOMAIN}/")).await, None);

        self.dns("add-a", json!({ "host": DOMAIN, "addresses": ["127.0.0.1", "127.0.0.2"] })).await;
        self.add_proof_of("shop").await;
        assert_eq!(self.listed("shop").await["state"], "elsewhere");
        assert_eq!(self.pebble.orders(), 0);

        self.dns("set-cname", json!({ "host": DOMAIN, "target": "domains.example.net." })).await;
        self.until_listed("shop", |domain| domain["state"] == "served").await;
        self.assert_page(Some("shop")).await;
        assert_eq!(self.listed("other").await["state"], "unproven");
        let redirect = self.curl(&format!("-w '%{{redirect_url}}' 'http://{DOMAIN}/a?b'")).await;
        assert_eq!(redirect, Some(format!("https://{DOMAIN}/a?b")));
    }

    async fn a_restart_needs_neither_dns_nor_an_order(&mut self) {
        self.dns("set-servfail", json!({ "host": PROOF_NAME })).await;
        self.restart().await;
        assert_eq!(self.listed("shop").await["state"], "unknown");
        self.assert_page(Some("shop")).await;
        assert_eq!(self.pebble.orders(), 1);
        self.dns("clear-servfail", json!({ "host": PROOF_NAME })).await;
    }

    async fn an_old_certificate_is_renewed(&mut self) {
        let tomorrow = unix_now() + DAY;
        let key = rcgen::KeyPair::generate().unwrap();
        let mut old = rcgen::CertificateParams::new([DOMAIN.to_owned()]).unwrap();
        old.not_after = rcgen::date_time_ymd(1970, 1, 1) + Duration::from_secs(tomorrow);
        let pem = [old.self_signed(&key).unwrap().pem(), key.serialize_pem()].concat();
        let mut authorities = self.sharing.storage.indexer.data().join("acme").read_dir().unwrap();
        let folder = authorities.next().unwrap().unwrap().path();
        std::fs::write(folder.join("certificates").join(DOMAIN), pem).unwrap();

        // The last order is too recent for another.
        self.restart().await;
        let waiting = self.until_listed("shop", |domain| domain["problem"].is_string()).await;
        assert_eq!(waiting["certificate_expires"], tomorrow);

        std::fs::remove_file(folder.join("orders.json")).unwrap();
        self.restart().await;
        let renewed =
            self.until_listed("shop", |domain| domain["certificate_expires"].as_u64() > Some(tomorrow));
        assert_eq!(renewed.await["problem"], Value::Null);
        self.assert_page(Some("shop")).await;
    }

    async fn a_recovery_brings_the_domain_back(&mut self) {
        self.sharing.storage.indexer.lose_data().await.unwrap();
        self.restart().await;
        self.assert_page(None).await;
        self.sharing.run(&["recover"]).await;
        self.until_listed("shop", |domain| domain["state"] == "served").await;
        self.assert_page(Some("shop")).await;
    }

    async fn the_domain_moves_and_ends(&self) {
        self.add_proof_of("other").await;
        assert_eq!(self.listed("other").await["state"], "unproven");
        self.dns("clear-txt", json!({ "host": PROOF_NAME })).await;
        assert_eq!(self.listed("shop").await["state"], "unproven");
        self.assert_page(None).await;
        self.add_proof_of("other").await;
        self.until_listed("other", |domain| domain["state"] == "served").await;
        self.assert_page(Some("other")).await;

        self.sharing.run(&["site", "domain", "rm", "shop", DOMAIN]).await;
        assert_eq!(self.listed("shop").await, Value::Null);
        self.assert_page(Some("other")).await;

        let mut remove = tokio::process::Command::new(binary("indexer").unwrap());
        remove.arg("--config").arg(self.sharing.config()).args(["remove", &format!("https://{DOMAIN}/page")]);
        workload::output(remove).await.unwrap();
        self.assert_page(None).await;
        self.sharing.run(&["site", "rm", "other"]).await;
        assert_eq!(self.listed("other").await, Value::Null);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_domain_follows_its_dns_and_keeps_a_certificate() {
    let mut scene = Scene::start().await;
    scene.only_the_site_that_dns_names_is_served().await;
    scene.a_restart_needs_neither_dns_nor_an_order().await;
    scene.an_old_certificate_is_renewed().await;
    scene.a_recovery_brings_the_domain_back().await;
    scene.the_domain_moves_and_ends().await;

    let mut guide = Guide::open("docs/guides/domains.md").unwrap();
    guide.use_home(scene.sharing.storage.owner.home());
    guide.run_all().await.unwrap();
}
