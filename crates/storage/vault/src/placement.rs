//! Random choices by weight.

use rand::Rng;

/// Up to `count` different candidates. Each is chosen next with a chance in proportion to its weight; those without
/// weight never are.
pub fn choose<T>(
    candidates: impl IntoIterator<Item = (T, f64)>,
    count: usize,
    random: &mut impl Rng,
) -> Vec<T> {
    // Efraimidis and Spirakis: the smallest of exponential times, whose rates are the weights.
    let weighted = candidates.into_iter().filter(|(_, weight)| *weight > 0.0);
    let mut times: Vec<_> =
        weighted.map(|(item, weight)| (-(1.0 - random.random::<f64>()).ln() / weight, item)).collect();
    times.sort_by(|a, b| a.0.total_cmp(&b.0));
    times.into_iter().take(count).map(|(_, item)| item).collect()
}
