//! Opens what an upload has found, and compares it with the object of its name.

use std::collections::BTreeMap;
use std::fs::Metadata;
use std::io::{self, Cursor};
use std::os::unix::ffi::OsStringExt as _;
use std::path::Path;

use iono_vault::Object;
use nix::fcntl::{OFlag, open, openat};
use nix::sys::stat::Mode;
use tokio::io::{AsyncBufRead, AsyncSeek, BufReader};

use super::attributes::{self, Attributes};
use super::names::ESCAPED_HEADER;
use super::plan::{Item, Kind};

/// So much of a local file is read at a time, since each read costs a switch of threads.
pub(crate) const FILE_BUFFER_BYTES: usize = 256 << 10;

pub(super) trait Content: AsyncBufRead + AsyncSeek + Unpin + Send {}
impl<T: AsyncBufRead + AsyncSeek + Unpin + Send> Content for T {}

/// The content of an item, and the metadata that belongs to exactly that content.
pub(super) struct Source {
    pub(super) content: Box<dyn Content>,
    pub(super) metadata: Metadata,
}

impl Source {
    /// `from` is the file or folder that the user has named.
    pub(super) async fn open(from: &Path, item: &Item) -> io::Result<Self> {
        let path = &item.path;
        match item.kind {
            Kind::Folder => Ok(Self { content: Box::new(Cursor::new([])), metadata: path.metadata()? }),
            Kind::Link => {
                let target = path.read_link()?.into_os_string().into_vec();
                Ok(Self { content: Box::new(Cursor::new(target)), metadata: path.symlink_metadata()? })
            }
            Kind::File => {
                let source = Self::of_file(open_below(from, path)?)?;
                if !source.metadata.is_file() {
                    return Err(io::Error::other("it is no regular file any more"));
                }
                Ok(source)
            }
            Kind::Stream => Self::of_file(tokio::fs::File::open(path).await?.into_std().await),
        }
    }

    fn of_file(file: std::fs::File) -> io::Result<Self> {
        let metadata = file.metadata()?;
        let content = BufReader::with_capacity(FILE_BUFFER_BYTES, tokio::fs::File::from_std(file));
        Ok(Self { content: Box::new(content), metadata })
    }

    /// The headers that the item's object has to have.
    pub(super) fn headers(&self, item: &Item, is_archive: bool) -> BTreeMap<String, String> {
        let mut headers = BTreeMap::new();
        if item.has_escaped_key {
            headers.insert(ESCAPED_HEADER.to_owned(), "1".to_owned());
        }
        if is_archive && item.kind != Kind::Stream {
            headers.insert(attributes::HEADER.to_owned(), Attributes::of_file(&self.metadata).to_header());
        }
        headers
    }

    /// Whether the object is of the same kind and size, so that it may have the same content.
    pub(super) fn resembles(&self, item: &Item, object: &Object) -> bool {
        let size = if item.kind == Kind::Folder { 0 } else { self.metadata.len() };
        let is_link = Attributes::of_object(object).is_some_and(Attributes::is_link);
        item.kind != Kind::Stream
            && size == object.size()
            && is_link == (item.kind == Kind::Link)
            && object.headers.contains_key(ESCAPED_HEADER) == item.has_escaped_key
    }
}

/// Follows no link below `from`, and waits for no pipe. A user could have put either in place of a file or its folder, so
/// that the upload takes a secret, or never ends.
pub(crate) fn open_below(from: &Path, path: &Path) -> io::Result<std::fs::File> {
    let flags = OFlag::O_NONBLOCK | OFlag::O_CLOEXEC;
    let mut opened = open(from, flags, Mode::empty())?;
    for name in path.strip_prefix(from).map_err(io::Error::other)? {
        opened = openat(&opened, name, flags | OFlag::O_NOFOLLOW, Mode::empty())?;
    }
    Ok(opened.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_named_path_may_be_a_link() {
        let root = tempfile::tempdir().unwrap();
        let path = |name: &str| root.path().join(name);
        std::fs::create_dir(path("folder")).unwrap();
        std::fs::write(path("folder/file"), "").unwrap();
        std::os::unix::fs::symlink("folder", path("link")).unwrap();

        assert!(open_below(&path("link"), &path("link/file")).is_ok());
        assert!(open_below(&path("link/file"), &path("link/file")).is_ok());
        assert!(open_below(root.path(), &path("link/file")).is_err());
    }
}
