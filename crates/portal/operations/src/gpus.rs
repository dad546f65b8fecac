//! Reads what requests say of GPUs.

use iono_client::{Error, ErrorKind, Result};
use iono_primitives::GpuModel;

/// A model's name, or `any`.
pub(crate) fn gpu_model(name: &str) -> Result<GpuModel> {
    if name.eq_ignore_ascii_case("any") {
        return Ok(GpuModel::ANY);
    }
    name.parse().map_err(|error| Error::new(ErrorKind::Usage, format!("`gpu`: {error}")))
}

/// The models of a list with commas.
pub(crate) fn gpu_models(names: Option<&str>) -> Result<Vec<GpuModel>> {
    names.into_iter().flat_map(|names| names.split(',')).map(|name| gpu_model(name.trim())).collect()
}
