//! Random choices by weight.

use rand::{Rng, RngExt as _};

/// Up to `count` different candidates. Each is chosen next with a chance in proportion to its weight; those without
/// weight never are.
pub fn choose<T>(
    candidates: impl IntoIterator<Item = (T, f64)>,
    count: usize,
    random: &mut impl Rng,
) -> Vec<T> {
    // Efraimidis and Spirakis: the smallest of exponential times, whose rates are the weights.
    let mut times = Vec::new();
    for (candidate, weight) in candidates {
        if weight > 0.0 {
            let uniform = 1.0 - random.random::<f64>();
            times.push((-uniform.ln() / weight, candidate));
        }
    }
    times.sort_by(|(first, _), (second, _)| first.total_cmp(second));
    times.into_iter().take(count).map(|(_, candidate)| candidate).collect()
}
