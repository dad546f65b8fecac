use std::assert_matches;

use bytes::Bytes;

use super::*;

fn archive() -> Vec<u8> {
    let mut builder = tar::Builder::new(Vec::new());
    let mut header = tar::Header::new_gnu();
    header.set_uid(1_000);
    header.set_gid(1_000);
    header.set_mode(0o600);
    header.set_size(5);
    header.set_username("ann").unwrap();
    builder.append_data(&mut header, "tree/token", &b"token"[..]).unwrap();
    header.set_size(3);
    builder.append_data(&mut header, format!("tree/{}", "long/".repeat(60)), &b"abc"[..]).unwrap();
    header.set_entry_type(EntryType::Symlink);
    header.set_size(0);
    builder.append_link(&mut header, "tree/link", "token").unwrap();
    builder.into_inner().unwrap()
}

fn stream_of(bytes: &[u8]) -> ByteStream {
    let pieces: Vec<_> = bytes.chunks(1_000).map(|piece| Ok(Bytes::copy_from_slice(piece))).collect();
    futures::stream::iter(pieces).boxed()
}

fn chown(bytes: &[u8]) -> ByteStream {
    rewrite(stream_of(bytes), |mut entry, builder| {
        entry.chown(UserIds { uid: 999, gid: 7 });
        entry.append_to(builder)
    })
}

async fn collect(archive: ByteStream) -> Result<Vec<u8>, RuntimeError> {
    archive.try_fold(Vec::new(), async |all, piece| Ok([all, piece.to_vec()].concat())).await
}

async fn pass(bytes: &[u8]) -> Result<Vec<u8>, RuntimeError> {
    collect(chown(bytes)).await
}

#[tokio::test(flavor = "multi_thread")]
async fn all_files_get_the_new_owner_and_keep_their_content() {
    let passed = pass(&archive()).await.unwrap();
    let mut archive = tar::Archive::new(passed.as_slice());
    let mut seen = Vec::new();
    for entry in archive.entries().unwrap() {
        let mut entry = entry.unwrap();
        let header = entry.header();
        assert_eq!((header.uid().unwrap(), header.gid().unwrap()), (999, 7));
        assert_eq!((header.mode().unwrap(), header.username().unwrap()), (0o600, Some("")));
        let link = entry.link_name().unwrap().map(|link| link.display().to_string());
        let (path, mut text) = (entry.path().unwrap().display().to_string(), String::new());
        entry.read_to_string(&mut text).unwrap();
        seen.push((path.len(), text, link));
    }
    assert_eq!(
        seen,
        [
            (10, "token".to_owned(), None),
            (304, "abc".to_owned(), None),
            (9, String::new(), Some("token".to_owned()))
        ]
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn invalid_and_truncated_archives_are_refused() {
    assert_eq!(pass(b"").await.unwrap().len(), 1_024, "an empty one stays empty");
    assert_matches!(pass(&[7; 2_000]).await, Err(RuntimeError::Refused(_)));
    let whole = archive();
    assert_matches!(pass(&whole[..600]).await, Err(RuntimeError::Refused(_)));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_truncated_file_is_not_filled_up_with_zeros() {
    let pieces: Vec<_> = chown(&archive()[..512 + 3]).collect().await;
    let passed: usize = pieces.iter().flatten().map(Bytes::len).sum();
    assert_eq!(passed, 512 + 3);
    assert!(pieces.last().unwrap().is_err());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_huge_name_is_refused() {
    let (mut builder, mut header) = (tar::Builder::new(Vec::new()), tar::Header::new_gnu());
    header.set_size(0);
    builder.append_data(&mut header, "x".repeat(2 << 20), &[][..]).unwrap();
    assert!(pass(&builder.into_inner().unwrap()).await.unwrap_err().to_string().contains("1 MiB"));
}

#[tokio::test(flavor = "multi_thread")]
async fn known_bytes_are_replaced_by_their_digest() {
    for (known, skipped, rest) in [(2, "to", "ken"), (5, "token", ""), (9, "token", "")] {
        let known = BTreeMap::from([("tree/token".to_owned(), known), ("tree/link".to_owned(), 1)]);
        let passed = collect(without_known(stream_of(&archive()), known)).await.unwrap();
        let mut archive = tar::Archive::new(passed.as_slice());
        let contents = archive.entries().unwrap().map(|entry| {
            let mut content = Vec::new();
            entry.unwrap().read_to_end(&mut content).unwrap();
            content
        });
        let first = [&Sha256::digest(skipped)[..], rest.as_bytes()].concat();
        assert_eq!(contents.collect::<Vec<_>>(), [first, b"abc".to_vec(), Vec::new()]);
    }
}
