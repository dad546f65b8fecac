//! Access to light nodes through their provider's endpoint (SP-33). The server name in the TLS handshake selects
//! the light node, and the provider forwards the connection without decrypting it.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use futures::future::BoxFuture;
use iono_primitives::LightNodeId;
use rustls::server::Acceptor;
use tokio::net::TcpStream;

/// Suffix of the server names. They are not in the DNS; only the provider's endpoint interprets them.
const SUFFIX: &str = ".light-node.ionosphere";
/// Maximum size of a TLS client hello, in bytes. In longer ones the server name is ignored.
const MAX_CLIENT_HELLO: usize = 16 * 1024;
/// Time between checks for the rest of a client hello.
const PEEK_INTERVAL: Duration = Duration::from_millis(5);

/// The TLS server name of a light node's lease API.
#[must_use]
pub fn light_node_name(fizz: LightNodeId) -> String {
    format!("fizz-{fizz}{SUFFIX}")
}

/// The light node that a server name refers to, if any.
#[must_use]
pub fn named_light_node(name: &str) -> Option<LightNodeId> {
    name.strip_suffix(SUFFIX)?.strip_prefix("fizz-")?.parse().ok().filter(|fizz| *fizz != LightNodeId(0))
}

/// Forwards tenants' connections to light nodes.
pub trait LightNodes: Send + Sync {
    /// Forwards a connection from which nothing was read yet, until it is closed.
    fn carry(&self, fizz: LightNodeId, tenant: TcpStream, address: SocketAddr) -> BoxFuture<'static, ()>;
}

/// The light node that a connection's client hello names. Only peeks at the data.
pub(crate) async fn requested_light_node(tenant: &TcpStream) -> io::Result<Option<LightNodeId>> {
    let mut bytes = vec![0; MAX_CLIENT_HELLO];
    let mut seen = 0;
    loop {
        let available = tenant.peek(&mut bytes).await?;
        if available == 0 {
            return Ok(None);
        }
        if available == seen {
            tokio::time::sleep(PEEK_INTERVAL).await;
            continue;
        }
        seen = available;
        let mut acceptor = Acceptor::default();
        acceptor.read_tls(&mut &bytes[..available])?;
        match acceptor.accept() {
            Ok(Some(accepted)) => {
                return Ok(accepted.client_hello().server_name().and_then(named_light_node));
            }
            Ok(None) if available < MAX_CLIENT_HELLO => {}
            // The server handles invalid handshakes itself.
            Ok(None) | Err(_) => return Ok(None),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_stands_for_one_light_node() {
        assert_eq!(named_light_node(&light_node_name(LightNodeId(12))), Some(LightNodeId(12)));
        let others = ["provider.example.org", "fizz-0.light-node.ionosphere", "fizz-.light-node.ionosphere"];
        for other in
            others.iter().chain(&["fizz-1.light-node.ionosphere.example", "12.light-node.ionosphere"])
        {
            assert_eq!(named_light_node(other), None, "{other}");
        }
    }
}
