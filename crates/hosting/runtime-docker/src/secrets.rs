//! Secrets as files in a tmpfs of the host, mounted into the container one by one, read-only. They are never
//! written to a disk and are lost at a reboot; the next apply writes them again.

use std::fs;
use std::io::Write;
use std::os::unix::fs::fchown;
use std::path::{Path, PathBuf};

use bollard::models::{Mount, MountType};
use iono_primitives::LeaseId;
use iono_runtime::{RuntimeError, Service, disk_error, remove_dir};

use crate::folders::{MemoryFolder, create_private, entries};

/// The secrets of all leases.
#[derive(Debug)]
pub(crate) struct Secrets {
    memory: MemoryFolder,
}

impl Secrets {
    pub(crate) fn new(memory: MemoryFolder) -> Self {
        Self { memory }
    }

    fn dir(&self, lease: LeaseId) -> Result<PathBuf, RuntimeError> {
        Ok(self.memory.own()?.join(lease.to_string()))
    }

    /// Writes the service's secrets to a directory named `spec`, and returns their mounts. `spec` is the hash that
    /// tells one version of the service's container from another. `user` is the container's user, as in `1000:1000`.
    pub(crate) fn write(
        &self,
        lease: LeaseId,
        service: &Service,
        spec: &str,
        user: &str,
    ) -> Result<Vec<Mount>, RuntimeError> {
        if service.secrets.is_empty() {
            return Ok(Vec::new());
        }
        let dir = self.dir(lease)?.join(&service.name).join(spec);
        create_private(&dir).map_err(|error| disk_error("create", &dir, &error))?;
        let mut mounts = Vec::new();
        for (n, secret) in service.secrets.iter().enumerate() {
            let content = secret.bytes().ok_or_else(|| {
                RuntimeError::Refused(format!("the secret file {} is no base64 or too long", secret.path))
            })?;
            let path = dir.join(n.to_string());
            if !path.exists() {
                write(&path, &content, user).map_err(|error| disk_error("write", &path, &error))?;
            }
            mounts.push(Mount {
                typ: Some(MountType::BIND),
                source: Some(path.to_string_lossy().into_owned()),
                target: Some(secret.path.clone()),
                read_only: Some(true),
                ..Default::default()
            });
        }
        Ok(mounts)
    }

    /// Removes the lease's secrets, except those of the container versions whose hashes are in `specs`.
    pub(crate) fn prune(&self, lease: LeaseId, specs: &[&str]) -> Result<(), RuntimeError> {
        let Ok(dir) = self.dir(lease) else { return Ok(()) };
        for service in entries(&dir)? {
            for generation in entries(&service)? {
                if !specs.iter().any(|spec| generation.ends_with(spec)) {
                    fs::remove_dir_all(&generation)
                        .map_err(|error| disk_error("remove", &generation, &error))?;
                }
            }
        }
        Ok(())
    }

    /// Removes the secrets of a lease.
    pub(crate) fn remove(&self, lease: LeaseId) -> Result<(), RuntimeError> {
        // Without a tmpfs none were ever written.
        let Ok(dir) = self.dir(lease) else { return Ok(()) };
        remove_dir(&dir)
    }
}

/// Writes a secret's file atomically, so that a crash leaves no incomplete secret.
fn write(path: &Path, content: &[u8], user: &str) -> std::io::Result<()> {
    let (mode, owner) = mode_and_owner(user);
    iono_files::replace_with(path, mode, |file| {
        file.write_all(content)?;
        owner.map_or(Ok(()), |owner| fchown(file, Some(owner), None))
    })
}

/// Mode and owner of a secret: only the image's user can read it. A user given by name is known only inside the
/// image, so then all users of the container can read it.
fn mode_and_owner(user: &str) -> (u32, Option<u32>) {
    let name = user.split(':').next().unwrap_or("");
    match name.parse::<u32>() {
        Ok(id) => (0o400, Some(id)),
        Err(_) if name.is_empty() || name == "root" => (0o400, None),
        Err(_) => (0o444, None),
    }
}

#[cfg(test)]
mod tests {
    use super::mode_and_owner;

    #[test]
    fn only_the_images_user_reads() {
        assert_eq!(mode_and_owner(""), (0o400, None));
        assert_eq!(mode_and_owner("root:root"), (0o400, None));
        assert_eq!(mode_and_owner("1000:5"), (0o400, Some(1000)));
        assert_eq!(mode_and_owner("app"), (0o444, None));
    }
}
