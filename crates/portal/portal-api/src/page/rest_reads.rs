//! The requests that the page shares with `iono serve`. They have the handlers of REST, with `/api` in place of `/v1`.

use std::sync::Arc;

use axum::Router;
use axum::extract::{Request, State};
use axum::routing::get;

use super::portal::{Portal, Tenant};
use crate::rest::{self, Account};

/// The paths that the page may read. It gets no others, since REST also gives out the files in containers.
const PATHS: [&str; 8] = [
    "/market",
    "/spending",
    "/leases/{lease}/stats",
    "/leases/{lease}/events",
    "/services",
    "/services/{service}",
    "/services/{service}/logs",
    "/snapshots",
];

pub(super) fn routes() -> Router<Arc<Portal>> {
    let mut router = Router::new();
    for route in rest::reads().filter(|route| PATHS.contains(&route.unversioned_path())) {
        let path = format!("/api{}", route.unversioned_path());
        let route = Arc::new(route);
        let answer = move |State(portal): State<Arc<Portal>>, Tenant(client): Tenant, request: Request| async move {
            let account = Account { client, operations: portal.operations() };
            route.read(account, request).await
        };
        router = router.route(&path, get(answer));
    }
    router
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rest_has_each_path() {
        for path in PATHS {
            assert!(rest::reads().any(|route| route.unversioned_path() == path), "{path}");
        }
    }
}
