//! Sizes for people.

/// Bytes in binary units, such as `1.5 GiB`.
#[expect(clippy::cast_precision_loss, reason = "only for display")]
pub fn format_bytes(bytes: u64) -> String {
    let power = (bytes.max(1).ilog2() / 10).min(4);
    match ["B", "KiB", "MiB", "GiB", "TiB"][power as usize] {
        "B" => format!("{bytes} B"),
        unit => format!("{:.1} {unit}", bytes as f64 / (1_u64 << (10 * power)) as f64),
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_largest_unit_is_used() {
        assert_eq!(
            [0, 1_023, 1_536, 5 << 30].map(super::format_bytes),
            ["0 B", "1023 B", "1.5 KiB", "5.0 GiB"]
        );
    }
}
