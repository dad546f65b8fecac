"""Runs tools/release-check as its user does, in a tiny repository."""

import fcntl
import json
import shutil
import signal
import subprocess
import tempfile
from datetime import timedelta
from pathlib import Path
from unittest import TestCase

from ..checkout import listed_by
from ..guard import wait_until
from ..main import ExitCode
from .repository import TOOLS, Ending, Repository

HANG_TIMEOUT = timedelta(minutes=2)


def is_alive(process: str) -> bool:
    try:
        return "State:\tZ" not in Path("/proc", process, "status").read_text()
    except OSError:
        return False


class Sittings(TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.repository = Repository(self.folder)
        self.control = self.repository.control
        self.work = self.repository.cache / "release-check"

    def start_until_it_hangs(self, part: str, *arguments: str) -> subprocess.Popen[str]:
        (self.control / f"hang-{part}").touch()
        check = self.repository.start(*arguments)
        self.addCleanup(check.kill)
        wait_until((self.control / "hanging").exists, HANG_TIMEOUT)
        (self.control / f"hang-{part}").unlink()
        return check

    def assert_hanging_part_has_ended(self) -> None:
        processes = (self.control / "hanging").read_text().split()
        self.assertEqual([process for process in processes if is_alive(process)], [])

    def test_it_continues_after_a_kill(self) -> None:
        killed = self.start_until_it_hangs("test-all-vpn")
        started = ["lint", "demo", "demo", *["test"] * 5, "test-all-market", "test-all-vpn"]
        self.assertEqual(self.repository.take_started(), started)
        self.assertFalse((self.control / "cluster").exists())

        second = self.repository.check()
        self.assertEqual(second.exit_code, ExitCode.REFUSED)
        self.assertIn(f"process {killed.pid}", second.messages)

        killed.kill()
        killed.communicate()
        with (self.work / "lock").open() as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
        self.assert_hanging_part_has_ended()
        table = self.repository.check("--table")
        self.assertEqual(table.exit_code, ExitCode.NOT_GREEN)
        self.assertEqual((table.results["test-all/market"], table.results["test-all/vpn"]), ("passed", "not run"))

        # Cargo links the programs again when one of these is newer.
        places_of_head = [self.work / "clone/.git/HEAD", self.work / "clone/.git/refs/heads"]
        times_before = [place.stat().st_mtime_ns for place in places_of_head]
        continued = self.repository.check()
        self.assertEqual(continued.exit_code, ExitCode.GREEN, continued.messages)
        rest = ["test-all-vpn", "package", "mutants-crates", "soak-fuzz", "bench-copy", "bench-router"]
        self.assertEqual(self.repository.take_started(), rest)
        self.assertEqual([place.stat().st_mtime_ns for place in places_of_head], times_before)

    def test_an_interrupt_ends_the_part_and_records_nothing(self) -> None:
        check = self.start_until_it_hangs("demo", "demo/kubernetes", "test-all/vpn")
        check.send_signal(signal.SIGINT)
        ending = Ending(check)
        self.assertEqual(ending.exit_code, ExitCode.INTERRUPTED)
        self.assertEqual(ending.results, {"demo/kubernetes": "not run", "test-all/vpn": "not run"})
        self.assert_hanging_part_has_ended()
        self.assertFalse((self.control / "cluster").exists())

    def test_after_a_mend_the_failed_seed_is_repeated_and_the_rest_is_not_green(self) -> None:
        (self.control / "fail-soak-fuzz").touch()
        failed = self.repository.check("soak bench/copy")
        self.assertEqual(failed.results, {"soak/fuzz": "failed", "bench/copy": "passed"})

        (self.control / "fail-soak-fuzz").unlink()
        self.repository.commit()
        mended = self.repository.check("soak")
        self.assertEqual((mended.exit_code, mended.results), (ExitCode.NOT_GREEN, {"soak/fuzz": "passed"}))
        seeds = [ending.parts["soak/fuzz"]["runs"][0]["seed"] for ending in (failed, mended)]
        self.assertEqual(seeds[0], seeds[1])
        older = self.repository.check("--table").parts["bench/copy"]
        self.assertEqual((older["result"], older["runs"]), ("not run", failed.parts["bench/copy"]["runs"]))

    def test_benchmarks_wait_for_the_packages(self) -> None:
        (self.control / "fail-package").touch()
        ending = self.repository.check("package", "bench")
        self.assertEqual(ending.results, {"package": "failed", "bench/copy": "not run", "bench/router": "not run"})
        self.assertEqual(self.repository.take_started(), ["package"])

    def test_another_machine_continues_and_the_figures_are_collected(self) -> None:
        self.repository.check("bench/copy", "--results", str(self.folder / "first"))
        shutil.rmtree(self.repository.cache)
        moved = str((self.folder / "first").rename(self.folder / "second"))
        # It misses a bound.
        (self.control / "fail-bench-router").touch()
        self.repository.check("bench", "--results", moved)
        self.assertEqual(self.repository.take_started(), ["package", "bench-copy", "bench-router"])

        self.repository.check("--collect", "--results", moved)
        collected = json.loads((self.repository.checkout / "bench/results.json").read_text())
        self.assertEqual(collected, {"parts": {"copy": "new copy", "router": "new router"}})

    def test_changes_that_are_not_committed_are_refused_or_left_out(self) -> None:
        self.repository.write("source", "edited")
        self.assertEqual(self.repository.check("lint").exit_code, ExitCode.REFUSED)
        named = self.repository.check("lint", "--commit", "HEAD")
        self.assertEqual(named.results, {"lint": "passed"})
        self.assertIn("warning", named.messages)


class RealTools(TestCase):
    def test_soak_lists_each_of_its_functions(self) -> None:
        lines = (TOOLS / "soak").read_text().splitlines()
        functions = [line.removeprefix("soak_").partition("(")[0] for line in lines if line.startswith("soak_")]
        self.assertCountEqual(listed_by(TOOLS.parent, "soak"), functions)

    def test_bench_lists_each_part_that_the_program_can_measure(self) -> None:
        lines = (TOOLS.parent / "bench/src/main.rs").read_text().splitlines()
        variants = [line.split()[0].removeprefix("Self::") for line in lines if line.lstrip().startswith("Self::")]
        listed = [name.title().replace("-", "") for name in listed_by(TOOLS.parent, "bench")]
        self.assertCountEqual(listed, variants)
