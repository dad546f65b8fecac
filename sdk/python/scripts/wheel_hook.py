"""Puts the program that IONO_WHEEL_PROGRAM names into the wheel, and tags the wheel with the systems that can run it.

Without the variable, the wheel has only the library, which then uses the `iono` on the PATH.
"""

import os
import re
import subprocess
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface

ARCHITECTURES = {"Advanced Micro Devices X86-64": "x86_64", "AArch64": "aarch64"}
# A manylinux tag promises that the program needs only libraries which every such system has (PEP 600).
COMMON_LIBRARIES = ("libc.so", "libm.so", "libdl.so", "librt.so", "libpthread.so", "libgcc_s.so", "ld-linux")


class AddProgram(BuildHookInterface):
    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        program = os.environ.get("IONO_WHEEL_PROGRAM")
        if program is None:
            return
        build_data["shared_scripts"] = {program: "iono"}
        build_data["pure_python"] = False
        build_data["tag"] = f"py3-none-{platform_tag(program)}"


def platform_tag(program: str) -> str:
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
