//! What visitors of a site's own domain get.

use std::sync::Arc;

use axum::Router;
use axum::http::request::Parts;
use axum::response::{IntoResponse as _, Redirect, Response};
use iono_proxy::tls::Certificates;
use iono_sharing::DomainName;

use crate::failure::Failure;
use crate::server::{finish, host_of};
use crate::service::Sharing;
use crate::{domain_store, site_routes};

const METRIC_KIND: &str = "domain";

/// Port 80 answers the authority's challenges, and sends visitors to HTTPS.
pub(super) fn plain(sharing: Arc<Sharing>, served: Certificates) -> Router {
    Router::new().fallback(move |request: Parts| async move {
        let response = match served.challenge_answer(request.uri.path()) {
            Some(answer) => answer.into_response(),
            None => redirect(&sharing, &request).await.into_response(),
        };
        finish(response, METRIC_KIND)
    })
}

pub(super) fn secure(sharing: Arc<Sharing>) -> Router {
    Router::new().fallback(move |request: Parts| async move {
        finish(serve_site(sharing, request).await.into_response(), METRIC_KIND)
    })
}

async fn redirect(sharing: &Sharing, request: &Parts) -> Result<Redirect, Failure> {
    let domain = domain_of(request)?;
    label_at(sharing, &domain).await?;
    let target = request.uri.path_and_query().map_or("/", |target| target.as_str());
    Ok(Redirect::permanent(&format!("https://{domain}{target}")))
}

async fn serve_site(sharing: Arc<Sharing>, request: Parts) -> Result<Response, Failure> {
    let label = label_at(&sharing, &domain_of(&request)?).await?;
    Ok(site_routes::serve(sharing, label, request).await)
}

fn domain_of(request: &Parts) -> Result<DomainName, Failure> {
    host_of(&request.headers).and_then(|host| host.parse().ok()).ok_or(Failure::NOT_FOUND)
}

async fn label_at(sharing: &Sharing, domain: &DomainName) -> Result<String, Failure> {
    let proof = domain_store::proof(&sharing.database, domain).await?;
    Ok(proof.ok_or(Failure::NOT_FOUND)?.label)
}
