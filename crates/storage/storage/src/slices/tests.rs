use super::*;

#[test]
fn holders_without_a_channel_are_not_called_full() {
    for (chosen, found, code, words) in [
        (2, 2, Code::Unavailable, "too few holders"),
        (5, 1, Code::Unavailable, "no channel"),
        (5, 3, Code::Full, "no room"),
    ] {
        let refusal = HolderCounts { chosen, found }.why_none_is_left(3);
        assert!(refusal.code == code && refusal.message.contains(words), "{found} of {chosen}: {refusal}");
    }
}
