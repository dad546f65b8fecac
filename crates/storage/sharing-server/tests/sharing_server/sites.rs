//! What visitors of a site get.

use alloy_primitives::B256;
use iono_sharing::{Site, SiteFile};
use iono_sharing_server::remove_reported;
use iono_time::{DAY, unix_now};
use reqwest::Response;

use crate::server::{Server, VAULT, data, settings, until};

impl Server {
    fn site(&self, version: u64, files: &[(&str, &[u8])]) -> Site {
        let file = |(path, plain): &(&str, &[u8])| {
            let key = rand::random();
            let hash = B256::new(blake3::hash(plain).into());
            SiteFile { path: (*path).into(), hash, key, content: self.store(&key, plain) }
        };
        let mut files = Vec::from_iter(files.iter().map(file));
        files.sort_by_key(|file| file.path.clone());
        Site { name: "blog".parse().unwrap(), version, daily_traffic: 1 << 30, files }
    }

    async fn visit(&self, path: &str, headers: &[(&str, &str)]) -> Response {
        let request = self.http.get(format!("{}{path}", self.origin)).header("host", host());
        headers
            .iter()
            .fold(request, |request, (name, value)| request.header(*name, *value))
            .send()
            .await
            .unwrap()
    }

    async fn page(&self, path: &str) -> (u16, String) {
        let response = self.visit(path, &[]).await;
        (response.status().as_u16(), response.text().await.unwrap())
    }
}

fn host() -> String {
    format!("{}.sites.example", "blog".parse::<iono_sharing::SiteName>().unwrap().label(VAULT))
}

#[tokio::test(flavor = "multi_thread")]
async fn a_site_has_indexes_types_ranges_and_tags() {
    let server = Server::start().await;
    let film = data(2_500_000);
    let files: [(&str, &[u8]); 5] = [
        ("index.html", b"home"),
        ("a ü/index.html", b"sub"),
        ("404.html", b"lost"),
        ("f.mp4", &film),
        ("e", b""),
    ];
    server.sharing.publish_site(VAULT, &server.site(1, &files)).await.unwrap();
    for (path, status, text) in [("/?x", 200, "home"), ("/a%20%C3%BC/", 200, "sub"), ("/e", 200, "")] {
        assert_eq!(server.page(path).await, (status, text.into()));
    }
    for path in ["/none", "//a%20%C3%BC", "/..%2findex.html", "/%00", "/%ff", "/page.js"] {
        assert_eq!(server.page(path).await, (404, "lost".into()), "{path}");
    }
    assert_eq!(server.visit("/a%20%C3%BC?x", &[]).await.headers()["location"], "/a%20%C3%BC/?x");
    for (path, kind) in
        [("/", "text/html; charset=utf-8"), ("/f.mp4", "video/mp4"), ("/e", "application/octet-stream")]
    {
        assert_eq!(server.visit(path, &[]).await.headers()["content-type"], kind);
    }

    let part = server.visit("/f.mp4", &[("range", "bytes=65535-2100000")]).await;
    let tag = part.headers()["etag"].to_str().unwrap().to_owned();
    assert_eq!(part.headers()["content-range"], "bytes 65535-2100000/2500000");
    assert!(part.status() == 206 && part.bytes().await.unwrap() == film[65_535..=2_100_000]);
    assert!(
        server
            .visit("/f.mp4", &[("range", "bytes=1-"), ("if-range", "\"old\"")])
            .await
            .bytes()
            .await
            .unwrap()
            == film
    );
    assert_eq!(server.visit("/f.mp4", &[("if-none-match", &tag)]).await.status(), 304);
    assert_eq!(server.visit("/f.mp4", &[("range", "bytes=2500000-")]).await.status(), 416);
    let head =
        server.http.head(format!("{}/f.mp4", server.origin)).header("host", host()).send().await.unwrap();
    assert_eq!(head.headers()["content-length"], "2500000");

    for other in
        ["127.0.0.1".to_owned(), "sites.example".to_owned(), format!("a.{}", host()), host() + ".example"]
    {
        let response =
            server.http.get(format!("{}/index.html", server.origin)).header("host", &other).send().await;
        assert_eq!(response.unwrap().status(), 404, "{other}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn text_is_compressed_and_read_from_the_holders_once() {
    let server = Server::start().await;
    let script = "let count = 1;\n".repeat(100_000);
    server.sharing.publish_site(VAULT, &server.site(1, &[("app.js", script.as_bytes())])).await.unwrap();
    let gzip = ("accept-encoding", "gzip, br");
    let first = server.visit("/app.js", &[gzip]).await;
    assert_eq!(first.headers()["content-encoding"], "gzip");
    assert_eq!(first.headers()["vary"], "Accept-Encoding");
    let tag = first.headers()["etag"].to_str().unwrap().to_owned();
    let compressed = first.bytes().await.unwrap();
    assert!(compressed.len() < script.len() / 10);
    assert!(std::io::read_to_string(flate2::read::GzDecoder::new(&compressed[..])).unwrap() == script);
    let resumed = server.visit("/app.js", &[gzip, ("range", "bytes=5-"), ("if-range", &tag)]).await;
    assert!(resumed.status() == 200 && resumed.text().await.unwrap() == script);

    server.slices.0.lock().clear();
    assert_eq!(server.visit("/app.js", &[gzip]).await.bytes().await.unwrap(), compressed);
    assert_eq!(server.visit("/app.js", &[gzip, ("if-none-match", &tag)]).await.status(), 304);

    server.sharing.publish_site(VAULT, &server.site(2, &[("app.js", b"new")])).await.unwrap();
    assert_eq!(server.visit("/app.js", &[gzip, ("if-none-match", &tag)]).await.text().await.unwrap(), "new");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_application_gets_its_page_for_each_route_and_for_no_missing_script() {
    let server = Server::start().await;
    let files: [(&str, &[u8]); 3] =
        [("200.html", b"app"), ("404.html", b"lost"), ("help/index.html", b"help")];
    server.sharing.publish_site(VAULT, &server.site(1, &files)).await.unwrap();
    for (path, status, text) in [
        ("/", 200, "app"),
        ("/users/7?tab=a.b", 200, "app"),
        ("/help/", 200, "help"),
        ("/old.js", 404, "lost"),
    ] {
        assert_eq!(server.page(path).await, (status, text.into()), "{path}");
    }
    assert_eq!(server.visit("/users/ann.lee", &[("accept", "text/html,*/*")]).await.status(), 200);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_page_is_found_without_its_extension() {
    let server = Server::start().await;
    let paths = [
        ".html",
        "200.html",
        "about.html",
        "blog.html",
        "blog/first.html",
        "both.html",
        "both/index.html",
        "exact",
        "exact.html",
        "v1.2.html",
    ];
    let files = paths.map(|path| (path, path.as_bytes()));
    server.sharing.publish_site(VAULT, &server.site(1, &files)).await.unwrap();
    for (path, file) in [
        ("/about?from=home", "about.html"),
        ("/about.html", "about.html"),
        ("/blog", "blog.html"),
        ("/blog/first", "blog/first.html"),
        ("/both", "both.html"),
        ("/both/", "both/index.html"),
        ("/exact", "exact"),
        ("/v1.2", "v1.2.html"),
        ("/about/", "200.html"),
        ("/%00", "200.html"),
    ] {
        assert_eq!(server.page(path).await, (200, file.into()), "{path}");
    }
    assert_eq!(server.visit("/about", &[]).await.headers()["content-type"], "text/html; charset=utf-8");
}

#[tokio::test(flavor = "multi_thread")]
async fn versions_switch_at_once_and_never_back() {
    let server = Server::start().await;
    let paths = Vec::from_iter((0..500).map(|number| number.to_string()));
    let version = |number, text: &str| {
        server.site(number, &Vec::from_iter(paths.iter().map(|path| (&path[..], text.as_bytes()))))
    };
    let old = version(1, "old");
    let new = version(2, "new");
    server.sharing.publish_site(VAULT, &old).await.unwrap();
    // The first file is written first, and the last file last.
    let watching = async {
        until(async || {
            let (status, text) = server.page("/0").await;
            assert_eq!(status, 200);
            text == "new"
        })
        .await;
        assert_eq!(server.page("/99").await.1, "new");
    };
    tokio::join!(server.sharing.publish_site(VAULT, &new), watching).0.unwrap();
    server.sharing.publish_site(VAULT, &old).await.unwrap();
    server.sharing.publish_site(B256::ZERO, &version(3, "another vault's")).await.unwrap();
    assert_eq!(server.page("/0").await.1, "new");
    server.sharing.delete_site(VAULT, &new.name).await.unwrap();
    assert_eq!(server.page("/0").await.0, 404);

    server.sharing.publish_site(VAULT, &new).await.unwrap();
    let settings = settings(&server.origin, "https://sites.example");
    let look_alike = format!("https://{}.stranger.example/", new.name.label(VAULT)).parse().unwrap();
    assert!(remove_reported(&server.database, Some(&settings), &look_alike).await.is_err());
    remove_reported(&server.database, Some(&settings), &format!("https://{}/0", host()).parse().unwrap())
        .await
        .unwrap();
    server.sharing.delete_site(VAULT, &new.name).await.unwrap();
    assert!(server.sharing.publish_site(VAULT, &version(4, "again")).await.is_err());
    assert_eq!(server.page("/0").await.0, 410);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_used_budget_stays_used_after_a_restart() {
    let server = Server::start().await;
    let site = Site { daily_traffic: 250_000, ..server.site(1, &[("index.html", &data(100_000))]) };
    server.sharing.publish_site(VAULT, &site).await.unwrap();
    let day = || unix_now() / DAY;
    let began = day();
    let mut statuses = vec![server.page("/").await.0, server.page("/").await.0];
    let saved =
        || sqlx::query("SELECT 1 FROM index_budgets WHERE spent = 200064").fetch_optional(&server.database);
    until(async || day() != began || saved().await.unwrap().is_some()).await;
    let server = server.restart().await;
    statuses.push(server.page("/").await.0);
    let counted = server.sharing.overview(VAULT).await.unwrap().sites[0].traffic_today;
    // Budgets begin anew at midnight.
    assert!(day() != began || (statuses == [200, 200, 429] && counted == 200_064), "{statuses:?}, {counted}");
}
