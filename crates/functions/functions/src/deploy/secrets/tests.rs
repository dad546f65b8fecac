use super::Place::{Anywhere, At, BlockedBy};
use super::*;

/// Each word is a node, and each of its letters a secret. `?` is a manifest that is lost.
fn manifests(text: &str) -> Vec<Option<Secrets>> {
    let secrets = |word: &str| -> Secrets {
        word.char_indices().map(|(index, letter)| (format!("KEY{index}"), Secret::new(letter))).collect()
    };
    text.split_whitespace().map(|word| (word != "?").then(|| secrets(word))).collect()
}

fn plan(text: &str) -> Vec<Secrets> {
    manifests(text).into_iter().flatten().collect()
}

#[test]
fn an_own_secret_stays_with_the_provider_that_has_seen_it() {
    // The earlier nodes are at the providers 1, 2 and 3. The place is that of the first planned node.
    for (case, earlier, planned, taken, replaced, expected) in [
        ("a first deployment", "", "a b c", vec![], vec![], Anywhere),
        ("an update", "a b c", "a b c", vec![], vec![], At(1)),
        ("a list in another order", "a b c", "c a b", vec![], vec![], At(3)),
        ("a new secret", "a b c", "d b c", vec![], vec![], Anywhere),
        ("a shared secret", "a a a", "a a a", vec![], vec![], Anywhere),
        ("a new shared one beside it", "ax bx cx", "ay by cy", vec![], vec![], At(1)),
        ("one that was shared", "a a a", "a b c", vec![1], vec![], At(2)),
        ("a single node", "a", "a", vec![], vec![], Anywhere),
        ("the owner's consent", "a b c", "a b c", vec![], vec![1], Anywhere),
        ("consent for another", "a b c", "a b c", vec![], vec![2], At(1)),
        ("another computer", "? ? ?", "a b c", vec![], vec![], At(1)),
        ("the provider has another node", "a b c", "a b c", vec![1], vec![], BlockedBy(1)),
        ("secrets of two providers", "ax by cz", "ay bx cz", vec![], vec![], BlockedBy(2)),
        ("a withheld manifest", "? a c", "a b c", vec![2], vec![], BlockedBy(2)),
        ("a new secret for a lost manifest", "? b c", "d b c", vec![], vec![1], Anywhere),
        ("a secret of two nodes", "b a a", "a a b", vec![2], vec![], At(3)),
        ("the one that is not replaced", "a a b", "a a b", vec![], vec![1], At(2)),
        ("the one that is replaced", "a a b", "a a b", vec![1], vec![2], Anywhere),
        ("a secret for one more node", "b a c", "a a c", vec![2], vec![], Anywhere),
        ("one of two nodes and one of its own", "ax ay bz", "ay ax bz", vec![], vec![], At(2)),
    ] {
        let informed_providers: Vec<InformedProvider> = manifests(earlier)
            .into_iter()
            .enumerate()
            .map(|(node, secrets)| InformedProvider { provider: node as u32 + 1, node: Some(node), secrets })
            .collect();
        assert_eq!(place_of(&plan(planned), 0, &informed_providers, &taken, &replaced), expected, "{case}");
    }
}

#[test]
fn a_repair_lends_no_node_the_secret_of_another() {
    for (known, expected) in [
        ("a b c", Some("a b c")),
        ("a ? a", Some("a a a")),
        ("a ? c", None),
        ("a ? ?", None),
        ("a a ? ?", None),
        ("? ? ?", None),
    ] {
        assert_eq!(fill_in_lost(&manifests(known), true).ok(), expected.map(plan), "{known}");
    }
    assert_eq!(fill_in_lost(&manifests("?"), false).unwrap(), [Secrets::new()]);
}

#[test]
fn the_first_format_is_repaired_while_any_manifest_is_left() {
    assert_eq!(lend_to_lost(&manifests("? a")).unwrap(), plan("a a"));
    assert!(lend_to_lost(&manifests("? ?")).is_err());
}
