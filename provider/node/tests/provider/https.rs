//! HTTPS for the visitors of a tenant's service: announced for names that a certificate covers, plain HTTP for all
//! others. Renewed files are used without a restart.

use std::io::Write as _;
use std::path::Path;

use iono_provider_testkit::hello;
use iono_testkit::{docker, eventually, free_port};

use crate::common::{Market, TEST_TIMEOUT};

/// Writes a new certificate for `name` as `stem.crt` and `stem.key`, and returns it as PEM.
pub(crate) fn certify(folder: &Path, stem: &str, name: &str) -> String {
    let made = rcgen::generate_simple_self_signed([name.to_owned()]).unwrap();
    std::fs::write(folder.join(format!("{stem}.crt")), made.cert.pem()).unwrap();
    std::fs::write(folder.join(format!("{stem}.key")), made.signing_key.serialize_pem()).unwrap();
    made.cert.pem()
}

/// Requests `url` from this machine, trusting only these certificates.
async fn visit(url: &str, trusted: &[&str]) -> Result<String, reqwest::Error> {
    let host = url.split("://").nth(1).unwrap().split([':', '/']).next().unwrap();
    let roots = trusted.iter().map(|pem| reqwest::Certificate::from_pem(pem.as_bytes()).unwrap());
    let client = reqwest::Client::builder().resolve(host, ([127, 0, 0, 1], 0).into()).tls_certs_only(roots);
    client.build()?.get(url).send().await?.error_for_status()?.text().await
}

#[tokio::test(flavor = "multi_thread")]
async fn https_is_announced_for_names_with_a_certificate() {
    let mut market = Market::open().await;
    let (folder, https) = (market.dir.clone(), free_port().unwrap());
    let own = certify(&folder, "own", "*.apps.localhost");
    let shop = certify(&folder, "shop", "shop.example");
    let at = folder.display();
    market.set = vec![
        format!("listen.https=127.0.0.1:{https}"),
        format!("public.certificate={at}/own.crt"),
        format!("public.certificate_key={at}/own.key"),
    ];
    let mut config = std::fs::OpenOptions::new().append(true).open(&market.instance.config).unwrap();
    let table =
        format!("[[certificate]]\nhost = 'shop.example'\nchain = '{at}/shop.crt'\nkey = '{at}/shop.key'\n");
    config.write_all(table.as_bytes()).unwrap();
    let _daemon = market.start().await;
    let mut manifest = hello("secure", 1, docker::HELLO);
    manifest.services[0].expose[0].accept = ["plain.example", "shop.example"].map(str::to_owned).to_vec();
    let ordered = market.order_manifest("secure", manifest).await;
    market.activate(&ordered).await;
    market.serve(&ordered).await;

    let (lease, client) = (ordered.lease, market.client().await);
    let urls = client.status(lease).await.unwrap().services[0].urls.clone();
    let expected = [
        format!("https://web-{lease}.apps.localhost:{https}/"),
        format!("http://plain.example:{}/", market.http),
        format!("https://shop.example:{https}/"),
    ];
    assert_eq!(urls, expected);
    for url in &urls {
        let body = visit(url, &[&own, &shop]).await.unwrap();
        assert!(body.contains("secure"), "{url}: {body}");
    }
    // Each name has its own certificate; a name without one has no valid HTTPS.
    assert!(visit(&urls[0], &[&shop]).await.is_err());
    assert!(visit(&urls[2], &[&own]).await.is_err());
    assert!(visit(&format!("https://plain.example:{https}/"), &[&own, &shop]).await.is_err());

    // Renewed files are loaded automatically.
    let renewed = certify(&folder, "shop", "shop.example");
    eventually("the renewed certificate", TEST_TIMEOUT, || async { visit(&urls[2], &[&renewed]).await.ok() })
        .await
        .unwrap();
    assert!(visit(&urls[2], &[&shop]).await.is_err());

    // A broken certificate is reported, and the previous one stays in use.
    std::fs::write(folder.join("shop.crt"), "nonsense").unwrap();
    market.until_not_ready("shop.example").await;
    assert!(visit(&urls[2], &[&renewed]).await.is_ok());
    certify(&folder, "shop", "shop.example");
    market.until_ready().await;
    market.close_and_wait(lease).await;
}
