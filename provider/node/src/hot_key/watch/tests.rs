use super::*;

#[test]
fn the_daemon_restarts_only_for_a_key_that_it_can_use() {
    let [old, new, other] = [1, 2, 3].map(Address::repeat_byte);
    for (case, in_use, registered, loaded, stored, expected) in [
        ("not signed yet", old, old, vec![old], vec![old, new], HotKeyDecision::Waiting),
        ("signed", old, new, vec![old], vec![old, new], HotKeyDecision::Restart),
        ("restarted", new, new, vec![old, new], vec![old, new], HotKeyDecision::Settled),
        ("started without the chain", new, old, vec![old, new], vec![old, new], HotKeyDecision::Restart),
        ("the old key was handed in", new, new, vec![new], vec![old, new], HotKeyDecision::Restart),
        ("the old key was dropped", new, new, vec![old, new], vec![new], HotKeyDecision::Settled),
        ("a key that is elsewhere", old, other, vec![old], vec![old, new], HotKeyDecision::Waiting),
    ] {
        assert_eq!(decide(in_use, registered, &loaded, &stored), expected, "{case}");
    }
}
