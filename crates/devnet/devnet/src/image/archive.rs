//! Writes the image's file system as the archive that `docker import` takes.

use std::collections::HashMap;
use std::fs::File;
use std::io::{self, BufWriter, Write as _};
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use tar::{Builder, EntryType, Header};

use super::contents::Contents;

const USERS: &str = "root:x:0:0:root:/root:/bin/sh\nnobody:x:65534:65534:nobody:/tmp:/bin/sh\n";
const GROUPS: &str = "root:x:0:\nnogroup:x:65534:\n";

type Archive = Builder<BufWriter<File>>;

pub(super) fn write(contents: &Contents, file: &Path) -> io::Result<()> {
    let mut archive = Builder::new(BufWriter::new(File::create(file)?));
    archive.append_data(&mut header(EntryType::Directory, 0o1777, 0), "tmp", io::empty())?;
    archive.append_data(&mut header(EntryType::Directory, 0o700, 0), "root", io::empty())?;
    for (path, text) in [("etc/passwd", USERS), ("etc/group", GROUPS)] {
        archive.append_data(
            &mut header(EntryType::Regular, 0o644, text.len() as u64),
            path,
            text.as_bytes(),
        )?;
    }
    add_programs(&mut archive, contents)?;
    // Scripts begin with `#!/usr/bin/env`.
    archive.append_link(&mut header(EntryType::Symlink, 0o777, 0), "usr/bin", "/bin")?;
    for library in &contents.libraries {
        add_file(&mut archive, library.strip_prefix("/").unwrap_or(library), library)?;
    }
    archive.into_inner()?.flush()
}

/// Adds the image's programs to its archive. On some systems all tools are one large program with many names. It is
/// stored once.
fn add_programs(archive: &mut Archive, contents: &Contents) -> io::Result<()> {
    let mut stored_names = HashMap::new();
    for (name, source) in &contents.programs {
        let path = Path::new("bin").join(name);
        let file = source.metadata()?;
        let stored_name = *stored_names.entry((file.dev(), file.ino())).or_insert(name);
        if stored_name == name {
            add_file(archive, &path, source)?;
        } else {
            archive.append_link(&mut header(EntryType::Symlink, 0o777, 0), path, stored_name)?;
        }
    }
    Ok(())
}

fn add_file(archive: &mut Archive, path: &Path, source: &Path) -> io::Result<()> {
    let file = File::open(source)?;
    let size = file.metadata()?.len();
    archive.append_data(&mut header(EntryType::Regular, 0o755, size), path, file)
}

fn header(kind: EntryType, mode: u32, size: u64) -> Header {
    let mut header = Header::new_gnu();
    header.set_entry_type(kind);
    header.set_mode(mode);
    header.set_size(size);
    header.set_uid(0);
    header.set_gid(0);
    header.set_mtime(0);
    header
}
