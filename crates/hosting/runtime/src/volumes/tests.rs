use super::*;

#[test]
fn only_paths_within_the_folder_are_moved() {
    for (path, expected) in [
        ("db/0/data", Some("top")),
        ("db/0/data/a/b", Some("top/a/b")),
        ("db/0/database", None),
        ("db/0/data/../other", None),
        ("/db/0/data/a", None),
    ] {
        let moved = moved_path(Path::new(path), Path::new("db/0/data"), Path::new("top"));
        assert_eq!(moved.ok(), expected.map(PathBuf::from), "{path}");
    }
}

#[tokio::test]
async fn an_error_after_the_end_of_an_archive_is_not_lost() {
    let pieces = [Ok(Bytes::from_static(&END)), Err(RuntimeError::Refused("permission denied".to_owned()))];
    let part = moved(stream::iter(pieces).boxed(), "a".into(), "b".into());
    let error = part.try_collect::<Vec<_>>().await.unwrap_err();
    assert!(error.to_string().contains("permission denied"), "{error}");
}
