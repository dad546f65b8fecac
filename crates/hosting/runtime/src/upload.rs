//! Uploads of large files that continue after an interruption. A file is written beside its destination under a name
//! that stands for its content, and renamed when it is complete.
//!
//! Bytes are written at their positions, never appended, so an earlier attempt cannot spoil the partial file. It could
//! still write into the renamed file, so the caller has to end it before the next begins.
//!
//! Two shell scripts do the work inside the replica: one finds out how far an upload has come, and one writes. Where the
//! provider can open the partial file itself, it writes the bytes in place of the script. On their way to the script
//! they would pass two processes of the engine.

mod on_host;

use std::fs::File;

use futures::StreamExt as _;
use sha2::{Digest as _, Sha256};

use crate::shell::{self, ReplicaShell, StartedScript};
use crate::{ByteStream, RuntimeError};

/// An upload continues at a multiple of this.
pub const BLOCK_BYTES: u64 = 1 << 20;
/// Exit code of a script if the destination is a folder. 44 says that its folder is missing, and 127 that a program is.
const IS_FOLDER: i64 = 45;
/// Exit code of a script if the partial file lacks bytes.
const IS_SHORTER: i64 = 46;

/// Removes what other uploads to this destination have left. Prints four lines: the bytes received, size and time of
/// the destination, the free KiB, and the folder's real path. `$1` is that folder, `$2` the file's name,
/// and `$3` the name of the partial file.
///
/// `${3%-*}` is that name without the hash of the content, so the loop finds the partial files of other contents. A
/// folder that cannot be written ends the script like a missing program: either way, the file has to come in an archive.
const STATE_SCRIPT: &str = r#"
for program in stat dd chmod chown touch mv rm df; do command -v "$program" > /dev/null || exit 127; done
cd "$1" 2> /dev/null || exit 44
[ ! -d "./$2" ] || exit 45
[ -w . ] || exit 127
for other in "${3%-*}"-*.part; do [ "$other" = "$3" ] || rm -f "$other"; done
stat -c %s "$3" 2> /dev/null || echo 0
stat -c '%s %Y' "./$2" 2> /dev/null || echo
df -kP . 2> /dev/null | { read -r _; read -r _ _ _ free _; echo "$free"; }
pwd -P
"#;
/// Writes its input into the partial file, from MiB number `blocks` on. If the file then has its full size, it gets its
/// owner, time and mode, and replaces the destination. `$1` is the folder, and the first line names the other arguments.
///
/// `1<> "$part"` opens the partial file as the block's standard output, to which `dd` writes. It creates a missing file,
/// and does not empty an existing one. The block first checks that the file has all bytes before `blocks`, so that no
/// hole arises. If `dd` fails, as on a full disk, the partial file is removed.
///
/// Before it reads its input, the script prints the folder's real path on descriptor 3, which is its own standard output.
/// From then on the provider may write the partial file. The input is empty in that case, and ends when that is done.
const WRITE_SCRIPT: &str = r#"
name=$2 part=$3 blocks=$4 size=$5 mode=$6 modified=$7 owner=$8
cd "$1" 2> /dev/null || exit 44
umask 077
{
  [ "$(stat -c %s "$part")" -ge $((blocks * 1048576)) ] || exit 46
  pwd -P >&3
  dd bs=1048576 seek="$blocks" conv=notrunc || { rm -f "$part"; exit 1; }
} 3>&1 1<> "$part" || exit
[ "$(stat -c %s "$part")" = "$size" ] || exit 46
[ ! -d "./$name" ] || exit 45
chown "$owner" "$part" 2> /dev/null
touch -c -d "@$modified" "$part" 2> /dev/null
chmod "$mode" "$part" && mv -f "$part" "./$name"
"#;
/// Removes the partial file `$2` from the folder `$1`.
const DISCARD_SCRIPT: &str = r#"cd "$1" && rm -f "$2""#;

/// A file that is uploaded.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Upload {
    /// The file's absolute path in the replica.
    pub path: String,
    /// Identifies the file's content: only an upload with the same id continues this one.
    pub id: String,
    /// Size of the whole file in bytes.
    pub size: u64,
    /// The file's permission bits.
    pub mode: u32,
    /// The file's modification time, in seconds since 1970.
    pub modified: u64,
}

/// How far an upload has come.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UploadState {
    /// The byte offset at which the upload continues.
    pub offset: u64,
    /// Whether the destination has the upload's size and time already.
    pub destination_matches: bool,
    /// A message if the rest does not fit. On a writable layer it would get the replica stopped.
    pub no_space: Option<String>,
}

/// Where an upload is written in the replica.
struct Paths<'a> {
    /// The folder of the destination and of the partial file.
    folder: &'a str,
    /// The destination's name.
    name: &'a str,
    /// The partial file's name: `.iono-NAME-CONTENT.part`, with hashes of the destination's name and of size and id.
    part: String,
}

impl Upload {
    fn paths(&self) -> Paths<'_> {
        let (folder, name) = self.path.rsplit_once('/').unwrap_or_default();
        let hash = |text: &str| alloy_primitives::hex::encode(&Sha256::digest(text)[..12]);
        let part = format!(".iono-{}-{}.part", hash(name), hash(&format!("{} {}", self.size, self.id)));
        Paths { folder: if folder.is_empty() { "/" } else { folder }, name, part }
    }

    /// Converts the exit code of a script to an error.
    fn check(&self, finished: &shell::Finished) -> Result<(), RuntimeError> {
        let refused = |text: String| Err(RuntimeError::Refused(text));
        match finished.code {
            IS_FOLDER => refused(format!("`{0}` is a folder; write `{0}/` to copy into it", self.path)),
            IS_SHORTER => refused(format!("the upload of `{}` is not complete; start it again", self.path)),
            _ => finished.check(self.paths().folder),
        }
    }

    /// Finds where the upload continues; `None` if the image lacks the programs for it or its user the right, so that
    /// the file has to come in an archive.
    ///
    /// # Errors
    /// [`RuntimeError::NotFound`] for its folder, [`RuntimeError::Refused`] if a folder has its name.
    pub async fn state(&self, shell: &dyn ReplicaShell) -> Result<Option<UploadState>, RuntimeError> {
        let Paths { folder, name, part } = self.paths();
        let finished = shell::run(shell, STATE_SCRIPT, &[folder, name, &part]).await?;
        if finished.lacks_program() {
            return Ok(None);
        }
        self.check(&finished)?;
        let mut lines = finished.out.splitn(4, '\n').map(|line| line.trim_end_matches('\n'));
        let mut next_line = || lines.next().unwrap_or_default();
        let received_bytes = next_line().parse().unwrap_or(0).min(self.size);
        let destination_matches = next_line() == format!("{} {}", self.size, self.modified);
        let free_bytes = next_line().parse::<u64>().ok().map(|kib| kib.saturating_mul(1_024));
        let real_folder = next_line();

        // The engine may have a quota that the file system does not show. What is unknown is no limit.
        let quota_bytes = shell.room(real_folder).await?;
        let room_bytes = free_bytes.unwrap_or(u64::MAX).min(quota_bytes.unwrap_or(u64::MAX));
        let no_space = self.no_space_message(self.size - received_bytes, room_bytes);
        let offset = received_bytes - received_bytes % BLOCK_BYTES;
        Ok(Some(UploadState { offset, destination_matches, no_space }))
    }

    /// The message for the tenant if the bytes that are still to come do not fit.
    fn no_space_message(&self, needed_bytes: u64, room_bytes: u64) -> Option<String> {
        if needed_bytes <= room_bytes {
            return None;
        }
        let needed_mib = needed_bytes.div_ceil(1 << 20);
        let room_mib = room_bytes >> 20;
        let path = &self.path;
        Some(format!(
            "`{path}` needs {needed_mib} MiB, and {room_mib} MiB are free there; a file that it replaces stays until the end"
        ))
    }

    /// Checks that an upload can continue at `offset`, and makes its bytes fail if they go beyond the file's size.
    fn within_size(&self, offset: u64, bytes: ByteStream) -> Result<ByteStream, RuntimeError> {
        let wrong_size =
            RuntimeError::Refused(format!("the upload of `{}` does not have its stated size", self.path));
        if offset > self.size || !offset.is_multiple_of(BLOCK_BYTES) {
            return Err(wrong_size);
        }
        let mut bytes_left = self.size - offset;
        let counted = bytes.map(move |piece| {
            let piece = piece?;
            bytes_left = bytes_left.checked_sub(piece.len() as u64).ok_or_else(|| wrong_size.clone())?;
            Ok(piece)
        });
        Ok(counted.boxed())
    }

    /// Writes the bytes from `offset` on, and renames the file if it is complete then.
    ///
    /// # Errors
    /// As [`Upload::state`], [`RuntimeError::NoSpace`], and those of `bytes`. What was written stays, unless the disk
    /// is full.
    pub async fn write(
        &self,
        shell: &dyn ReplicaShell,
        offset: u64,
        bytes: ByteStream,
    ) -> Result<(), RuntimeError> {
        let bytes = self.within_size(offset, bytes)?;
        let (state, owner) = tokio::try_join!(self.state(shell), shell::process_user(shell))?;
        if let Some(why) = state.and_then(|state| state.no_space) {
            return Err(RuntimeError::NoSpace(why));
        }
        let owner = owner.unwrap_or_default();
        let Paths { folder, name, part } = self.paths();
        let [blocks, size, modified] =
            [offset / BLOCK_BYTES, self.size, self.modified].map(|n| n.to_string());
        let mode = format!("{:o}", self.mode & 0o7777);
        let owner = format!("{}:{}", owner.uid, owner.gid);
        let arguments = [folder, name, &part, &blocks, &size, &mode, &modified, &owner];

        let mut script = StartedScript::start(shell, WRITE_SCRIPT, &arguments).await?;
        let file_on_host = match script.first_line().await? {
            Some(real_folder) => shell.open_on_host(&format!("{real_folder}/{part}")).await,
            None => None,
        };
        // Another upload may have replaced the file that the script has checked, and a shorter one would get a hole.
        let has_earlier_bytes = |file: &File| file.metadata().is_ok_and(|metadata| metadata.len() >= offset);
        let input = match file_on_host.filter(has_earlier_bytes) {
            Some(file) => on_host::write_in_place_of_input(file, offset, bytes),
            None => bytes,
        };
        let finished = script.finish(input).await;
        if matches!(finished, Err(RuntimeError::NoSpace(_))) {
            // The tenant has to hear of the full disk, also if the partial file stays.
            drop(shell::run(shell, DISCARD_SCRIPT, &[folder, &part]).await);
        }
        self.check(&finished?)
    }
}
