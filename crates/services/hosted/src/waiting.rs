//! What a host does between the start of its container and the arrival of its service.

use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use axum::Router;
use axum::http::StatusCode;
use iono_client::{ErrorContext as _, ErrorKind, Result};
use iono_controller::Folder;
use iono_controller::folder::DESCRIPTION_FILE;
use iono_http::{ConnectionLimits, Http1, Protocol, Server};
use iono_tasks::Periodic;
use tokio::net::TcpListener;

use crate::manifest::PORT;

const POLL_PAUSE: Duration = Duration::from_millis(200);
const HEADER_TIMEOUT: Duration = Duration::from_secs(60);

/// Returns when the folder has a description, which is delivered last. Until then it answers at the gateway's address,
/// since a lease whose port is silent counts as one that has failed to start.
pub async fn wait_for_delivery(folder: &Folder) -> Result<()> {
    // A copy into a container needs the folders to exist.
    iono_private_files::private_dir(&folder.images())?;
    let description = folder.path().join(DESCRIPTION_FILE);
    if description.exists() {
        return Ok(());
    }
    let listen = SocketAddr::from((Ipv4Addr::UNSPECIFIED, PORT));
    let listener = TcpListener::bind(listen).await;
    let listener = listener.or_fail(ErrorKind::Setup, format_args!("cannot listen on {listen}"))?;
    // Its only client is the provider's router, which has the limits.
    let mut server = Server::new(listener, ConnectionLimits::NONE);
    // The status is 404, since clients would take 503 for the answer of the provider's router, which means that the
    // container does not answer.
    let router =
        Router::new().fallback(async || (StatusCode::NOT_FOUND, "The service is being installed.\n"));
    let protocol = Protocol::Http1(Http1 { header_timeout: HEADER_TIMEOUT, max_buffer_bytes: None });
    let delivery = async {
        let mut polls = Periodic::starting_now(POLL_PAUSE);
        while polls.next().await && !description.exists() {}
    };
    tokio::select! {
        () = server.serve(router, protocol) => {}
        () = delivery => {}
    }
    Ok(())
}
