//! The requests that the page shares with `iono serve`. They have the handlers of REST, with `/api` in place of `/v1`.

use std::sync::Arc;

use axum::Router;
use axum::extract::{Request, State};
use axum::routing::get;

use super::portal::Portal;
use crate::rest::{self, Account};

/// Whose client answers a request.
#[derive(Clone, Copy)]
enum Needs {
    /// The request reads only the chain.
    Reader,
    /// The request asks a provider about a lease, which takes a client certificate.
    Tenant,
    /// The request needs the key of `iono`.
    Key,
}

/// The paths that the page may read. It gets no others, since REST also gives out the files in containers.
const PATHS: [(&str, Needs); 8] = [
    ("/market", Needs::Reader),
    ("/leases/{lease}/stats", Needs::Tenant),
    ("/leases/{lease}/events", Needs::Tenant),
    ("/spending", Needs::Key),
    ("/services", Needs::Key),
    ("/services/{service}", Needs::Key),
    ("/services/{service}/logs", Needs::Key),
    ("/snapshots", Needs::Key),
];

pub(super) fn routes() -> Router<Arc<Portal>> {
    let mut router = Router::new();
    for route in rest::reads() {
        let Some(&(path, needs)) = PATHS.iter().find(|(path, _)| *path == route.unversioned_path()) else {
            continue;
        };
        let route = Arc::new(route);
        let answer = move |State(portal): State<Arc<Portal>>, request: Request| async move {
            let connected = portal.account(request.headers()).unwrap_or_default();
            let client = match needs {
                Needs::Reader => portal.reader(connected).await?,
                Needs::Tenant => portal.tenant(connected).await?,
                Needs::Key => portal.operations()?.client().clone(),
            };
            let account = Account { client, operations: portal.operations() };
            route.read(account, request).await
        };
        router = router.route(&format!("/api{path}"), get(answer));
    }
    router
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rest_has_each_path() {
        for (path, _) in PATHS {
            assert!(rest::reads().any(|route| route.unversioned_path() == path), "{path}");
        }
    }
}
