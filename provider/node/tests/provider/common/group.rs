//! A control group that a test makes by hand, as a service manager would.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

/// A group within a group, removed when dropped. The outer one limits memory, the inner one CPU.
pub(crate) struct Group {
    /// Outer before inner, of every hierarchy that is used.
    folders: Vec<PathBuf>,
    /// The groups that a process has to enter.
    inner: Vec<PathBuf>,
}

impl Group {
    fn folder(&mut self, path: PathBuf) -> PathBuf {
        std::fs::create_dir(&path)
            .unwrap_or_else(|error| panic!("cannot make {}, run as root: {error}", path.display()));
        self.folders.push(path.clone());
        path
    }

    /// Version 1 where memory and CPU have hierarchies of their own, else version 2.
    pub(crate) fn new(millicores: u64, bytes: u64) -> Self {
        let (mut group, name) =
            (Self { folders: Vec::new(), inner: Vec::new() }, format!("iono-test-{}", std::process::id()));
        let write = |folder: &Path, file: &str, text: &str| {
            let file = folder.join(file);
            std::fs::write(&file, text).unwrap_or_else(|error| panic!("{}: {error}", file.display()));
        };
        let (quota, period) = (millicores * 100, "100000");
        if let (Some(memory), Some(cpu)) = (hierarchy("memory"), hierarchy("cpu")) {
            let outer = group.folder(memory.join(&name));
            write(&outer, "memory.limit_in_bytes", &bytes.to_string());
            let inner = group.folder(outer.join("inner"));
            group.inner.push(inner);
            let outer = group.folder(cpu.join(&name));
            let inner = group.folder(outer.join("inner"));
            write(&inner, "cpu.cfs_period_us", period);
            write(&inner, "cpu.cfs_quota_us", &quota.to_string());
            group.inner.push(inner);
        } else {
            let root = hierarchy("").expect("no control groups are mounted");
            // This fails if the root is a container's group that has processes and does not share these
            // controllers yet.
            write(&root, "cgroup.subtree_control", "+cpu +memory");
            let outer = group.folder(root.join(&name));
            write(&outer, "memory.max", &bytes.to_string());
            write(&outer, "cgroup.subtree_control", "+cpu +memory");
            let inner = group.folder(outer.join("inner"));
            write(&inner, "cpu.max", &format!("{quota} {period}"));
            group.inner.push(inner);
        }
        group
    }

    /// A shell script that enters the group and executes its arguments.
    pub(crate) fn enter(&self) -> String {
        let enter = self.inner.iter().map(|folder| format!("echo $$ >{}/cgroup.procs && ", folder.display()));
        enter.collect::<String>() + "exec \"$@\""
    }
}

impl Drop for Group {
    fn drop(&mut self) {
        for folder in self.folders.iter().rev() {
            // The processes have ended; the kernel may take a moment to notice.
            let since = Instant::now();
            let gone = loop {
                match std::fs::remove_dir(folder) {
                    Ok(()) => break true,
                    Err(_) if since.elapsed() > Duration::from_secs(30) => break false,
                    Err(_) => std::thread::yield_now(),
                }
            };
            assert!(gone || std::thread::panicking(), "{} is left behind", folder.display());
        }
    }
}

/// Where a controller of version 1, or for an empty name version 2, is mounted.
fn hierarchy(controller: &str) -> Option<PathBuf> {
    let mounts = std::fs::read_to_string("/proc/mounts").unwrap();
    mounts.lines().map(|line| line.split(' ').collect::<Vec<_>>()).find_map(|parts| {
        let this = match controller {
            "" => parts[2] == "cgroup2",
            _ => parts[2] == "cgroup" && parts[3].split(',').any(|option| option == controller),
        };
        this.then(|| PathBuf::from(parts[1]))
    })
}
