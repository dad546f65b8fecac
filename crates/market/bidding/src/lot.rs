//! Random numbers that stay the same when a provider looks at an order again.

/// A provider's source of lots. The seed is secret, so that nobody can time an order to reach or to miss a provider.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Lots {
    pub(crate) seed: u64,
}

impl Lots {
    /// The lot for `subject`, evenly distributed from 0 up to 1. It is the output function of SplitMix64.
    pub(crate) fn draw(self, subject: u64) -> f64 {
        let mut mixed = self.seed.wrapping_add(subject.wrapping_mul(0x9e37_79b9_7f4a_7c15));
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^= mixed >> 31;
        let high_half = (mixed >> 32) as u32;
        f64::from(high_half) / (f64::from(u32::MAX) + 1.0)
    }
}
