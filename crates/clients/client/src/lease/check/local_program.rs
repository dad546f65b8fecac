//! Finds a program of the check on this machine, and tells whether it can run in a lease.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};

use iono_error::{Error, ErrorContext as _, ErrorKind, Result};
use iono_primitives::platform::Platform;

#[cfg(test)]
mod tests;

/// The beginning of the name of glibc's loader, and of musl's.
pub(super) const LOADER_PREFIX: &str = "ld-";
/// How a program for Linux with 64 bits and little-endian numbers begins, as in elf(5).
const ELF_START: &[u8] = b"\x7fELF\x02\x01";
/// The place of the two bytes that name the processor, `e_machine`.
const ELF_MACHINE_OFFSET: usize = 18;
const ELF_MACHINE_AMD64: u16 = 62;
const ELF_MACHINE_ARM64: u16 = 183;

/// Finds the libraries that an installed program loads at run time.
pub(super) type LoadedLibraries = fn(&Path) -> io::Result<Vec<PathBuf>>;

/// Where the programs of a check are.
#[derive(Debug, Clone, Copy)]
pub(super) enum ProgramSource<'a> {
    /// Beside this program, as packages install them. They take this machine's libraries along.
    Installed,
    /// In a folder that the user has filled for the lease's processor. They take the libraries in that folder along.
    Folder(&'a Path),
}

/// A program for Linux that is on this machine.
#[derive(Debug)]
pub(super) struct LocalProgram {
    pub(super) name: &'static str,
    pub(super) path: PathBuf,
    /// The program's libraries with their loader, since the image may have none or another one.
    pub(super) libraries: Vec<PathBuf>,
    /// The program's processor as images name it, such as `amd64`.
    architecture: &'static str,
}

impl ProgramSource<'_> {
    /// Fails on a system whose programs run in no lease.
    pub(super) fn installed() -> Result<Self> {
        if cfg!(target_os = "linux") {
            return Ok(Self::Installed);
        }
        let why = "a check runs a program for Linux in the lease, and this machine has another system";
        Err(Error::new(ErrorKind::Setup, why).hint(advice("the lease's processor")))
    }

    pub(super) fn find(self, name: &'static str, loaded: LoadedLibraries) -> Result<LocalProgram> {
        let path = self.path_of(name)?;
        let unreadable = format!("cannot read {}", path.display());
        let Some(architecture) = read_architecture(&path).or_fail(ErrorKind::Setup, &unreadable)? else {
            let why = format!("{} is no program for Linux on amd64 or arm64", path.display());
            return Err(Error::new(ErrorKind::Setup, why).hint(advice("the lease's processor")));
        };
        let libraries = match self {
            Self::Installed => libraries_of_installed(&path, loaded),
            Self::Folder(folder) => libraries_in(folder),
        };
        let libraries = libraries
            .or_fail(ErrorKind::Failed, format_args!("cannot find the libraries of {}", path.display()))?;
        Ok(LocalProgram { name, path, libraries, architecture })
    }

    fn path_of(self, name: &str) -> Result<PathBuf> {
        let path = match self {
            Self::Installed => std::env::current_exe()
                .or_hint(
                    ErrorKind::Failed,
                    "cannot find this program's folder",
                    advice("the lease's processor"),
                )?
                .with_file_name(name),
            Self::Folder(folder) => folder.join(name),
        };
        if path.is_file() {
            return Ok(path);
        }
        let hint = match self {
            Self::Installed => {
                "install the package ionosphere-slark-runner, or put that program beside this one"
            }
            Self::Folder(_) => "take it from Ionosphere's tarball for the lease's processor",
        };
        Err(Error::new(ErrorKind::Setup, format!("there is no {}", path.display())).hint(hint))
    }
}

impl LocalProgram {
    /// Fails if the program runs on none of the platforms that the lease's host states. A host that names no
    /// processor, or several, gets a try.
    pub(super) fn require_fit(&self, platforms: &[Platform]) -> Result<()> {
        let stated: Option<BTreeSet<&str>> =
            platforms.iter().map(|platform| platform.architecture.as_deref()).collect();
        let Some(stated) = stated else { return Ok(()) };
        if stated.is_empty() || stated.contains(self.architecture) {
            return Ok(());
        }
        let stated = Vec::from_iter(stated).join(" or ");
        let why = format!(
            "the lease runs on {stated}, and {} is built for {}",
            self.path.display(),
            self.architecture
        );
        // Nobody verifies the statement. With another kind of error, a provider could escape the spot checks of Slark
        // nodes by naming another processor.
        Err(Error::new(ErrorKind::Provider, why).hint(advice(&stated)))
    }
}

fn advice(processor: &str) -> String {
    format!(
        "take `slark-runner` from Ionosphere's tarball for {processor}, and name its folder with --runners"
    )
}

/// `None` for a file that runs at no provider.
fn read_architecture(program: &Path) -> io::Result<Option<&'static str>> {
    let header_bytes = ELF_MACHINE_OFFSET + size_of::<u16>();
    let mut header = Vec::new();
    File::open(program)?.take(header_bytes as u64).read_to_end(&mut header)?;
    Ok(architecture_in(&header))
}

fn architecture_in(header: &[u8]) -> Option<&'static str> {
    if !header.starts_with(ELF_START) {
        return None;
    }
    let machine = header.get(ELF_MACHINE_OFFSET..)?.first_chunk()?;
    match u16::from_le_bytes(*machine) {
        ELF_MACHINE_AMD64 => Some("amd64"),
        ELF_MACHINE_ARM64 => Some("arm64"),
        _ => None,
    }
}

fn libraries_of_installed(program: &Path, loaded: LoadedLibraries) -> io::Result<Vec<PathBuf>> {
    let mut libraries = iono_files::shared_libraries(program)?;
    libraries.extend(loaded(program)?);
    Ok(libraries)
}

/// The libraries in a folder. Its other files are not copied, since the provider can read all that is.
fn libraries_in(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let mut libraries = Vec::new();
    for entry in folder.read_dir()? {
        let entry = entry?;
        if is_library(&entry.file_name().to_string_lossy()) {
            libraries.push(entry.path());
        }
    }
    libraries.sort();
    Ok(libraries)
}

fn is_library(name: &str) -> bool {
    let has_prefix = name.starts_with("lib") || name.starts_with(LOADER_PREFIX);
    has_prefix && (name.ends_with(".so") || name.contains(".so."))
}
