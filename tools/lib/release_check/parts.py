"""The parts of the check: what each runs, and which of them the user has chosen."""

from collections.abc import Sequence
from dataclasses import dataclass
from fnmatch import fnmatchcase

from . import CheckError

TEST_RUNS = 5
# The parts of `make soak` that have to pass with more than one seed.
SOAK_SEEDS = {"month": 3}

PACKAGE = "package"
PACKAGES_FOLDER = "target/packages"
BENCH_PREFIX = "bench/"
FIGURES_FILE = "bench/results.json"
# The benchmark `economy` draws these.
CHARTS_FOLDER = "docs/concepts/rewards"


@dataclass(frozen=True)
class Part:
    name: str
    # The arguments of `make` that run it.
    make_arguments: tuple[str, ...]
    # How many times in a row it has to pass.
    required_runs: int = 1
    # Whether it gets a seed, in SEED.
    is_seeded: bool = False
    # Whether it gets the folder that the part `package` wrote, in PACKAGES.
    needs_packages: bool = False
    # Paths in the clone. The files that a run adds or changes there are kept with its result.
    outputs: tuple[str, ...] = ()


def all_parts(lanes: Sequence[str], mutants: Sequence[str], soak: Sequence[str], bench: Sequence[str]) -> list[Part]:
    """Returns the parts in the order of a first run. The arguments are what the four tools list."""
    return [
        Part("lint", ("lint",)),
        Part("demo/docker", ("demo", "STAGES=all", "RUNTIME=docker")),
        Part("demo/kubernetes", ("demo", "STAGES=all", "RUNTIME=kubernetes")),
        Part("test", ("test",), required_runs=TEST_RUNS),
        # Together the lanes are `make test-all`, which takes too long to be started again after an interruption.
        *(Part(f"test-all/{name}", ("test-all", f"LANE={name}")) for name in lanes),
        Part(PACKAGE, ("package",), outputs=(PACKAGES_FOLDER,)),
        *(Part(f"mutants/{name}", ("mutants", f"PARTS={name}")) for name in mutants),
        *(soak_part(name) for name in soak),
        *(bench_part(name) for name in bench),
    ]


def soak_part(name: str) -> Part:
    return Part(
        f"soak/{name}",
        ("soak", f"PARTS={name}"),
        required_runs=SOAK_SEEDS.get(name, 1),
        is_seeded=True,
        # It rents with the Debian packages, the tarball, the wheel and the programs of `cargo install`.
        needs_packages=name == "packages",
    )


def bench_part(name: str) -> Part:
    outputs = (FIGURES_FILE, CHARTS_FOLDER)
    return Part(BENCH_PREFIX + name, ("bench", f"PARTS={name}"), needs_packages=True, outputs=outputs)


def matches(name: str, pattern: str) -> bool:
    """A pattern is a part's name, a group such as `soak`, or has wildcards. So `test` does not choose `test-all`."""
    group = name.partition("/")[0]
    return pattern.removesuffix("/") == group or fnmatchcase(name, pattern)


def choose(parts: Sequence[Part], patterns: Sequence[str]) -> list[Part]:
    """Returns the parts that match any of the patterns, or all if there is no pattern."""
    for pattern in patterns:
        if not any(matches(part.name, pattern) for part in parts):
            raise CheckError(f"there is no part `{pattern}`; `tools/release-check --table` lists the parts")
    if not patterns:
        return list(parts)
    return [part for part in parts if any(matches(part.name, pattern) for pattern in patterns)]
