"""The environment of a part: what belongs to the machine, and nothing that changes what the part does."""

from collections.abc import Mapping
from pathlib import Path

# `make release-check PARTS=lint` would pass its PARTS on to each `make` below it.
OF_MAKE = {"MAKEFLAGS", "MFLAGS", "MAKELEVEL", "MAKEOVERRIDES", "PARTS", "COMMIT", "RESULTS", "MINUTES"}
OF_OTHER_CHECKOUT = {"ROOT", "STARTED", "GIT_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE"}
# With one of these left in the user's shell, a part could pass after doing less.
CHOOSING_TESTS = {"ALSO", "KEEP", "LANE", "ONLY", "PACKAGES", "PORTAL_AUDIT", "RPC_PROXY", "RUNTIME", "SEED", "STAGES"}
SHORTENING_TESTS = {"BACKUP_FILES", "BACKUP_MIB", "FUZZ_SECONDS", "HISTORIES", "ROUNDS", "VAULT_SECONDS"}
OVERWRITING_EXPECTATIONS = {"UPDATE", "UPDATE_RECORD", "WRITE_SCHEMAS"}

REMOVED_NAMES = OF_MAKE | OF_OTHER_CHECKOUT | CHOOSING_TESTS | SHORTENING_TESTS | OVERWRITING_EXPECTATIONS
REMOVED_PREFIXES = ("IONO_", "NEXTEST_", "FOUNDRY_", "FORGE_", "CARGO_PROFILE_")


def is_inherited(name: str) -> bool:
    if name == "IONO_CACHE":
        return True
    return name not in REMOVED_NAMES and not name.startswith(REMOVED_PREFIXES)


def environment_of_part(
    own: Mapping[str, str], cargo_target: Path, seed: int | None, packages: Path | None
) -> dict[str, str]:
    environment = {name: value for name, value in own.items() if is_inherited(name)}
    environment["CARGO_TARGET_DIR"] = str(cargo_target)
    if seed is not None:
        environment["SEED"] = str(seed)
    if packages is not None:
        environment["PACKAGES"] = str(packages)
    return environment
