//! Links and sites with real holders, a real indexer and Chromium. They share one network.

mod domains;

use std::path::{Path, PathBuf};
use std::time::Duration;

use iono_e2e::storage::StorageNetwork;
use iono_e2e::{Iono, Network, workload};
use iono_testkit::guide::Guide;
use iono_testkit::{binary, eventually, free_port, repo_root};
use serde_json::{Value, json};
use tokio::process::Command;

const WAIT: Duration = Duration::from_secs(120);
const NAME: &str = "<img src=x onerror=alert(1)> \"secret-name\" \u{202e}.html";
const TEXT: &str = "<script>alert('secret-content')</script>";
const MAKE_ALBUM: &str = r#"
    mkdir -p album/empty album/a/b
    head -c 3000000 /dev/urandom > album/a/b/film
    for number in $(seq 40); do head -c $((number * 128)) /dev/urandom > "album/a/photo $number"; done
    echo long > "album/a/$(printf '%0200d\351\n.' 0)"
    touch album/.hidden album/run
    chmod +x album/run
    ln -s .. album/link"#;

struct Sharing {
    storage: StorageNetwork,
    port: u16,
}

impl Sharing {
    async fn start() -> Self {
        let storage = StorageNetwork::start(Network::start().await.unwrap(), 3, 3_600).await.unwrap();
        let mut sharing = Self { storage, port: free_port().unwrap() };
        let table = format!(
            "\n[sharing]\nlisten = '127.0.0.1:{0}'\nlinks_url = 'http://localhost:{0}'\n\
             sites_url = 'http://sites.localhost:{0}'\n",
            sharing.port
        );
        std::fs::write(sharing.config(), std::fs::read_to_string(sharing.config()).unwrap() + table.as_str())
            .unwrap();
        sharing.storage.indexer.start(None).await.unwrap();
        sharing.storage.create_vault().await.unwrap();
        sharing
    }

    fn config(&self) -> PathBuf {
        self.storage.indexer.data().with_file_name("config.toml")
    }

    fn write(&self, name: &str, text: &str) -> String {
        let path = self.storage.network.dir().join(name);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(&path, text).unwrap();
        path.to_str().unwrap().to_owned()
    }

    async fn run(&self, args: &[&str]) -> Value {
        self.storage.storage(args).await.unwrap()
    }

    async fn url(&self, args: &[&str]) -> String {
        self.run(args).await["url"].as_str().unwrap().to_owned()
    }

    async fn publish(&self, name: &str, page: &str) -> String {
        let index = self.write(&format!("{name}/index.html"), page);
        self.url(&["site", "publish", index.strip_suffix("/index.html").unwrap()]).await
    }

    /// Not every resolver knows `*.localhost`.
    async fn get(&self, url: &str) -> (u16, String) {
        let host = url.split(['/', ':']).nth(3).unwrap();
        let http = iono_http::client_builder().no_proxy().resolve(host, ([127, 0, 0, 1], self.port).into());
        let response = http.build().unwrap().get(url).send().await.unwrap();
        (response.status().as_u16(), response.text().await.unwrap())
    }

    fn pieces(&self) -> Vec<PathBuf> {
        self.storage.holders.iter().flat_map(|holder| holder.pieces().unwrap()).collect()
    }

    /// Returns the link's URL, and the holders' files of its copy.
    async fn share(&self, args: &[&str]) -> (String, Vec<PathBuf>) {
        let before = self.pieces();
        let url = self.url(&[&["share"], args].concat()).await;
        (url, self.pieces().into_iter().filter(|piece| !before.contains(piece)).collect())
    }

    async fn until_deleted(&self, copy: &[PathBuf]) {
        let is_deleted = async || (!copy.iter().any(|piece| piece.exists())).then_some(());
        eventually("the deletion of a link's copy", WAIT, is_deleted).await.unwrap();
    }

    async fn a_browser_gets_a_link_once(&self, site: &str) {
        // More than a slice.
        let text = TEXT.repeat(450_000);
        let (link, copy) = self.share(&[&self.write(NAME, &text)]).await;
        assert!(copy.len() >= 6, "{copy:?}");
        let daemons = self.storage.holders.iter().chain([&self.storage.indexer]);
        let mut search = Command::new("grep");
        search.args([
            "-rlaF",
            "-e",
            "secret-name",
            "-e",
            "secret-content",
            "-e",
            link.split_once('#').unwrap().1,
        ]);
        let found = search.args(daemons.map(|daemon| daemon.data())).output().await.unwrap();
        assert!(found.status.code() != Some(0) && found.stdout.is_empty(), "{found:?}");

        let (other, saved) = (self.publish("other", "another site").await, self.write("saved", ""));
        let mut browser = Command::new("node");
        browser.arg(repo_root().unwrap().join("portal/test/share.mjs")).args([&link, &saved, site, &other]);
        let output = browser.kill_on_drop(true).output().await.unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        let expected = json!({
            "without_key": "The link's key is missing or wrong. Copy all of the link, with the part after #.",
            "damaged": "The server sent damaged data.",
            "meanwhile": "The link has no downloads left.",
            "name": NAME.replace('\u{202e}', "_"),
            "again": "The link has no downloads left.",
            "title": "its script ran",
            "reached": [true, false, false],
            "problems": [],
        });
        assert_eq!(serde_json::from_slice::<Value>(&output.stdout).unwrap(), expected);
        assert!(std::fs::read_to_string(saved).unwrap() == text);
        self.until_deleted(&copy).await;
    }

    async fn folders_arrive_equal(&self, stranger: &Iono) {
        let dir = self.storage.network.dir();
        let path = |name: &str| dir.join(name).to_str().unwrap().to_owned();
        let shell = async |script: &str| workload::local(dir, script).await.unwrap();
        shell(MAKE_ALBUM).await;
        self.run(&["put", "--archive", &path("album"), "work/album"]).await;
        let local = self.run(&["share", &path("album"), "--downloads", "2"]).await;
        let stored = self.run(&["share", "work/album/"]).await;
        for (link, to) in [(&local, "local/"), (&stored, "stored/")] {
            assert_eq!(link["name"], "album/");
            assert_eq!(link["skipped"].as_array().unwrap().len(), 1, "{link}");
            stranger
                .json(&["storage", "link", "get", link["url"].as_str().unwrap(), &path(to)])
                .await
                .unwrap();
        }

        let mut browser = Command::new("node");
        browser.arg(repo_root().unwrap().join("portal/test/share-folder.mjs"));
        browser.arg(local["url"].as_str().unwrap()).arg(dir).kill_on_drop(true);
        let output = browser.output().await.unwrap();
        assert!(output.status.success(), "{output:?}");
        shell("rm album/link && mkdir browser && tar -C browser -xf album.tar").await;
        for to in ["local", "stored", "browser"] {
            let script = format!("diff -r album {to}/album && test -x {to}/album/run && ls -A {to}");
            assert_eq!(shell(&script).await, "album");
        }
    }

    async fn the_portal_shares_a_file(&self) {
        let arguments = [self.storage.network.anvil.url(), alloy::primitives::Address::ZERO.to_string()];
        let seen: Value =
            iono_e2e::portal::browse(&self.storage.owner, "storage.mjs", &arguments).await.unwrap();
        assert_eq!(seen["problems"], json!([]));
        assert_eq!(self.get(&seen["url"].as_str().unwrap().replace("/l/", "/v1/links/")).await.0, 410);
    }

    async fn a_program_shares_an_object(&self) {
        let server = iono_e2e::s3::S3Server::start(&self.storage.owner).await.unwrap();
        let token = self.run(&["serve", "--settings"]).await["token"].as_str().unwrap().to_owned();
        let (http, links) =
            (iono_http::client_builder().no_proxy().build().unwrap(), format!("{}/v1/links", server.url));
        let create = |object: &str| {
            http.post(&links).json(&json!({ "object": object, "downloads": 1, "seconds": 600 }))
        };
        assert_eq!(create("work/plan.txt").send().await.unwrap().status(), 401);
        for (object, status) in [("work/missing", 404), ("/buckets/work", 400)] {
            assert_eq!(create(object).bearer_auth(&token).send().await.unwrap().status(), status);
        }
        let link: Value =
            create("work/plan.txt").bearer_auth(&token).send().await.unwrap().json().await.unwrap();
        let public = link["url"].as_str().unwrap().replace("/l/", "/v1/links/");
        assert_eq!(self.get(&public).await.0, 200);
        let revoke = http.delete(format!("{links}/{}", link["id"].as_str().unwrap())).bearer_auth(&token);
        assert_eq!(revoke.send().await.unwrap().status(), 204);
        assert_eq!(self.get(&public).await.0, 410);
    }

    async fn the_manual_works(&self) {
        let mut guide = Guide::open("docs/guides/sharing.md").unwrap();
        guide.use_home(self.storage.owner.home());
        guide.run_all().await.unwrap();
    }

    async fn links_end_without_their_owner(&mut self, stranger: &Iono, to: &Path) {
        let (expiring, copy) = self.share(&["work/plan.txt", "--expires", "2s"]).await;
        let (twice, _) = self.share(&["work/plan.txt", "--downloads", "2"]).await;
        let file = |name: &str| to.join(name).to_str().unwrap().to_owned();
        for name in ["first", "second"] {
            stranger.json(&["storage", "link", "get", &twice, &file(name)]).await.unwrap();
            assert_eq!(std::fs::read_to_string(file(name)).unwrap(), "the plan\n");
            self.storage.indexer.start(None).await.unwrap();
        }
        self.until_deleted(&copy).await;
        for (link, why) in [(twice, "no downloads left"), (expiring, "has expired")] {
            let (_, message) =
                stranger.expect_failure(&["storage", "link", "get", &link, &file("third")]).await.unwrap();
            assert!(message.contains(why), "{message}");
        }
        let links = self.run(&["link", "ls"]).await;
        let mut states =
            Vec::from_iter(links.as_array().unwrap().iter().map(|link| link["state"].as_str().unwrap()));
        states.sort_unstable();
        assert_eq!(states, ["expired", "revoked", "used", "used", "used", "used", "used"]);
        // What was shared stays.
        self.run(&["get", "work/plan.txt", &file("original")]).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn links_end_and_sites_outlive_the_indexers_database() {
    let mut sharing = Sharing::start().await;
    let dir = sharing.storage.network.dir().to_owned();
    sharing.write("shop/.env", "password");
    let old = sharing.write("shop/js/app.js", "document.title = 'its script ran'");
    let site = sharing.publish("shop", "<body><script src=js/app.js></script>").await;
    assert_eq!(sharing.get(&format!("{site}.env")).await.0, 404);
    sharing.a_browser_gets_a_link_once(&site).await;
    sharing.the_manual_works().await;
    let stranger = Iono::new(dir.join("stranger")).unwrap();
    sharing.links_end_without_their_owner(&stranger, &dir).await;

    sharing.folders_arrive_equal(&stranger).await;
    sharing.a_program_shares_an_object().await;
    sharing.the_portal_shares_a_file().await;

    std::fs::remove_file(old).unwrap();
    assert_eq!(sharing.publish("shop", "second").await, site);
    assert_eq!(sharing.get(&site).await, (200, "second".into()));
    assert_eq!(sharing.get(&format!("{site}js/app.js")).await.0, 404);

    let link = sharing.url(&["share", "work/plan.txt"]).await;
    sharing.storage.indexer.lose_data().await.unwrap();
    std::fs::remove_dir_all(sharing.storage.owner.home().join("storage")).unwrap();
    sharing.storage.indexer.start(None).await.unwrap();
    assert_eq!(sharing.get(&site).await.0, 404);
    sharing.run(&["recover"]).await;
    assert_eq!(sharing.get(&site).await, (200, "second".into()));
    assert_eq!(sharing.get(&link.replace("/l/", "/v1/links/")).await.0, 404);

    let mut remove = Command::new(binary("indexer").unwrap());
    let removed =
        remove.arg("--config").arg(sharing.config()).args(["remove", &site]).output().await.unwrap();
    assert!(removed.status.success(), "{removed:?}");
    assert_eq!(sharing.get(&site).await.0, 410);
    let sites = sharing.run(&["site", "ls"]).await;
    assert_eq!(
        [&sites[0]["state"], &sites[1]["state"], &sites[2]],
        [&json!("served"), &json!("removed"), &Value::Null]
    );
}
