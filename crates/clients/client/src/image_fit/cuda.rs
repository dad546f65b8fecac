//! What an image requires of NVIDIA's driver, read as the container toolkit reads it before it starts a container.
//!
//! A requirement has alternatives between spaces, and each of those has conditions between commas:
//! `cuda>=12.4 brand=tesla,driver>=470,driver<471`. The grammar is that of libnvidia-container's `src/cli/dsl.c`.

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use iono_primitives::platform::GpuDriver;

const OPERATOR_CHARACTERS: [char; 4] = ['<', '>', '=', '!'];
/// The spellings of "true" in Go, in which the toolkit is written.
const TRUE: [&str; 6] = ["1", "t", "T", "true", "True", "TRUE"];
/// Longer requirements are not read, since each is compared with many offers. NVIDIA's own have a few thousand bytes.
const MAX_REQUIREMENT_BYTES: usize = 16 << 10;
const MAX_REQUIREMENTS: usize = 8;
/// The lowest compute capability by major version of CUDA: 12 has dropped Kepler, and 13 Maxwell, Pascal and Volta.
const OLDEST_CARDS: [(RangeInclusive<u32>, &str); 2] = [(12..=12, "5.0"), (13..=99, "7.5")];

/// The requirements in a container's environment. All of them have to be met.
pub(super) fn requirements(environment: &BTreeMap<String, String>) -> Vec<String> {
    let value_of = |name: &str| environment.get(name).map_or("", String::as_str);
    if are_disabled(environment) {
        return Vec::new();
    }
    let is_requirement =
        |name: &str| name.starts_with("NVIDIA_REQUIRE_") && !name.starts_with("NVIDIA_REQUIRE_JETPACK");
    let mut all: Vec<String> =
        environment.iter().filter(|(name, _)| is_requirement(name)).map(|(_, value)| value.clone()).collect();
    // The toolkit takes an image without the variable to require the version that it contains.
    if value_of("NVIDIA_REQUIRE_CUDA").is_empty() && !value_of("CUDA_VERSION").is_empty() {
        let major_and_minor: Vec<&str> = value_of("CUDA_VERSION").split('.').take(2).collect();
        all.push(format!("cuda>={}", major_and_minor.join(".")));
    }
    all.retain(|requirement| requirement.len() <= MAX_REQUIREMENT_BYTES);
    all.truncate(MAX_REQUIREMENTS);
    all
}

/// The requirement that keeps out the cards for which the image's version of CUDA compiles no code. The toolkit would
/// start such a container, and its program would fail later.
pub(super) fn oldest_card(image: &str, environment: &BTreeMap<String, String>) -> Option<String> {
    let in_name = image.rsplit_once("cuda").map(|(_, rest)| rest.trim_start_matches(['-', ':']));
    let version = environment.get("CUDA_VERSION").map(String::as_str).or(in_name)?;
    let major: u32 = version.split(['.', '-', '@']).next()?.parse().ok()?;
    let (_, capability) = OLDEST_CARDS.iter().find(|(majors, _)| majors.contains(&major))?;
    (!are_disabled(environment)).then(|| format!("arch>={capability}"))
}

fn are_disabled(environment: &BTreeMap<String, String>) -> bool {
    environment.get("NVIDIA_DISABLE_REQUIRE").is_some_and(|value| TRUE.contains(&value.as_str()))
}

/// Whether a driver may meet a requirement. What the provider does not state, and what cannot be read, counts for it.
pub(super) fn may_meet(driver: &GpuDriver, requirement: &str) -> bool {
    let may_hold =
        |alternative: &str| alternative.split(',').all(|condition| holds(condition, driver) != Some(false));
    let mut alternatives = requirement.split(' ').filter(|alternative| !alternative.is_empty()).peekable();
    alternatives.peek().is_none() || alternatives.any(may_hold)
}

/// Whether a condition such as `driver>=470` holds; `None` if that cannot be told.
fn holds(condition: &str, driver: &GpuDriver) -> Option<bool> {
    let (name, rest) = condition.split_at(condition.find(OPERATOR_CHARACTERS)?);
    let required = rest.trim_start_matches(OPERATOR_CHARACTERS);
    let operator = rest.strip_suffix(required)?;
    let order = match name.to_ascii_lowercase().as_str() {
        "cuda" => compare_versions(driver.cuda.as_ref()?, required)?,
        "driver" => compare_versions(driver.version.as_ref()?, required)?,
        "arch" => compare_versions(driver.compute_capability.as_ref()?, required)?,
        "brand" if matches!(operator, "=" | "!=") => {
            driver.brand.as_ref()?.to_ascii_lowercase().cmp(&required.to_ascii_lowercase())
        }
        _ => return None,
    };
    match operator {
        "=" => Some(order.is_eq()),
        "!=" => Some(order.is_ne()),
        "<" => Some(order.is_lt()),
        "<=" => Some(order.is_le()),
        ">" => Some(order.is_gt()),
        ">=" => Some(order.is_ge()),
        _ => None,
    }
}

fn compare_versions(stated: &str, required: &str) -> Option<Ordering> {
    Some(numbers_of(stated)?.cmp(&numbers_of(required)?))
}

/// The numbers of a version without zeros at its end, so that 12 and 12.0 are equal.
fn numbers_of(version: &str) -> Option<Vec<u64>> {
    let mut numbers: Vec<u64> =
        version.split('.').map(|number| number.parse().ok()).collect::<Option<_>>()?;
    while numbers.last() == Some(&0) {
        numbers.pop();
    }
    Some(numbers)
}
