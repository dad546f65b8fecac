use super::*;

const PROGRAM: &str = "slark-runner";
const ELF_MACHINE_RISCV: u16 = 243;
/// How a program for macOS on arm64 begins.
const MACH_O_START: &[u8] = b"\xcf\xfa\xed\xfe\x0c\x00\x00\x01 and further bytes";

fn elf_header(machine: u16) -> Vec<u8> {
    let mut header = ELF_START.to_vec();
    header.resize(ELF_MACHINE_OFFSET, 0);
    header.extend(machine.to_le_bytes());
    header
}

fn folder_with_program(content: &[u8]) -> tempfile::TempDir {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join(PROGRAM), content).unwrap();
    folder
}

fn find_in(folder: &Path) -> Result<LocalProgram> {
    ProgramSource::Folder(folder).find(PROGRAM, |_| panic!("this machine's libraries are of no use"))
}

#[test]
fn the_processor_is_read_from_the_header() {
    assert_eq!(architecture_in(&elf_header(ELF_MACHINE_AMD64)), Some("amd64"));
    assert_eq!(architecture_in(&elf_header(ELF_MACHINE_ARM64)), Some("arm64"));
    let for_riscv = elf_header(ELF_MACHINE_RISCV);
    for other in [for_riscv.as_slice(), MACH_O_START, ELF_START, b"#!/bin/sh\n", b""] {
        assert_eq!(architecture_in(other), None, "{other:?}");
    }
}

#[test]
#[cfg(target_os = "linux")]
fn the_processor_of_a_real_program_is_known() {
    let expected = if cfg!(target_arch = "aarch64") { "arm64" } else { "amd64" };
    assert_eq!(read_architecture(Path::new("/bin/sh")).unwrap(), Some(expected));
}

#[test]
fn only_libraries_leave_the_folder_with_the_program() {
    let folder = folder_with_program(&elf_header(ELF_MACHINE_ARM64));
    let libraries = ["ld-linux-aarch64.so.1", "libc.so.6", "libplain.so"];
    let others = ["passphrase", "library.sol", "ld-notes.txt", "slark-gpu-runner"];
    for name in libraries.iter().chain(&others) {
        std::fs::write(folder.path().join(name), "").unwrap();
    }
    let program = find_in(folder.path()).unwrap();
    assert_eq!(program.libraries, libraries.map(|name| folder.path().join(name)));
}

#[test]
fn a_missing_program_and_one_for_another_system_are_refused() {
    let empty = tempfile::tempdir().unwrap();
    assert!(find_in(empty.path()).unwrap_err().message.starts_with("there is no "));

    let for_macos = folder_with_program(MACH_O_START);
    let failure = find_in(for_macos.path()).unwrap_err();
    assert!(failure.message.ends_with("is no program for Linux on amd64 or arm64"), "{failure}");
}

#[test]
fn a_program_is_refused_only_if_it_surely_cannot_run() {
    let folder = folder_with_program(&elf_header(ELF_MACHINE_ARM64));
    let program = find_in(folder.path()).unwrap();
    let fit = |stated: &[Option<&str>]| {
        let platform =
            |name: &Option<&str>| Platform { architecture: name.map(str::to_owned), ..Platform::default() };
        program.require_fit(&stated.iter().map(platform).collect::<Vec<_>>())
    };
    assert!(fit(&[]).is_ok());
    assert!(fit(&[Some("arm64")]).is_ok());
    assert!(fit(&[Some("amd64"), Some("arm64")]).is_ok());
    assert!(fit(&[Some("amd64"), None]).is_ok());

    let failure = fit(&[Some("amd64"), Some("amd64")]).unwrap_err();
    assert!(failure.message.starts_with("the lease runs on amd64, and "), "{failure}");
    assert!(failure.message.ends_with("is built for arm64"), "{failure}");
    assert_eq!(failure.kind, ErrorKind::Provider, "a spot check counts only failures of the provider");
    assert!(failure.hint.unwrap().contains("tarball for amd64"));
}
