"""Puts the program that IONO_WHEEL_PROGRAM names into the wheel, and tags the wheel with the systems that can run it.

Without the variable, the wheel has only the library, which then uses the `iono` on the PATH.
"""

import os
import re
import struct
import subprocess
from pathlib import Path
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface

ARCHITECTURES = {"Advanced Micro Devices X86-64": "x86_64", "AArch64": "aarch64"}
# A manylinux tag promises that the program needs only libraries which every such system has (PEP 600).
COMMON_LIBRARIES = ("libc.so", "libm.so", "libdl.so", "librt.so", "libpthread.so", "libgcc_s.so", "ld-linux")
# The first bytes of a Mach-O file for arm64, the size of its header, and the load command that names the oldest macOS.
MACH_O_ARM64 = bytes.fromhex("cffaedfe0c000001")
MACH_O_HEADER_SIZE = 32
LC_BUILD_VERSION = 0x32


class AddProgram(BuildHookInterface):
    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        program = os.environ.get("IONO_WHEEL_PROGRAM")
        if program is None:
            return
        build_data["shared_scripts"] = {program: "iono"}
        build_data["pure_python"] = False
        build_data["tag"] = f"py3-none-{platform_tag(program)}"


def platform_tag(program: str) -> str:
    content = Path(program).read_bytes()
    return macos_tag(content) if content.startswith(MACH_O_ARM64) else linux_tag(program)


def macos_tag(content: bytes) -> str:
    (command_count,) = struct.unpack_from("<I", content, 16)
    offset = MACH_O_HEADER_SIZE
    for _ in range(command_count):
        kind, size, _platform, oldest_version = struct.unpack_from("<4I", content, offset)
        if kind == LC_BUILD_VERSION:
            # From macOS 11 on, pip knows only major versions.
            return f"macosx_{oldest_version >> 16}_0_arm64"
        offset += size
    raise ValueError("the program does not say which macOS it needs")


def linux_tag(program: str) -> str:
    command = ["readelf", "--file-header", "--dynamic", "--version-info", program]
    headers = subprocess.check_output(command, text=True, env={**os.environ, "LC_ALL": "C"})
    machine = re.findall(r"Machine:\s+(.+)", headers)[0]
    architecture = ARCHITECTURES[machine]

    libraries = re.findall(r"Shared library: \[(.+)\]", headers)
    needs_other_libraries = any(not library.startswith(COMMON_LIBRARIES) for library in libraries)
    glibc_minors = [int(minor) for minor in re.findall(r"Name: GLIBC_2\.(\d+)", headers)]
    if needs_other_libraries or not glibc_minors:
        return f"linux_{architecture}"
    return f"manylinux_2_{max(glibc_minors)}_{architecture}"
