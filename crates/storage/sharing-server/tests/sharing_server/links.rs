//! Claims, and the ends of links.

use alloy_primitives::B256;
use futures::future::join_all;
use iono_sharing::{Header, Link, LinkKey, LinkState, LinkUrl, download};
use iono_sharing_server::{remove_all_links, remove_reported};
use iono_time::{DAY, unix_now};
use reqwest::{Method, RequestBuilder};

use crate::server::{Server, VAULT, data, until};

impl Server {
    async fn share(&self, name: &str, plain: &[u8], downloads: u32, lifetime: u64) -> (LinkUrl, Link) {
        let key = LinkKey(rand::random());
        let header = key.seal(&Header { name: name.into(), size: plain.len() as u64 }).unwrap();
        let verifier = key.verifier();
        let content = self.store(&key.0, plain);
        let link = Link { header, sealed_key: Default::default(), verifier, content, downloads, lifetime };
        let id = self.sharing.add_link(VAULT, &link).await.unwrap().id;
        (LinkUrl { origin: self.origin.parse().unwrap(), id, key }, link)
    }

    fn claim(&self, method: Method, link: &LinkUrl, token: u128) -> RequestBuilder {
        let url = format!("{}/v1/links/{}/claims/{token:032x}", self.origin, link.id);
        self.http.request(method, url).bearer_auth(link.key.proof())
    }

    async fn status(&self, method: Method, link: &LinkUrl, token: u128) -> u16 {
        self.claim(method, link, token).send().await.unwrap().status().as_u16()
    }

    async fn states(&self) -> Vec<(LinkState, u32)> {
        self.sharing
            .overview(VAULT)
            .await
            .unwrap()
            .links
            .iter()
            .map(|link| (link.state, link.claimed))
            .collect()
    }

    async fn until_deleted(&self) {
        until(async || self.slices.0.lock().is_empty()).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn counts_are_exact_among_concurrent_claims_and_after_a_restart() {
    let server = Server::start().await;
    let (url, link) = server.share("a", b"text", 5, DAY).await;
    // Each token comes twice, as after a lost answer.
    let statuses = join_all((0..40).map(|number| server.status(Method::POST, &url, number / 2))).await;
    let mut winners =
        Vec::from_iter((0..40).filter(|at| statuses[*at as usize] == 200).map(|at: u128| at / 2));
    winners.dedup();
    assert!(winners.len() == 5 && statuses.iter().all(|status| [200, 410].contains(status)), "{statuses:?}");

    let server = server.restart().await;
    server.sharing.add_link(VAULT, &link).await.unwrap();
    assert_eq!(server.status(Method::POST, &url, 99).await, 410);
    assert_eq!(server.status(Method::GET, &url, 99).await, 410);
    for token in winners {
        assert_eq!(server.states().await, [(LinkState::Claimed, 5)]);
        for (method, status) in
            [(Method::POST, 200), (Method::GET, 200), (Method::DELETE, 204), (Method::GET, 410)]
        {
            assert_eq!(server.status(method, &url, token).await, status);
        }
    }
    server.until_deleted().await;
    assert_eq!(server.states().await, [(LinkState::Used, 5)]);
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_post_with_the_key_takes_a_download() {
    let server = Server::start().await;
    let (url, _) = server.share("a", b"text", 1, 7 * DAY).await;
    for path in [format!("l/{}", url.id), format!("v1/links/{}", url.id)] {
        let response = server.http.get(format!("{}/{path}", server.origin)).send().await.unwrap();
        assert_eq!(response.status(), 200);
        assert!(response.headers()["content-security-policy"].as_bytes().starts_with(b"default-src 'none'"));
    }
    assert_eq!(server.status(Method::GET, &url, 1).await, 410);
    assert_eq!(server.status(Method::POST, &LinkUrl { key: LinkKey([0; 32]), ..url.clone() }, 1).await, 403);
    assert_eq!(server.states().await, [(LinkState::Open, 0)]);

    let claim: serde_json::Value =
        server.claim(Method::POST, &url, 1).send().await.unwrap().json().await.unwrap();
    assert!((DAY - 600..=DAY).contains(&(claim["expires"].as_u64().unwrap() - unix_now())));
    let content = server.claim(Method::GET, &url, 1).send().await.unwrap();
    let headers = ["content-type", "x-content-type-options"].map(|name| &content.headers()[name]);
    assert_eq!(headers, ["application/octet-stream", "nosniff"]);
    // A day passes, and the claim is never finished.
    let later = "UPDATE index_claims SET expires = expires - 86400; UPDATE index_links SET readable_until = readable_until - 86400";
    sqlx::raw_sql(later).execute(&server.database).await.unwrap();
    assert_eq!(server.status(Method::GET, &url, 1).await, 410);
    server.until_deleted().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn each_end_stops_claims_and_deletes_the_copy() {
    for state in [LinkState::Expired, LinkState::Revoked, LinkState::Removed] {
        let server = Server::start().await;
        let (url, _) = server.share("a", b"text", 2, if state == LinkState::Expired { 1 } else { DAY }).await;
        server.status(Method::POST, &url, 1).await;
        assert!(server.sharing.revoke_link(B256::ZERO, url.id).await.is_err());
        match state {
            LinkState::Revoked => server.sharing.revoke_link(VAULT, url.id).await.unwrap(),
            LinkState::Removed => {
                let reported = format!("{}/l/{}", server.origin, url.id).parse().unwrap();
                assert_eq!(remove_reported(&server.database, None, &reported).await.unwrap().vault, VAULT);
                server.share("b", b"text", 1, DAY).await;
                assert_eq!(remove_all_links(&server.database).await.unwrap(), 1);
            }
            _ => {}
        }
        server.until_deleted().await;
        assert!(server.states().await.iter().all(|(found, _)| *found == state));
        assert_eq!(
            [server.status(Method::GET, &url, 1).await, server.status(Method::POST, &url, 2).await],
            [410; 2]
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_claim_has_a_traffic_budget() {
    let server = Server::start().await;
    let (url, _) = server.share("a", &data(1_000_000), 1, DAY).await;
    server.status(Method::POST, &url, 1).await;
    for _ in 0..19 {
        let content = server.claim(Method::GET, &url, 1).send().await.unwrap();
        assert_eq!(content.bytes().await.unwrap().len(), 1_000_256);
    }
    assert_eq!(server.status(Method::GET, &url, 1).await, 429);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_download_resumes_and_stays_in_its_folder() {
    let server = Server::start().await;
    let plain = data(7_000_000);
    let (url, link) = server.share("../.profile", &plain, 1, DAY).await;
    let folder = server.folder.path().join("to/");
    let second = link.content.extents[1].root;
    let whole = server.slices.0.lock().insert(second, vec![0; 3_000_000].into()).unwrap();
    assert_eq!(
        download(&url, &folder, &|_, _| {}).await.unwrap_err().message,
        "the indexer sent damaged data"
    );

    server.slices.0.lock().insert(second, whole);
    let done = download(&url, &folder, &|done, _| assert_eq!(done, 7_000_000)).await.unwrap();
    assert_eq!(done.path, folder.join("_._.profile"));
    assert!(std::fs::read(&done.path).unwrap() == plain && folder.read_dir().unwrap().count() == 1);
    server.until_deleted().await;

    let (url, _) = server.share("_._.profile", b"", 1, DAY).await;
    assert!(download(&url, &folder, &|_, _| {}).await.unwrap_err().message.ends_with("exists"));
    assert_eq!(download(&url, &folder.join("empty"), &|_, _| {}).await.unwrap().bytes, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_archive_that_cannot_be_unpacked_outlives_its_claim() {
    let server = Server::start().await;
    let (url, _) = server.share("folder/.tar", &data(2_000), 2, DAY).await;
    let folder = server.folder.path().join("to/");
    for _ in 0..2 {
        let failure = download(&url, &folder, &|_, _| {}).await.unwrap_err();
        assert!(failure.message.starts_with("cannot unpack"), "{failure}");
        sqlx::query("UPDATE index_claims SET expires = 1").execute(&server.database).await.unwrap();
    }
    assert_eq!(std::fs::read(folder.join(format!(".iono-{}.part", url.id))).unwrap(), data(2_000));
}
