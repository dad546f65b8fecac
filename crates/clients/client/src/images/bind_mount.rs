//! The steps of a build that make a copy in an image behave like a bind mount. They run no program of the image, which
//! may have no shell, or be for another processor.

use std::fs::File;
use std::io;
use std::path::Path;

use iono_manifest::Dockerfile;
use serde_json::{Value, json};
use tar::{EntryType, Header};

const ARCHIVE: &str = "empty.tar";
const READ_ONLY_MODE: u32 = 0o755;
/// No instruction changes the owner of a folder that exists, so everybody may write in it.
const WRITABLE_MODE: u32 = 0o777;

/// Writes into an empty folder the step that replaces the image's folder `target` by an empty one.
///
/// `ADD` unpacks an archive. A file in it replaces a folder with all its content, and a folder then replaces that file.
pub(super) fn write_emptying_step(
    folder: &Path,
    image: &str,
    target: &Path,
    is_writable: bool,
) -> io::Result<Dockerfile> {
    let (Some(parent), Some(name)) = (target.parent(), target.file_name()) else {
        return Err(io::Error::other(format!("{} cannot be replaced", target.display())));
    };
    let mut archive = tar::Builder::new(File::create(folder.join(ARCHIVE))?);
    for kind in [EntryType::Regular, EntryType::Directory] {
        let mut header = Header::new_gnu();
        header.set_entry_type(kind);
        header.set_mode(if is_writable { WRITABLE_MODE } else { READ_ONLY_MODE });
        header.set_uid(0);
        header.set_gid(0);
        header.set_size(0);
        archive.append_data(&mut header, name, io::empty())?;
    }
    archive.finish()?;

    let dockerfile = Dockerfile::in_folder(folder);
    let destination = format!("{}/", parent.to_string_lossy().trim_end_matches('/'));
    std::fs::write(&dockerfile.path, format!("FROM {image}\nADD {}\n", json!([ARCHIVE, destination])))?;
    Ok(dockerfile)
}

/// The option of `COPY` that gives the files to the service's user; `None` for root. `inspected` describes the image.
pub(super) fn owner_option(of_service: Option<&str>, inspected: &Value) -> Option<String> {
    let user = of_service.or(inspected["Config"]["User"].as_str())?;
    let name = user.split(':').next()?;
    let is_plain = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte));
    // Without a group, Docker looks for one that has the user's name.
    (is_plain && !matches!(name, "" | "0" | "root")).then(|| format!("--chown={name}:0"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn copies_belong_to_the_user_of_the_service_or_else_of_the_image() {
        for (of_service, of_image, expected) in [
            (None, "node", Some("--chown=node:0")),
            (Some("1000:50"), "node", Some("--chown=1000:0")),
            (Some("root"), "node", None),
            (None, "", None),
            (None, "a\nRUN b", None),
        ] {
            let option = owner_option(of_service, &json!({"Config": {"User": of_image}}));
            assert_eq!(option.as_deref(), expected, "{of_service:?} {of_image}");
        }
    }
}
