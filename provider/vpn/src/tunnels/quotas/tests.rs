use super::*;

#[test]
fn merged_packets_count_at_most_one_percent_less_than_their_segments() {
    // The real headers have timestamps, as Linux sends them.
    for (header, min_header) in [(52, 40), (72, 60)] {
        for segments in 2..=45 {
            let merged = header + segments * (1_420 - header);
            let split = segments * 1_420;
            let counted = with_headers(100 * merged, 100, min_header);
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

#[test]
fn a_quota_keeps_what_the_kernel_has_consumed_since_the_count() {
    let counted = Some(Quota { limit_bytes: 1_000, consumed_bytes: Some(300) });
    let unknown = Some(Quota { limit_bytes: 1_000, consumed_bytes: None });
    let anew = "delete element, delete quota, add quota, add element";
    let cases = [
        ("new", None, 700, Some(700), "add quota, add element"),
        ("used only in the tunnels", counted, 700, Some(1_000), ""),
        ("used by a proxy too", counted, 600, Some(900), "add quota"),
        ("topped up", counted, 1_700, Some(2_000), "add quota"),
        ("used up", counted, 0, None, "delete element, delete quota"),
        ("consumed by dropped packets", unknown, 1_000, Some(1_000), anew),
    ];
    for (case, present, remaining_bytes, expected_limit, expected_commands) in cases {
        let wanted = wanted_quota(present, remaining_bytes);
        assert_eq!(wanted.map(|quota| quota.limit_bytes), expected_limit, "{case}");
        let script = quota_commands(MARKED, present, wanted);
        let commands: Vec<&str> = script.lines().filter_map(|line| line.split(" inet").next()).collect();
        assert_eq!(commands.join(", "), expected_commands, "{case}");
    }
}
