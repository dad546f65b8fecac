use super::*;

#[test]
fn merged_packets_count_at_most_one_percent_less_than_their_segments() {
    // The real headers have timestamps, as Linux sends them.
    for (header, least_header) in [(52, 40), (72, 60)] {
        for segments in 2..=45 {
            let merged = header + segments * (1_420 - header);
            let split = segments * 1_420;
            let counted = with_headers(100 * merged, 100, least_header);
            assert!((99 * split..=100 * split).contains(&counted), "{segments}");
        }
    }
}

#[test]
fn only_the_increase_of_a_pass_s_own_counters_is_billed() {
    let own = MARKED | 1;
    let merged = own | MERGED[0].mark_bit;
    let cases = [
        ("grown", vec![(own, 150)], 50),
        ("forgotten", vec![], 0),
        ("forgotten and begun again", vec![(own, 30)], 30),
        ("with merged packets", vec![(own, 150), (merged, 7)], 57),
        ("another pass", vec![(own, 100), (MARKED | 2, 9)], 0),
    ];
    let before = Counters::from([(own, 100)]);
    for (case, after, expected) in cases {
        assert_eq!(new_bytes(own, &before, &Counters::from_iter(after)), expected, "{case}");
    }
}
