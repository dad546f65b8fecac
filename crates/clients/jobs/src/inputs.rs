//! Brings a job's inputs to its nodes, without what `.gitignore` names.

use std::collections::HashSet;
use std::fs::File;
use std::path::{Path, PathBuf};

use ignore::WalkBuilder;
use iono_client::size::format_bytes;
use iono_client::{Error, ErrorContext as _, ErrorKind, Lease, Result};

use crate::manifest::{PARTS_FOLDER, file_path};
use crate::node;
use crate::spec::JobSpec;

/// Whether they can be read, and fit the disk.
pub(crate) fn check(spec: &JobSpec, disk_bytes: u64) -> Result<()> {
    let mut bytes = 0;
    // One of a bucket is checked again when it has been fetched.
    for input in spec.inputs.iter().filter(|input| input.bucket.is_none() || input.local.exists()) {
        let output = spec.output.as_ref().map(|output| output.local.clone());
        let paths = list(&input.local, output, spec.uses_gitignore && input.bucket.is_none())?;
        for path in paths.iter().filter(|path| path.symlink_metadata().is_ok_and(|file| file.is_file())) {
            let file = File::open(path).and_then(|file| file.metadata());
            bytes += file
                .or_fail(ErrorKind::Usage, format_args!("cannot read the input {}", path.display()))?
                .len();
        }
    }
    if bytes > disk_bytes {
        let why =
            format!("the inputs have {}, and the disk {}", format_bytes(bytes), format_bytes(disk_bytes));
        return Err(Error::new(ErrorKind::Usage, why).hint("raise --disk, or leave files out by .gitignore"));
    }
    Ok(())
}

pub(crate) async fn upload(lease: &Lease, spec: &JobSpec, rank: u32) -> Result<()> {
    if spec.inputs.is_empty() {
        return Ok(());
    }
    let folders = spec.inputs.iter().filter_map(|input| Some(input.remote.rsplit_once('/')?.0));
    node::output_of(lease, rank, ["mkdir", "-p"].into_iter().chain(folders)).await?;
    for input in &spec.inputs {
        let (root, output) = (input.local.clone(), spec.output.as_ref().map(|output| output.local.clone()));
        let uses_gitignore = spec.uses_gitignore && input.bucket.is_none();
        let listed = tokio::task::spawn_blocking(move || list(&root, output, uses_gitignore)).await;
        let paths = listed.or_fail(ErrorKind::Failed, "interrupted")??;
        lease
            .upload_filtered(&input.local, &file_path(rank, &input.remote), move |path| paths.contains(path))
            .await?;
    }
    Ok(())
}

/// Brings the outputs of an array's tasks to the first node of the lease that joins them.
pub(crate) async fn upload_parts(lease: &Lease, spec: &JobSpec) -> Result<()> {
    let (Some(output), Some(array)) = (&spec.output, &spec.array) else { return Ok(()) };
    let root = std::fs::create_dir_all(&output.local).and_then(|()| output.local.canonicalize());
    let root = root.or_fail(ErrorKind::Setup, format_args!("cannot read {}", output.local.display()))?;
    let (top, tasks) = (root.clone(), array.tasks.tasks().clone());
    let is_part = move |path: &Path| {
        let first = path.strip_prefix(&top).ok().and_then(|inner| inner.iter().next());
        first.is_none_or(|name| {
            name.to_str().and_then(|name| name.parse().ok()).is_some_and(|task| tasks.contains(&task))
        })
    };
    lease.upload_filtered(&root, &file_path(0, PARTS_FOLDER), is_part).await.map(drop)
}

/// The paths below `root` that git would not ignore, without `.git` and the outputs.
fn list(root: &Path, output: Option<PathBuf>, uses_gitignore: bool) -> Result<HashSet<PathBuf>> {
    // Outside of a repository, a `.gitignore` further up is not about these files.
    let repository = root.ancestors().find(|folder| folder.join(".git").exists());
    let is_in_repository = uses_gitignore && repository.is_some();
    let output = output.and_then(|output| output.canonicalize().ok());
    let mut walk = WalkBuilder::new(root);
    walk.standard_filters(false)
        .git_ignore(uses_gitignore)
        .git_exclude(uses_gitignore)
        .git_global(is_in_repository);
    walk.require_git(is_in_repository).parents(is_in_repository);
    walk.filter_entry(move |entry| entry.file_name() != ".git" && Some(entry.path()) != output.as_deref());
    let mut paths = HashSet::new();
    for entry in walk.build() {
        let doing = format!("cannot read the input {}", root.display());
        let entry = entry.or_fail(ErrorKind::Usage, &doing)?;
        // Rules that cannot be read would let out what they keep in.
        if let Some(error) = entry.error() {
            return Err(error.clone()).or_fail(ErrorKind::Usage, doing);
        }
        paths.insert(entry.into_path());
    }
    if uses_gitignore {
        let above = root
            .ancestors()
            .skip(1)
            .take_while(|folder| repository.is_some_and(|top| folder.starts_with(top)));
        let folders = paths.iter().map(PathBuf::as_path).filter(|path| path.is_dir()).chain(above);
        folders
            .map(|folder| folder.join(".gitignore"))
            .filter(|rules| rules.is_file())
            .try_for_each(require_utf8)?;
    }
    Ok(paths)
}

/// The walk would silently stop reading the rules at the first other byte.
fn require_utf8(rules: PathBuf) -> Result<()> {
    let read = std::fs::read_to_string(&rules).map(drop);
    read.or_hint(ErrorKind::Usage, format_args!("cannot read {}", rules.display()), "save it as UTF-8")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn listed(files: &[(&str, &str)], root: &str) -> Vec<String> {
        let dir = tempfile::tempdir().unwrap();
        let dir = dir.path().canonicalize().unwrap();
        for (name, content) in files {
            std::fs::create_dir_all(dir.join(name).parent().unwrap()).unwrap();
            std::fs::write(dir.join(name), content).unwrap();
        }
        let paths = list(&dir.join(root), Some(dir.join("results")), true)
            .unwrap()
            .into_iter()
            .filter(|path| path.is_file());
        let mut names: Vec<_> =
            paths.map(|path| path.strip_prefix(&dir).unwrap().display().to_string()).collect();
        names.sort();
        names
    }

    #[test]
    fn ignored_files_the_repository_and_old_outputs_stay_here() {
        for rules in ["*.env\n!keep.env\n", "\u{feff}*.env\r\n!keep.env"] {
            let files = [
                (".gitignore", rules),
                (".git/HEAD", ""),
                ("results/old", ""),
                ("src/a ü", ""),
                ("src/b.env", ""),
                ("src/keep.env", ""),
            ];
            assert_eq!(listed(&files, ""), [".gitignore", "src/a ü", "src/keep.env"]);
            assert_eq!(listed(&files, "src"), ["src/a ü", "src/keep.env"]);
            assert_eq!(listed(&files, "src/b.env"), ["src/b.env"]);
        }
    }

    #[test]
    fn rules_in_another_encoding_are_refused() {
        let dir = tempfile::tempdir().unwrap();
        for folder in [".git", "src"] {
            std::fs::create_dir(dir.path().join(folder)).unwrap();
        }
        for rules in [&b"# Schl\xfcssel\n*.key"[..], b"\xff\xfe*\0"] {
            std::fs::write(dir.path().join(".gitignore"), rules).unwrap();
            for root in [dir.path(), &dir.path().join("src")] {
                assert!(list(root, None, true).unwrap_err().message.contains("UTF-8"));
            }
        }
    }

    #[test]
    fn without_a_repository_only_the_rules_inside_count() {
        let files = [(".gitignore", "*"), ("src/.gitignore", "b"), ("src/a", ""), ("src/b", "")];
        assert_eq!(listed(&files, "src"), ["src/.gitignore", "src/a"]);
    }
}
