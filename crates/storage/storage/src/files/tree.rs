//! Finds the files and folders that are sent when a folder is shared by a download link. The folder is on this machine
//! or in the vault.

use std::collections::BTreeMap;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use futures::TryStreamExt as _;
use iono_client::{Error, ErrorContext as _, ErrorKind, Result};
use iono_sharing::archive::{self, Entry};
use iono_vault::{Object, ObjectName};

use super::attributes::Attributes;
use super::download::{Destination, destination_in_tree};
use super::folder_prefix;
use super::names::ESCAPED_HEADER;
use crate::stage::now;
use crate::vault::Vault;

/// A folder with all that is below it.
pub(crate) struct Tree {
    pub(crate) name: String,
    /// The members by their paths below the folder. The folder itself has the empty path.
    pub(crate) members: BTreeMap<PathBuf, Member>,
    /// What is left out, each with its reason.
    pub(crate) skipped: Vec<String>,
}

pub(crate) struct Member {
    pub(crate) entry: Entry,
    /// Where its content is. A folder has none.
    pub(crate) origin: Option<Origin>,
}

pub(crate) enum Origin {
    /// The member is a file below this folder of this machine.
    Below(Arc<Path>),
    Object(Box<Object>),
}

impl Member {
    fn folder() -> Self {
        Self { entry: Entry::folder(now()), origin: None }
    }

    fn file(size: u64, attributes: Attributes, origin: Origin) -> Self {
        let modified = attributes.modified_seconds.try_into().unwrap_or(0);
        Self { entry: Entry::file(size, attributes.mode, modified), origin: Some(origin) }
    }

    fn object(object: Object) -> Self {
        if let Some(attributes) = Attributes::of_object(&object) {
            return Self::file(object.size(), attributes, Origin::Object(Box::new(object)));
        }
        let entry = Entry::file(object.size(), iono_files::OWNER_ONLY, object.modified);
        Self { entry, origin: Some(Origin::Object(Box::new(object))) }
    }
}

impl Tree {
    /// Leaves out symbolic links, since they may lead anywhere.
    pub(crate) fn of_folder(folder: &Path) -> Result<Self> {
        let cannot_read = format!("cannot read the folder {}", folder.display());
        folder.read_dir().or_fail(ErrorKind::Usage, &cannot_read)?;
        let root: Arc<Path> = folder.canonicalize().or_fail(ErrorKind::Usage, &cannot_read)?.into();
        let mut tree = Self::named(&root.file_name().unwrap_or_default().to_string_lossy());
        for found in ignore::WalkBuilder::new(&root).standard_filters(false).build() {
            let found = found.or_fail(ErrorKind::Failed, &cannot_read)?;
            let metadata = found.metadata().or_fail(ErrorKind::Failed, &cannot_read)?;
            let path = found.path().strip_prefix(&root).or_fail(ErrorKind::Failed, &cannot_read)?;
            if metadata.is_dir() {
                tree.add(path, Member::folder())?;
            } else if metadata.is_file() {
                let origin = Origin::Below(Arc::clone(&root));
                tree.add(path, Member::file(metadata.size(), Attributes::of_file(&metadata), origin))?;
            } else {
                tree.skip(path, "is a link or a special file")?;
            }
        }
        Ok(tree)
    }

    /// Takes the objects below a name, with the paths that a download would give them.
    pub(crate) async fn of_objects(vault: &Vault, folder: &ObjectName) -> Result<Self> {
        let key_prefix = folder_prefix(folder);
        let prefix = format!("{}/{key_prefix}", folder.bucket());
        let mut tree = Self::named(prefix.trim_end_matches('/').rsplit('/').next().unwrap_or_default());
        let mut entries = vault.entries(&prefix);
        while let Some(entry) = entries.try_next().await? {
            let object = vault.object(&entry.name).await?.ok_or_else(|| vault.missing(&entry.name))?;
            let is_link = Attributes::of_object(&object).is_some_and(Attributes::is_link);
            let is_escaped = object.headers.contains_key(ESCAPED_HEADER);
            match destination_in_tree(&entry, &key_prefix, Path::new(""), is_escaped) {
                Destination::Folder(path) => tree.add(&path, Member::folder())?,
                Destination::File(path) if is_link => tree.skip(&path, "is a link")?,
                Destination::File(path) => tree.add(&path, Member::object(object))?,
                Destination::Outside => {
                    tree.skip(Path::new(entry.name.key()), "is no path within the folder")?
                }
            }
        }
        if tree.members.is_empty() {
            let why = format!("neither this machine nor the vault has files in {prefix}");
            return Err(Error::new(ErrorKind::NotFound, why));
        }
        Ok(tree)
    }

    fn named(name: &str) -> Self {
        Self { name: name.to_owned(), members: BTreeMap::new(), skipped: Vec::new() }
    }

    /// Adds the folders above the member too. A vault can have an object with the name of a folder, and lists it first.
    fn add(&mut self, path: &Path, member: Member) -> Result<()> {
        if !archive::is_path(path) {
            return self.skip(path, "has more than 1,024 bytes, or a name of more than 255");
        }
        let folders = path.ancestors().skip(1).map(|folder| (folder, Member::folder()));
        for (path, member) in folders.chain([(path, member)]) {
            let replaced = self.members.insert(path.to_owned(), member);
            if replaced.is_some_and(|replaced| replaced.entry.size() > 0) {
                self.skip(path, "is an object with the name of a folder")?;
            }
        }
        self.require_room()
    }

    fn skip(&mut self, path: &Path, why: &str) -> Result<()> {
        self.skipped.push(format!("{path:?} {why}"));
        self.require_room()
    }

    fn require_room(&self) -> Result<()> {
        let below_folder = self.members.len().saturating_sub(1);
        if below_folder + self.skipped.len() <= archive::MAX_ENTRIES {
            return Ok(());
        }
        Err(Error::new(ErrorKind::Usage, "a link has at most 100,000 files and folders")
            .hint("nothing was sent; pack the folder with tar or zip, and share that file"))
    }
}
