//! A service's gateway against HAProxy. Both sides have the same two hops: the client speaks TLS to the proxy, which
//! checks an API key, and the proxy keeps plain TCP connections to one server. [`request_path`] measures a real service,
//! which has a provider's lease API in place of the second hop.

mod first_token;
mod proxies;
mod rates;
pub(crate) mod request_path;
mod standalone;

use anyhow::Result;
use iono_testkit::free_port;

use self::proxies::Proxies;
use self::rates::{Contest, answering_location};
pub(crate) use self::standalone::run_if_child;
use crate::figure::Figure;
use crate::nginx::Nginx;

const API_KEY: &str = "iono-0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef";
const DOMAIN: &str = "gateway.example";
const MIN_RATIO: f64 = 0.9;

pub(crate) async fn measure() -> Result<Vec<Figure>> {
    let mut figures = measure_rates().await?;
    figures.extend(first_token::measure().await?);
    Ok(figures)
}

async fn measure_rates() -> Result<Vec<Figure>> {
    let dir = tempfile::tempdir()?;
    let port = free_port()?;
    let server = format!("server {{ listen 127.0.0.1:{port}; {} }}", answering_location());
    let _server = Nginx::start(dir.path(), "server", 1, &server)?;
    let proxies = Proxies::start(port).await?;
    let contest = Contest {
        prefix: "gateway",
        ours: proxies.gateway.way("gateway"),
        haproxy: proxies.haproxy.way("HAProxy"),
        api_key: API_KEY,
        min_ratio: MIN_RATIO,
    };
    contest.measure().await
}
