//! Brings a task's outputs here. Those of an array's task get their name only when they are whole.

use std::fs::File;
use std::io::{self, ErrorKind::NotFound};
use std::os::unix::ffi::OsStrExt as _;
use std::path::{Path, PathBuf};

use ignore::WalkBuilder;
use iono_client::{Error, ErrorContext as _, ErrorKind, Lease, Result};
use sha2::{Digest as _, Sha256};

use crate::context::Context;
use crate::event::JobEvent;
use crate::journal::{Attempt, TaskResult};
use crate::manifest::file_path;
use crate::spec::JobSpec;
use crate::task_range::JOIN_TASK;

/// The folder with the outputs of an array's join.
const JOINED: &str = "joined";

/// Whether the outputs can be written, and no folder of an earlier array is in a task's place.
pub(crate) fn check(spec: &JobSpec) -> Result<()> {
    let Some(output) = &spec.output else { return Ok(()) };
    let existing = output.local.ancestors().find(|path| path.exists()).unwrap_or(&output.local);
    tempfile::tempfile_in(existing)
        .or_fail(ErrorKind::Usage, format_args!("cannot write into {}", existing.display()))?;
    let Some(array) = &spec.array else { return Ok(()) };
    let is_task = |name: &str| {
        (array.has_join && name == JOINED)
            || name.parse().is_ok_and(|task| array.tasks.tasks().contains(&task))
    };
    let mut entries = output.local.read_dir().into_iter().flatten().flatten();
    match entries.find(|entry| entry.file_name().to_str().is_some_and(is_task)) {
        Some(entry) => Err(Error::new(
            ErrorKind::Usage,
            format!("{} exists, and is the place of a task's outputs", entry.path().display()),
        )
        .hint("choose another --out; `iono jobs resume` continues an earlier job")),
        None => Ok(()),
    }
}

/// The paths of the regular files in an output folder, in order.
pub fn output_files(folder: &Path) -> impl Iterator<Item = PathBuf> {
    let files = walk(folder).flatten().filter(|entry| entry.file_type().is_some_and(|kind| kind.is_file()));
    files.filter_map(move |entry| entry.path().strip_prefix(folder).ok().map(Path::to_owned))
}

/// The folders of an array's tasks whose download was interrupted.
pub(crate) fn unfinished(folder: &Path) -> impl Iterator<Item = PathBuf> {
    let paths = folder.read_dir().into_iter().flatten().flatten().map(|entry| entry.path());
    paths.filter(|path| path.extension().is_some_and(|extension| extension == "part"))
}

fn walk(folder: &Path) -> ignore::Walk {
    WalkBuilder::new(folder).standard_filters(false).sort_by_file_name(Ord::cmp).build()
}

/// Downloads from these nodes, and completes the result. `stdout` has hashed the task's standard output.
pub(crate) async fn fetch(
    context: &Context,
    lease: &Lease,
    ranks: &[u32],
    (attempt, stdout): (Attempt, Sha256),
    result: &mut TaskResult,
) -> Result<()> {
    let (spec, task) = (context.spec(), attempt.task);
    let mut hash = context.job.description().verified_tasks.contains(&task).then_some(stdout);
    if let Some(output) = spec.output.as_ref().filter(|_| !ranks.is_empty()) {
        let unwritable = format!("cannot write into {}", output.local.display());
        let (folder, _lock) = match spec.array {
            Some(_) => (output.local.join(format!(".{task}.part")), None),
            None => (output.local.clone(), Some(context.output_lock.lock().await)),
        };
        if spec.array.is_some() {
            remove(&folder).or_fail(ErrorKind::Setup, &unwritable)?;
        }
        std::fs::create_dir_all(&folder).or_fail(ErrorKind::Setup, &unwritable)?;
        // The leader's files replace others of their name.
        for rank in ranks.iter().rev() {
            let from = file_path(*rank, format!("{}/.", output.remote));
            let downloaded = lease.download_within(&from, &folder, context.max_output_bytes).await;
            if ranks.len() > 1 && downloaded.as_ref().is_err_and(|error| error.kind == ErrorKind::NotFound) {
                context.emit(JobEvent::NoOutputs { folder: format!("{} of node {rank}", output.remote) });
                continue;
            }
            if downloaded.is_err() && spec.array.is_some() {
                drop(remove(&folder));
            }
            for name in downloaded?.left_out {
                context.emit(JobEvent::LeftOut { name });
            }
        }
        let (saving, mut hashing) = (folder.clone(), hash);
        let saved =
            tokio::task::spawn_blocking(move || sync_and_hash(&saving, hashing.as_mut()).map(|()| hashing));
        hash =
            saved.await.or_fail(ErrorKind::Failed, "interrupted")?.or_fail(ErrorKind::Setup, &unwritable)?;
        result.digest = hash.map(|hash| hex::encode(hash.finalize()));
        if let Some(array) = &spec.array {
            let wanted = array.until_output.as_ref().map(|name| folder.join(name));
            result.has_result = wanted.is_some_and(|file| file.metadata().is_ok_and(|file| file.len() > 0));
            let name = final_name(context, attempt, result).map(|name| output.local.join(name));
            let moved = match name {
                Some(name) => remove(&name).and_then(|()| std::fs::rename(&folder, name)),
                None => remove(&folder),
            };
            moved
                .and_then(|()| File::open(&output.local)?.sync_all())
                .or_fail(ErrorKind::Setup, unwritable)?;
        }
    } else {
        result.digest = hash.map(|hash| hex::encode(hash.finalize()));
    }
    Ok(())
}

/// `None` for a repetition with the same results.
fn final_name(context: &Context, attempt: Attempt, result: &TaskResult) -> Option<PathBuf> {
    if attempt.task == JOIN_TASK {
        return Some(JOINED.into());
    }
    if !attempt.is_check {
        return Some(attempt.task.to_string().into());
    }
    let agrees =
        context.job.state().results.get(&attempt.task).is_some_and(|first| first.agrees_with(result));
    (!agrees).then(|| format!("{}.differs", attempt.task).into())
}

fn remove(folder: &Path) -> io::Result<()> {
    std::fs::remove_dir_all(folder)
        .or_else(|error| if error.kind() == NotFound { Ok(()) } else { Err(error) })
}

/// The lease is closed next, so the files have to be on the disk. The hash covers names, kinds and contents.
fn sync_and_hash(folder: &Path, mut hash: Option<&mut Sha256>) -> io::Result<()> {
    for entry in walk(folder) {
        let path = entry.map_err(io::Error::other)?.into_path();
        let (kind, mut content) = (path.symlink_metadata()?.file_type(), Sha256::new());
        if kind.is_symlink() {
            content.update(path.read_link()?.as_os_str().as_bytes());
        } else if kind.is_file() || kind.is_dir() {
            let mut file = File::open(&path)?;
            file.sync_all()?;
            if kind.is_file() && hash.is_some() {
                io::copy(&mut file, &mut content)?;
            }
        }
        if let Some(hash) = hash.as_mut().filter(|_| path != folder) {
            hash.update(path.strip_prefix(folder).unwrap_or(&path).as_os_str().as_bytes());
            hash.update([0, kind.is_file().into(), kind.is_symlink().into()]);
            hash.update(content.finalize());
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::JobPath;

    #[test]
    fn the_hash_tells_names_and_contents_apart_but_not_places() {
        let digest = |files: &[(&str, &str)]| {
            let (dir, mut hash) = (tempfile::tempdir().unwrap(), Sha256::new());
            for (name, content) in files {
                std::fs::write(dir.path().join(name), content).unwrap();
            }
            sync_and_hash(dir.path(), Some(&mut hash)).unwrap();
            hash.finalize()
        };
        let first = digest(&[("a", "1"), (".b", "2")]);
        assert_eq!(first, digest(&[(".b", "2"), ("a", "1")]));
        for other in [[("a", "1"), (".b", "3")], [("a", "1"), (".c", "2")], [("a", "12"), (".b", "")]] {
            assert_ne!(first, digest(&other));
        }
    }

    #[test]
    fn an_array_replaces_no_folder_of_the_tenant() {
        let dir = tempfile::tempdir().unwrap();
        let spec = JobSpec { output: JobPath::new(dir.path()).ok(), ..crate::spec::tests::spec() };
        std::fs::create_dir(dir.path().join("3")).unwrap();
        check(&spec).unwrap();
        std::fs::create_dir(dir.path().join("2")).unwrap();
        assert!(check(&spec).unwrap_err().message.contains("/2 exists"));
    }
}
