//! `iono` trusts the system's certificate authorities for an RPC endpoint, and needs them only for HTTPS.

use std::sync::Arc;

use axum::response::Redirect;
use iono_testkit::Devnet;
use tokio::net::{TcpListener, TcpStream};
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::ServerConfig;
use tokio_rustls::rustls::crypto::aws_lc_rs;

use crate::person::{self, Person, Run, quick_market};

/// The chain behind TLS.
struct HttpsEndpoint {
    url: String,
    /// Its self-signed certificate, in PEM.
    certificate: String,
}

impl HttpsEndpoint {
    async fn start(devnet: &Devnet) -> Self {
        let made = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).unwrap();
        let config = ServerConfig::builder_with_provider(Arc::new(aws_lc_rs::default_provider()))
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_no_client_auth()
            .with_single_cert(vec![made.cert.der().clone()], made.signing_key.into())
            .unwrap();
        let acceptor = TlsAcceptor::from(Arc::new(config));
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("https://{}/", listener.local_addr().unwrap());
        let chain_port = devnet.anvil.port();
        tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                tokio::spawn(forward(acceptor.clone(), client, chain_port));
            }
        });
        Self { url, certificate: made.cert.pem() }
    }
}

async fn forward(acceptor: TlsAcceptor, client: TcpStream, chain_port: u16) -> std::io::Result<()> {
    let mut client = acceptor.accept(client).await?;
    let mut chain = TcpStream::connect(("127.0.0.1", chain_port)).await?;
    tokio::io::copy_bidirectional(&mut client, &mut chain).await?;
    Ok(())
}

/// Starts a server of plain HTTP that redirects every request, and returns its URL.
async fn redirect_to(target: &str) -> String {
    let redirect = Redirect::temporary(target);
    let router = axum::Router::new().fallback(move || async move { redirect });
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/", listener.local_addr().unwrap());
    tokio::spawn(axum::serve(listener, router).into_future());
    url
}

/// Reads the chain on a system that trusts only these certificates.
fn read_chain(person: &Person, rpc: &str, trusted_pem: &str) -> Run {
    let mut command = person.command(&["account", "--rpc", rpc]);
    command.env("SSL_CERT_FILE", person.write("trusted.pem", trusted_pem));
    command.env_remove("SSL_CERT_DIR");
    person::run(command.output().unwrap())
}

mod smoke {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn only_https_needs_a_certificate_that_the_system_trusts() {
        let devnet = quick_market().await;
        let ann = Person::unfunded(&devnet);
        let endpoint = HttpsEndpoint::start(&devnet).await;
        let stranger = HttpsEndpoint::start(&devnet).await;
        let redirecting_url = redirect_to(&endpoint.url).await;

        for (case, rpc, trusted_pem, works) in [
            ("HTTP without certificates", devnet.anvil.url().as_str(), "", true),
            ("a trusted certificate", &endpoint.url, &endpoint.certificate, true),
            ("a redirect to HTTPS", &redirecting_url, &endpoint.certificate, true),
            ("another certificate", &stranger.url, &endpoint.certificate, false),
            ("HTTPS without certificates", &endpoint.url, "", false),
        ] {
            let run = read_chain(&ann, rpc, trusted_pem);
            assert_eq!(run.code == 0, works, "{case}: {}", run.stderr);
            assert!(works || run.stderr.contains("certificate"), "{case}: {}", run.stderr);
        }
    }
}
