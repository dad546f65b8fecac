//! What decides whether a machine can run an image: its processor, and the driver of its cards.
//!
//! An offer has one feature for each kind of its machines, such as `platform:arch=amd64,gpu=l4-24gi,cuda=12.4`.
//! Gateways and clients of every release pass features on, and ignore those that they do not know.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::GpuModel;

const FEATURE_PREFIX: &str = "platform:";
/// Largest length in bytes of a value that is read from a platform which a provider states.
const MAX_VALUE_BYTES: usize = 16;

/// What NVIDIA's container toolkit compares with an image's requirements. `None` is unknown.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(default)]
pub struct GpuDriver {
    /// The driver's version, such as `550.54.15`.
    pub version: Option<String>,
    /// The newest version of CUDA that the driver supports, such as `12.4`.
    pub cuda: Option<String>,
    /// The card's compute capability, such as `8.9`.
    pub compute_capability: Option<String>,
    /// The card's brand, such as `geforce` or `tesla`.
    pub brand: Option<String>,
}

/// One kind of machine, with one kind of its cards.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Platform {
    /// The processor as images name it, such as `amd64`; `None` is unknown.
    pub architecture: Option<String>,
    /// The model of the cards; `None` without cards.
    pub gpu: Option<GpuModel>,
    /// The driver of the cards.
    pub driver: GpuDriver,
}

impl Platform {
    /// Largest number of platforms that an offer states.
    pub const MAX_STATED: usize = 256;

    /// Encodes this platform as a feature of an offer.
    #[must_use]
    pub fn to_feature(&self) -> String {
        let values = [
            ("arch", self.architecture.as_deref()),
            ("gpu", self.gpu.as_ref().map(GpuModel::as_str)),
            ("driver", self.driver.version.as_deref()),
            ("cuda", self.driver.cuda.as_deref()),
            ("compute", self.driver.compute_capability.as_deref()),
            ("brand", self.driver.brand.as_deref()),
        ];
        let known: Vec<String> =
            values.into_iter().filter_map(|(key, value)| Some(format!("{key}={}", value?))).collect();
        format!("{FEATURE_PREFIX}{}", known.join(","))
    }

    /// Reads a feature; `None` if it states no platform. Unknown keys and malformed values are left out.
    #[must_use]
    pub fn from_feature(feature: &str) -> Option<Self> {
        let pairs = feature.strip_prefix(FEATURE_PREFIX)?;
        let value_of = |key: &str| {
            let value = pairs.split(',').find_map(|pair| pair.strip_prefix(key)?.strip_prefix('='))?;
            let is_plain =
                value.len() <= MAX_VALUE_BYTES && value.bytes().all(|byte| byte.is_ascii_graphic());
            is_plain.then(|| value.to_owned())
        };
        Some(Self {
            architecture: value_of("arch"),
            gpu: value_of("gpu").and_then(|model| model.parse().ok()),
            driver: GpuDriver {
                version: value_of("driver"),
                cuda: value_of("cuda"),
                compute_capability: value_of("compute"),
                brand: value_of("brand"),
            },
        })
    }

    /// The platforms among an offer's features.
    #[must_use]
    pub fn stated_in(features: &[String]) -> Vec<Self> {
        features.iter().filter_map(|feature| Self::from_feature(feature)).take(Self::MAX_STATED).collect()
    }
}

impl fmt::Display for Platform {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.architecture.as_deref().unwrap_or("a machine"))?;
        if let Some(model) = self.gpu.filter(|model| *model != GpuModel::ANY) {
            write!(f, " with {}", model.as_str())?;
        }
        if let Some(version) = &self.driver.version {
            write!(f, ", driver {version}")?;
        }
        if let Some(cuda) = &self.driver.cuda {
            write!(f, ", CUDA {cuda}")?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn a_platform_is_stated_as_a_feature() {
        let feature = "platform:arch=amd64,gpu=t4-16gi,driver=550.54.15,cuda=12.4,compute=7.5,brand=tesla";
        let platform = Platform::from_feature(feature).unwrap();
        assert_eq!(platform.to_feature(), feature);
        assert_eq!(platform.to_string(), "amd64 with t4-16gi, driver 550.54.15, CUDA 12.4");
        assert_eq!(Platform::from_feature("stats"), None);
        assert_eq!(Platform::from_feature("platform:later=1,arch=\u{1b}[2J"), Some(Platform::default()));
    }

    proptest! {
        #[test]
        fn a_gateway_passes_on_what_it_has_read(feature in "platform:((arch|gpu|cuda|x)=[ -~ä]{0,20},){0,5}") {
            let platform = Platform::from_feature(&feature).unwrap();
            prop_assert_eq!(Platform::from_feature(&platform.to_feature()), Some(platform));
        }
    }
}
