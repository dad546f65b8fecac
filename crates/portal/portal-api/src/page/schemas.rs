//! Generates `portal/schemas.json` from the types of the server's answers. `tools/sdk` makes the page's types of it.

use iono_client::{Error, governance, lease, licenses, light_nodes, market, rewards, staking, subnets};
use iono_http::openapi::schema_settings;
use serde_json::{Map, Value};

use super::{
    business, economy, functions, history, job, leases, overview, routes, runs, spending_keys, storage,
    storage_keys, vpn,
};

const FILE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../portal/schemas.json");

fn schemas_of_answers() -> Map<String, Value> {
    let mut generator = schema_settings().for_serialize().into_generator();
    generator.subschema_for::<Error>();
    generator.subschema_for::<routes::Info>();
    generator.subschema_for::<routes::Funds>();
    generator.subschema_for::<job::JobView>();
    generator.subschema_for::<overview::LeaseTotals>();
    generator.subschema_for::<leases::LeaseFacts>();
    generator.subschema_for::<leases::ListedLease>();
    generator.subschema_for::<super::market::FirstProviders>();
    generator.subschema_for::<super::market::ProviderDetails>();
    generator.subschema_for::<super::market::ProviderCheck>();
    generator.subschema_for::<history::UsePeriod>();
    generator.subschema_for::<history::BidHistory>();
    generator.subschema_for::<business::Business>();
    generator.subschema_for::<iono_lease_api::ProviderEarnings>();
    generator.subschema_for::<spending_keys::SpendingKeyRow>();
    generator.subschema_for::<storage_keys::StorageKey>();
    generator.subschema_for::<runs::NamedJob>();
    generator.subschema_for::<runs::JobDetails>();
    generator.subschema_for::<runs::JobNews>();
    generator.subschema_for::<super::templates::SizedTemplate>();
    generator.subschema_for::<super::templates::TemplatePrice>();
    generator.subschema_for::<iono_jobs::ServiceManifest>();
    generator.subschema_for::<market::Market>();
    generator.subschema_for::<super::market::OrderQuote>();
    generator.subschema_for::<market::ManifestCheck>();
    generator.subschema_for::<market::ManifestSummary>();
    generator.subschema_for::<lease::LeaseSummary>();
    generator.subschema_for::<leases::ShownLease>();
    generator.subschema_for::<lease::LeaseUsage>();
    generator.subschema_for::<iono_lease_api::LeaseEvent>();
    generator.subschema_for::<iono_lease_api::LogLine>();
    generator.subschema_for::<staking::Stakes>();
    generator.subschema_for::<subnets::SubnetProposal>();
    generator.subschema_for::<rewards::RewardStatement>();
    generator.subschema_for::<rewards::TierStanding>();
    generator.subschema_for::<governance::NetworkProposal>();
    generator.subschema_for::<economy::SponMarket>();
    generator.subschema_for::<economy::CommitteesAndCouncil>();
    generator.subschema_for::<light_nodes::LightNode>();
    generator.subschema_for::<light_nodes::LightNodeStatus>();
    generator.subschema_for::<licenses::License>();
    generator.subschema_for::<licenses::LicenseTier>();
    generator.subschema_for::<iono_functions::summary::FunctionRow>();
    generator.subschema_for::<functions::FunctionDetails>();
    generator.subschema_for::<storage::Folder>();
    generator.subschema_for::<storage::Shared>();
    generator.subschema_for::<storage::ShownVault>();
    generator.subschema_for::<iono_vpn::LocatedExit>();
    generator.subschema_for::<iono_vpn::PassReport>();
    generator.subschema_for::<vpn::ShownProfile>();
    generator.take_definitions(true)
}

/// The page takes the types that REST has too from the TypeScript package.
fn own_schemas() -> Map<String, Value> {
    let rest = crate::rest::description();
    let mut schemas = schemas_of_answers();
    schemas.retain(|name, schema| {
        assert!(
            !name.ends_with(|last: char| last.is_ascii_digit()),
            "two types of the page have the name of {name}"
        );
        let shared = rest["components"]["schemas"].get(name);
        assert!(shared.is_none_or(|shared| shared == schema), "REST has another type {name}");
        shared.is_none()
    });
    schemas
}

#[test]
fn the_committed_schemas_are_those_of_the_server() {
    let generated = format!("{:#}\n", Value::Object(own_schemas()));
    if std::env::var_os("WRITE_SCHEMAS").is_some() {
        std::fs::write(FILE, &generated).unwrap();
    }
    assert!(std::fs::read_to_string(FILE).unwrap() == generated, "the types have changed: run `tools/sdk`");
}
