//! Packs a folder into its archive while that is read, so it takes no disk and little memory.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use futures::stream::{self, BoxStream};
use futures::{StreamExt as _, TryStreamExt as _};
use iono_sharing::{Header, archive};
use tokio::io::AsyncReadExt as _;
use tokio_util::io::{ReaderStream, StreamReader};
use tokio_util::task::AbortOnDropHandle;

use super::Opened;
use crate::files::{FILE_BUFFER_BYTES, Member, Origin, Tree, open_below};
use crate::vault::Vault;

/// The number of members that are opened before their turn, since each object takes a round trip to a holder.
const MEMBERS_AHEAD: usize = 16;
/// A member up to this size is also read before its turn.
const SMALL_MEMBER_BYTES: u64 = 1 << 20;

type Chunks = BoxStream<'static, io::Result<Bytes>>;

pub(super) fn pack(vault: Arc<Vault>, tree: Tree) -> io::Result<Opened> {
    let mut header = Header::of_folder(&tree.name, archive::END.len() as u64);
    let top = PathBuf::from(header.file_name());
    for (path, Member { entry, .. }) in &tree.members {
        let frame_bytes = entry.head(&top.join(path))?.len() + entry.padding().len();
        header.size = header.size.saturating_add(entry.size() + frame_bytes as u64);
    }
    // Each has a task, so that its requests go on while a large member is read.
    let openings = stream::iter(tree.members).map(move |(path, member)| {
        AbortOnDropHandle::new(tokio::spawn(open_member(Arc::clone(&vault), top.clone(), path, member)))
    });
    let members = openings.buffered(MEMBERS_AHEAD).map(|opened| opened?);
    let chunks = members.try_flatten().chain(one_chunk(archive::END));
    Ok(Opened { header, data: Box::pin(StreamReader::new(chunks)) })
}

async fn open_member(vault: Arc<Vault>, top: PathBuf, path: PathBuf, member: Member) -> io::Result<Chunks> {
    let Member { entry, origin } = member;
    let head = one_chunk(entry.head(&top.join(&path))?);
    let mut content = match origin {
        None => return Ok(head),
        Some(Origin::Below(root)) => open_file(&root, &path, entry.size())
            .map_err(|error| io::Error::other(format!("{path:?}: {error}")))?,
        Some(Origin::Object(object)) => {
            let reading = async move { vault.read_object(*object, 0..entry.size()) };
            stream::once(reading).flatten().map_err(io::Error::other).boxed()
        }
    };
    if entry.size() <= SMALL_MEMBER_BYTES {
        let chunks: Vec<Bytes> = content.try_collect().await?;
        content = one_chunk(chunks.concat());
    }
    Ok(head.chain(content).chain(one_chunk(entry.padding())).boxed())
}

/// No file gives more than its size. So one that shrinks makes the whole archive too short, which fails the copy.
fn open_file(root: &Path, path: &Path, size: u64) -> io::Result<Chunks> {
    let file = open_below(root, &root.join(path))?;
    if file.metadata()?.len() != size {
        return Err(io::Error::other("it has changed meanwhile"));
    }
    let content = tokio::fs::File::from_std(file).take(size);
    Ok(ReaderStream::with_capacity(content, FILE_BUFFER_BYTES).boxed())
}

fn one_chunk(bytes: impl Into<Bytes>) -> Chunks {
    stream::iter([Ok(bytes.into())]).boxed()
}
