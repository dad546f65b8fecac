"""Checks what a Mac with Apple silicon demands of a program, as far as that can be seen without one.

    check_macho.py PROGRAM

The file has to be an arm64 executable with a valid signature, and may load only libraries that belong to macOS.
The constants are those of Apple's `mach-o/loader.h` and `cs_blobs.h`.
"""

import hashlib
import struct
import sys
from collections.abc import Iterator
from pathlib import Path

MH_MAGIC_64 = 0xFEEDFACF
CPU_TYPE_ARM64 = 0x0100000C
MH_EXECUTE = 2
HEADER_SIZE = 32
LC_CODE_SIGNATURE = 0x1D
LC_LOAD_DYLIB = 0x0C
LC_LOAD_WEAK_DYLIB = 0x80000018
CSMAGIC_EMBEDDED_SIGNATURE = 0xFADE0CC0
CSSLOT_CODEDIRECTORY = 0
CS_ADHOC = 0x2
CS_HASHTYPE_SHA256 = 2
SYSTEM_FOLDERS = ("/usr/lib/", "/System/Library/Frameworks/")


def require(condition: bool, problem: str) -> None:
    if not condition:
        sys.exit(f"error: the program for macOS {problem}")


def load_commands(program: bytes) -> Iterator[tuple[int, bytes]]:
    """Yields the kind and the bytes of each load command."""
    magic, processor, _, file_type, count = struct.unpack_from("<5I", program)
    is_executable = (magic, processor, file_type) == (MH_MAGIC_64, CPU_TYPE_ARM64, MH_EXECUTE)
    require(is_executable, "is no Mach-O executable for arm64")
    offset = HEADER_SIZE
    for _ in range(count):
        kind, size = struct.unpack_from("<2I", program, offset)
        yield kind, program[offset : offset + size]
        offset += size


def library_of(command: bytes) -> str:
    (name_offset,) = struct.unpack_from("<I", command, 8)
    return command[name_offset:].split(b"\0")[0].decode()


def code_directory(signature: bytes) -> bytes:
    """Finds the part of a signature that has the hashes. Unlike the rest of the file, a signature is big-endian."""
    magic, _, count = struct.unpack_from(">3I", signature)
    require(magic == CSMAGIC_EMBEDDED_SIGNATURE, "has a damaged signature")
    offsets_by_slot = dict(struct.iter_unpack(">2I", signature[12 : 12 + 8 * count]))
    return signature[offsets_by_slot[CSSLOT_CODEDIRECTORY] :]


def check_signature(program: bytes, command: bytes) -> None:
    """The kernel kills a process as soon as it loads a page whose hash is not in the signature."""
    start, size = struct.unpack_from("<2I", command, 8)
    directory = code_directory(program[start : start + size])
    flags, hashes_offset, _, _, page_count, signed_size = struct.unpack_from(">6I", directory, 12)
    hash_size, hash_type, _, page_size_log2 = struct.unpack_from("4B", directory, 36)
    require(flags & CS_ADHOC != 0 and hash_type == CS_HASHTYPE_SHA256, "is not signed ad hoc with SHA-256")
    require(signed_size == start, "has a signature that does not cover all of it")

    signed = program[:signed_size]
    page_size = 1 << page_size_log2
    pages = (signed[offset : offset + page_size] for offset in range(0, signed_size, page_size))
    hashes = b"".join(hashlib.sha256(page).digest() for page in pages)
    require(hashes == directory[hashes_offset:][: page_count * hash_size], "has changed since it was signed")


def main() -> None:
    program = Path(sys.argv[1]).read_bytes()
    commands = list(load_commands(program))

    libraries = [library_of(command) for kind, command in commands if kind in (LC_LOAD_DYLIB, LC_LOAD_WEAK_DYLIB)]
    for library in libraries:
        require(library.startswith(SYSTEM_FOLDERS), f"needs {library}, which is no part of macOS")

    signatures = [command for kind, command in commands if kind == LC_CODE_SIGNATURE]
    require(len(signatures) == 1, "is not signed")
    check_signature(program, signatures[0])
    print("an arm64 program with a valid ad hoc signature, which loads:", *libraries, sep="\n  ")


if __name__ == "__main__":
    main()
