use super::*;

#[test]
fn only_a_valid_id_names_a_vault() {
    let id = B256::repeat_byte(7);
    for (path, expected) in [
        (format!("/v1/vaults/{id}"), Some(id)),
        (format!("/v1/vaults/{id}/commits/5"), Some(id)),
        ("/v1/vaults/photos/commits".to_owned(), None),
        ("/v1/offer".to_owned(), None),
    ] {
        assert_eq!(vault_in(&path), expected, "{path}");
    }
}
