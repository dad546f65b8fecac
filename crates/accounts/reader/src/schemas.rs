//! Stand-ins that give JSON schemas to the types of `iono-primitives` that appear in responses. Every program links
//! that crate, so it derives no schemas itself.
#![expect(dead_code, reason = "only the schemas of these types are used")]

use schemars::JsonSchema;

/// Totals over all services and replicas.
#[derive(JsonSchema)]
pub struct Resources {
    /// Processors in thousandths of a core.
    cpu: u32,
    /// Memory in MiB.
    memory: u32,
    /// Disk in MiB, ephemeral and persistent together.
    storage: u32,
    /// Number of GPUs.
    gpus: u8,
    /// The tier of the GPUs, from 1 to 10; 0 without GPUs.
    gpu_tier: u8,
    /// The fastest class that any volume requires.
    storage_class: String,
    /// Number of ports that are exposed to the outside.
    endpoints: u8,
    /// Model of all GPUs.
    gpu_model: String,
}

/// The tiers of a provider. A missing one is unknown.
#[derive(JsonSchema)]
pub struct Attributes {
    /// Compute tier.
    compute: Option<String>,
    /// Storage class.
    storage: String,
    /// The tier of the GPUs, from 1 to 10; 0 without GPUs.
    gpu: u8,
    /// Connectivity tier.
    connectivity: Option<String>,
    /// Compliance standards.
    compliance: Vec<String>,
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;

    fn field_names(object: &Value) -> Vec<String> {
        object.as_object().unwrap().keys().cloned().collect()
    }

    fn assert_describes<Schema: JsonSchema>(value: impl serde::Serialize) {
        let schema = schemars::schema_for!(Schema).to_value();
        assert_eq!(field_names(&schema["properties"]), field_names(&serde_json::to_value(value).unwrap()));
    }

    #[test]
    fn each_schema_has_the_fields_of_its_type() {
        assert_describes::<Resources>(iono_primitives::Resources::default());
        assert_describes::<Attributes>(iono_primitives::Attributes::default());
    }
}
