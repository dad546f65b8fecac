//! The files that a program needs to run elsewhere.

use std::io;
use std::path::{Path, PathBuf};
use std::process::Command;

/// The loader of OpenCL, and the libraries that NVIDIA's driver links to.
const OPENCL_LIBRARIES: &[&str] =
    &["libOpenCL.so.1", "libdl.so.2", "libm.so.6", "libpthread.so.0", "librt.so.1"];

/// The shared libraries of a program, with the loader itself; none for a static one.
///
/// # Errors
/// When `ldd`, which comes with the C library, cannot be run.
pub fn shared_libraries(program: &Path) -> io::Result<Vec<PathBuf>> {
    let listed = Command::new("ldd").arg(program).output()?;
    // The exit status is ignored, since `ldd` fails for a static program. Its output then has no paths.
    Ok(library_paths(&String::from_utf8_lossy(&listed.stdout)))
}

/// The libraries that a program needs for OpenCL beside [`shared_libraries`]: the loader, and what NVIDIA's driver
/// links to. They are looked for beside the program's C library.
///
/// # Errors
/// When `ldd` cannot be run, or one is missing: what to install.
pub fn opencl_libraries(program: &Path) -> io::Result<Vec<PathBuf>> {
    let linked = shared_libraries(program)?;
    let folder = linked.iter().find(|path| path.ends_with("libc.so.6")).and_then(|path| path.parent());
    let folder =
        folder.ok_or_else(|| io::Error::other("it is not linked to glibc: build it without `crt-static`"))?;
    let paths: Vec<PathBuf> = OPENCL_LIBRARIES.iter().map(|name| folder.join(name)).collect();
    if let Some(missing) = paths.iter().find(|path| !path.exists()) {
        return Err(io::Error::other(format!(
            "there is no {}: install ocl-icd-libopencl1",
            missing.display()
        )));
    }
    Ok(paths.into_iter().filter(|path| !linked.contains(path)).collect())
}

/// The paths in the output of `ldd`: `name => /path (address)` or `/path (address)`.
fn library_paths(listed: &str) -> Vec<PathBuf> {
    let path = |line: &str| {
        let path = line.split_once("=> ").map_or(line, |(_, path)| path).trim();
        path.starts_with('/').then(|| PathBuf::from(path.split(" (").next().unwrap_or(path)))
    };
    listed.lines().filter_map(path).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn libraries_are_those_with_a_path() {
        let listed = "\tlinux-vdso.so.1 (0x00007ffd)\n\tlibc.so.6 => /lib/x86_64-linux-gnu/libc.so.6 (0x00007f2c)\n\
                      \t/lib64/ld-linux-x86-64.so.2 (0x00007f2d)\n\tlibgone.so => not found\n";
        let expected = ["/lib/x86_64-linux-gnu/libc.so.6", "/lib64/ld-linux-x86-64.so.2"];
        assert_eq!(library_paths(listed), expected.map(PathBuf::from));
        assert!(library_paths("\tnot a dynamic executable\n").is_empty());
    }
}
