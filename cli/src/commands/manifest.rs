//! `iono manifest check`: whether a file can be deployed, and its cost. `iono manifest get`: a lease's manifest,
//! from the stored copy or from the provider.

use std::path::Path;

use alloy::primitives::B256;
use iono_client::lease::{AgreedManifest, ManifestSource};
use iono_client::manifest::format_findings;
use iono_client::market::{ManifestCheck, ManifestSummary};
use iono_client::{ErrorKind, Result, time};
use iono_manifest::{Diagnostic, FileKind, Format};
use serde::Serialize;
use serde_json::Value;

use super::lease_name;
use crate::args::market::Manifest;
use crate::context::Context;
use crate::output::{Report, format_pairs, write_line};

/// A lease's manifest, for `--json`.
#[derive(Serialize)]
struct ManifestDocument {
    lease: u64,
    source: ManifestSource,
    manifest_hash: B256,
    salt: B256,
    /// The canonical form.
    manifest: Value,
}

/// The findings about a file, for `--json`.
#[derive(Serialize)]
struct CheckDocument {
    kind: FileKind,
    #[serde(flatten)]
    check: ManifestCheck,
}

pub(crate) async fn run(context: &Context, args: &Manifest) -> Result<Report> {
    match args {
        Manifest::Check { file, strict } => check(context, file, *strict).await,
        Manifest::Get { lease } => get(context, lease_name::number(context, lease).await?).await,
    }
}

/// Checks a manifest. Findings are the result of the check, so they go to stdout.
async fn check(context: &Context, file: &Path, strict: bool) -> Result<Report> {
    let manifest = iono_client::Manifest::from_file(file)?.strict(strict);
    let check = Box::pin(manifest.check(async { context.client().await.cloned() })).await;
    let kind = manifest.kind();
    let mut text = match &check.summary {
        Some(summary) => describe(kind, &check, summary, context.output.verbose),
        None => format_findings(file, &check.errors),
    };
    if strict && !check.warnings.is_empty() {
        text.push_str("\nrefused: with --strict a manifest has no warnings");
    }
    let status = if check.ok { 0 } else { ErrorKind::Manifest as u8 };
    Ok(Report { status, ..Report::new(&CheckDocument { kind, check }, text) })
}

fn describe(kind: FileKind, check: &ManifestCheck, summary: &ManifestSummary, verbose: bool) -> String {
    let names: Vec<String> =
        summary.services.iter().map(|service| format!("{} × {}", service.count, service.name)).collect();
    let cost = &summary.cost;
    let span = summary.duration_seconds.map(|secs| time::format_span(secs.into()));
    let language = match kind {
        FileKind::Compose => "Compose",
        FileKind::Canonical => "the manifest of a lease",
        _ => check.dialect.map_or("unknown", dialect),
    };
    let mut pairs = vec![
        ("dialect", language.to_owned()),
        ("services", names.join(", ")),
        ("resources", summary.resources.to_string()),
        ("time", span.unwrap_or_else(|| "not said; a day is taken".to_owned())),
        ("at most", format!("{}, {} in all", cost.max_rate_per_hour.exact(), cost.max_cost)),
    ];
    if !cost.conversion.is_empty() {
        pairs.push(("price", cost.conversion.clone()));
    }
    if verbose && let Some(quote) = &summary.market {
        pairs.push(("escrow needs", quote.wallet_needs.to_string()));
    }
    pairs.extend(summary.market_unknown.as_ref().map(|why| ("market", format!("not asked: {why}"))));
    let secrets = summary.missing_secrets.as_deref().unwrap_or_default();
    for (key, found) in [
        ("unavailable", check.unavailable.as_slice()),
        ("warning", check.warnings.as_slice()),
        ("missing", secrets),
    ] {
        pairs.extend(found.iter().map(|one| (key, format_finding(one))));
    }
    format_pairs(&pairs)
}

fn format_finding(one: &Diagnostic) -> String {
    format!("{}:{}: {}", one.line, one.column, one.message)
}

fn dialect(format: Format) -> &'static str {
    match format {
        Format::Icl10 => "ICL 1.0",
        Format::Akash20 => "Akash SDL 2.0",
        Format::Akash21 => "Akash SDL 2.1",
    }
}

async fn get(context: &Context, lease: u64) -> Result<Report> {
    let AgreedManifest { manifest: salted, source } = context.client().await?.lease(lease).manifest().await?;
    if source == ManifestSource::Provider {
        context.output.note("the provider returned the manifest; it is kept here again");
    }
    if !context.global.json {
        // Exactly the bytes that were hashed.
        write_line(salted.canonical())?;
        return Ok(Report::streamed(0));
    }
    let manifest: Value = serde_json::from_slice(salted.canonical()).unwrap_or(Value::Null);
    let document =
        ManifestDocument { lease, source, manifest_hash: salted.hash(), salt: salted.salt(), manifest };
    Ok(Report::new(&document, ""))
}
