//! Brings a job's inputs to its nodes, without what `.gitignore` names.

use std::collections::{BTreeSet, HashSet};
use std::fs::File;
use std::path::{Path, PathBuf};

use ignore::WalkBuilder;
use iono_client::size::format_bytes;
use iono_client::{Error, ErrorContext as _, ErrorKind, Lease, Result};

use crate::job_path::JobPath;
use crate::manifest::{PARTS_FOLDER, file_path};
use crate::node;
use crate::spec::JobSpec;

/// Checks that the inputs can be read, and fit the disk.
pub(crate) fn check(spec: &JobSpec, disk_bytes: u64) -> Result<()> {
    let mut bytes = 0;
    for input in &spec.inputs {
        // An input in a bucket is checked again when it has been fetched.
        if input.bucket.is_some() && !input.local.exists() {
            continue;
        }
        for path in Selection::new(spec, input).list()? {
            if path.symlink_metadata().is_ok_and(|metadata| metadata.is_file()) {
                bytes += readable_bytes(&path)?;
            }
        }
    }
    if bytes > disk_bytes {
        let why =
            format!("the inputs have {}, and the disk {}", format_bytes(bytes), format_bytes(disk_bytes));
        return Err(Error::new(ErrorKind::Usage, why).hint("raise --disk, or leave files out by .gitignore"));
    }
    Ok(())
}

/// The size of a file. It is opened, since that shows whether it may be read.
fn readable_bytes(path: &Path) -> Result<u64> {
    let metadata = File::open(path).and_then(|file| file.metadata());
    let metadata =
        metadata.or_fail(ErrorKind::Usage, format_args!("cannot read the input {}", path.display()))?;
    Ok(metadata.len())
}

/// Brings all inputs to the node with this rank.
pub(crate) async fn upload(lease: &Lease, spec: &JobSpec, rank: u32) -> Result<()> {
    if spec.inputs.is_empty() {
        return Ok(());
    }
    let mut make_parents = vec!["mkdir".to_owned(), "-p".to_owned()];
    for input in &spec.inputs {
        if let Some((parent, _)) = input.remote.rsplit_once('/') {
            make_parents.push(parent.to_owned());
        }
    }
    node::run_command(lease, rank, make_parents).await?;
    for input in &spec.inputs {
        let selection = Selection::new(spec, input);
        let listing = tokio::task::spawn_blocking(move || selection.list());
        let paths = listing.await.or_fail(ErrorKind::Failed, "interrupted")??;
        let target = file_path(rank, &input.remote);
        lease.upload_filtered(&input.local, &target, move |path| paths.contains(path)).await?;
    }
    Ok(())
}

/// Brings the outputs of an array's tasks to the first node of the lease that joins them.
pub(crate) async fn upload_parts(lease: &Lease, spec: &JobSpec) -> Result<()> {
    let Some(output) = &spec.output else { return Ok(()) };
    let Some(array) = &spec.array else { return Ok(()) };
    let root = std::fs::create_dir_all(&output.local).and_then(|()| output.local.canonicalize());
    let root = root.or_fail(ErrorKind::Setup, format_args!("cannot read {}", output.local.display()))?;
    let filter = {
        let root = root.clone();
        let tasks = array.tasks.tasks().clone();
        move |path: &Path| is_part(path, &root, &tasks)
    };
    lease.upload_filtered(&root, &file_path(0, PARTS_FOLDER), filter).await?;
    Ok(())
}

/// Whether a path is the output folder itself, or belongs to one of the tasks. The tenant's other files stay here.
fn is_part(path: &Path, output_folder: &Path, tasks: &BTreeSet<u32>) -> bool {
    let first_name = path.strip_prefix(output_folder).ok().and_then(|inner| inner.iter().next());
    let Some(first_name) = first_name else { return true };
    let task = first_name.to_str().and_then(|name| name.parse().ok());
    task.is_some_and(|task| tasks.contains(&task))
}

/// Which files of an input are uploaded.
struct Selection {
    root: PathBuf,
    /// The job's output folder, which is left out.
    output: Option<PathBuf>,
    uses_gitignore: bool,
}

impl Selection {
    fn new(spec: &JobSpec, input: &JobPath) -> Self {
        Self {
            root: input.local.clone(),
            output: spec.output.as_ref().map(|output| output.local.clone()),
            uses_gitignore: spec.uses_gitignore && input.bucket.is_none(),
        }
    }

    /// The paths below the root that git would not ignore, without `.git` and the outputs.
    fn list(&self) -> Result<HashSet<PathBuf>> {
        let repository = self.root.ancestors().find(|folder| folder.join(".git").exists());
        let doing = format!("cannot read the input {}", self.root.display());
        let mut paths = HashSet::new();
        for entry in self.walk(repository.is_some()) {
            let entry = entry.or_fail(ErrorKind::Usage, &doing)?;
            // Rules that cannot be read would let out what they keep in.
            if let Some(error) = entry.error() {
                return Err(error.clone()).or_fail(ErrorKind::Usage, doing);
            }
            paths.insert(entry.into_path());
        }
        if self.uses_gitignore {
            let is_in_repository = |folder: &&Path| repository.is_some_and(|top| folder.starts_with(top));
            let folders_above = self.root.ancestors().skip(1).take_while(is_in_repository);
            let folders_below = paths.iter().map(PathBuf::as_path).filter(|path| path.is_dir());
            for folder in folders_below.chain(folders_above) {
                let rules = folder.join(".gitignore");
                if rules.is_file() {
                    require_utf8(&rules)?;
                }
            }
        }
        Ok(paths)
    }

    fn walk(&self, is_in_repository: bool) -> ignore::Walk {
        // Outside of a repository, a `.gitignore` further up is not about these files.
        let uses_outer_rules = self.uses_gitignore && is_in_repository;
        let output = self.output.as_ref().and_then(|output| output.canonicalize().ok());
        WalkBuilder::new(&self.root)
            .standard_filters(false)
            .git_ignore(self.uses_gitignore)
            .git_exclude(self.uses_gitignore)
            .git_global(uses_outer_rules)
            .require_git(uses_outer_rules)
            .parents(uses_outer_rules)
            .filter_entry(move |entry| entry.file_name() != ".git" && Some(entry.path()) != output.as_deref())
            .build()
    }
}

/// The walk would silently stop reading the rules at the first other byte.
fn require_utf8(rules: &Path) -> Result<()> {
    let read = std::fs::read_to_string(rules).map(drop);
    read.or_hint(ErrorKind::Usage, format_args!("cannot read {}", rules.display()), "save it as UTF-8")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn list(root: &Path, output: Option<PathBuf>) -> Result<HashSet<PathBuf>> {
        Selection { root: root.to_owned(), output, uses_gitignore: true }.list()
    }

    fn listed(files: &[(&str, &str)], root: &str) -> Vec<String> {
        let dir = tempfile::tempdir().unwrap();
        let dir = dir.path().canonicalize().unwrap();
        for (name, content) in files {
            std::fs::create_dir_all(dir.join(name).parent().unwrap()).unwrap();
            std::fs::write(dir.join(name), content).unwrap();
        }
        let paths = list(&dir.join(root), Some(dir.join("results")))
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
                assert!(list(root, None).unwrap_err().message.contains("UTF-8"));
            }
        }
    }

    #[test]
    fn without_a_repository_only_the_rules_inside_count() {
        let files = [(".gitignore", "*"), ("src/.gitignore", "b"), ("src/a", ""), ("src/b", "")];
        assert_eq!(listed(&files, "src"), ["src/.gitignore", "src/a"]);
    }
}
