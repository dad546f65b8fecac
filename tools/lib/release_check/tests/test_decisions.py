"""Table tests of the functions without I/O."""

from datetime import UTC, datetime, timedelta
from pathlib import Path
from unittest import TestCase

from .. import CheckError, plan, report
from ..environment import environment_of_part
from ..parts import Part, all_parts, choose
from ..status import Outcome, Run, Status, status_of

CHECKED = "c" * 40
OLDER = "a" * 40
THRICE = Part("thrice", (), required_runs=3, is_seeded=True)
RUN_DURATION = timedelta(minutes=10)
# The commit and the exit code for each letter of a history.
LETTERS = {"P": (CHECKED, 0), "F": (CHECKED, 2), "p": (OLDER, 0), "f": (OLDER, 2)}


def after(history: str) -> Status:
    """P is a run that passed and F one that failed; p and f are at an older commit. A run's seed is its index."""
    runs = []
    for index, letter in enumerate(history):
        commit, exit_code = LETTERS[letter]
        started_at = datetime(2000, 1, 1, tzinfo=UTC) + index * RUN_DURATION
        runs.append(Run(THRICE.name, commit, index, started_at, RUN_DURATION, exit_code, "box", Path("run")))
    # The disk lists them in any order.
    return status_of(THRICE, reversed(runs), CHECKED)


class Parts(TestCase):
    parts = all_parts(["market", "vpn"], ["crates"], ["month", "packages"], ["tunnel", "tunnel-idle"])

    def test_patterns_choose_parts(self) -> None:
        cases = [
            (["test"], ["test"]),
            (["test-all"], ["test-all/market", "test-all/vpn"]),
            (["soak"], ["soak/month", "soak/packages"]),
            (["soak/"], ["soak/month", "soak/packages"]),
            (["bench/tunnel"], ["bench/tunnel"]),
            (["bench/tunnel*"], ["bench/tunnel", "bench/tunnel-idle"]),
            (["demo", "lint", "demo/docker"], ["lint", "demo/docker", "demo/kubernetes"]),
        ]
        for patterns, expected in cases:
            self.assertEqual([part.name for part in choose(self.parts, patterns)], expected)
        self.assertEqual(choose(self.parts, []), self.parts)

    def test_a_misspelt_part_is_refused(self) -> None:
        with self.assertRaisesRegex(CheckError, "no part `soa`"):
            choose(self.parts, ["lint", "soa"])

    def test_the_tests_and_the_month_run_several_times(self) -> None:
        repeated = {part.name: part.required_runs for part in self.parts if part.required_runs > 1}
        self.assertEqual(repeated, {"test": 5, "soak/month": 3})


class Statuses(TestCase):
    def test_only_runs_in_a_row_at_the_checked_commit_count(self) -> None:
        # The history, its outcome, whether that is green, and the runs that are left.
        cases = [
            ("", Outcome.NOT_RUN, False, 3),
            ("PP", Outcome.UNFINISHED, False, 1),
            ("PPP", Outcome.PASSED, True, 0),
            ("PPPP", Outcome.PASSED, True, 0),
            ("PPF", Outcome.FAILED, False, 3),
            ("PPFP", Outcome.UNFINISHED, False, 2),
            ("FPPP", Outcome.PASSED, True, 0),
            ("PPPF", Outcome.FAILED, False, 3),
            ("ppp", Outcome.PASSED, False, 3),
            ("ppP", Outcome.UNFINISHED, False, 2),
            ("PPPf", Outcome.PASSED, True, 0),
        ]
        for history, *expected in cases:
            status = after(history)
            found = [status.outcome, status.is_green, plan.runs_to_do(status, again=False)]
            self.assertEqual(found, expected, history)


class Plans(TestCase):
    def test_a_green_part_runs_again_on_request(self) -> None:
        self.assertEqual(plan.runs_to_do(after("PPP"), again=True), 3)

    def test_a_mend_is_tried_first_and_a_known_failure_last(self) -> None:
        statuses = [after(history) for history in ["F", "ppp", "", "f"]]
        self.assertEqual(plan.in_running_order(statuses), statuses[::-1])

    def test_only_a_failed_seed_is_repeated(self) -> None:
        for history, expected in [("", 99), ("P", 99), ("PF", 1), ("ppf", 2), ("fP", 99)]:
            self.assertEqual(plan.next_seed(after(history), new_seed=99), expected, history)
        self.assertIsNone(plan.next_seed(status_of(Part("lint", ()), [], CHECKED), new_seed=99))

    def test_a_run_starts_if_it_is_expected_to_end_in_time(self) -> None:
        cases = [("", 1, True), ("", 0, False), ("p", 11, True), ("p", 9, False), ("F", 9, True)]
        for history, minutes_left, expected in cases:
            self.assertEqual(plan.fits(after(history), timedelta(minutes=minutes_left)), expected, history)
        self.assertTrue(plan.fits(after("p"), None))


class Environments(TestCase):
    def test_a_part_inherits_only_what_belongs_to_the_machine(self) -> None:
        machine = {"PATH": "/bin", "IONO_CACHE": "/cache", "https_proxy": "proxy"}
        shell = {"MAKEFLAGS": "PARTS=x", "ONLY": "x", "IONO_TESTS": "rust", "SEED": "1", "CARGO_TARGET_DIR": "/other"}
        found = environment_of_part(machine | shell, Path("/target"), seed=0, packages=None)
        self.assertEqual(found, machine | {"CARGO_TARGET_DIR": "/target", "SEED": "0"})


class Reports(TestCase):
    def test_the_table_names_the_commit_of_each_result(self) -> None:
        statuses = [after(history) for history in ["", "P", "FPPP", "PF", "ppp"]]
        expected = [
            "| part   | result                           | commit   | minutes | seeds | machine |",
            "| ------ | -------------------------------- | -------- | ------- | ----- | ------- |",
            "| thrice | not run                          |          |         |       |         |",
            "| thrice | unfinished, 1 of 3               | cccccccc | 10.0    | 0     | box     |",
            "| thrice | passed, 3 of 3, after 1 failed   | cccccccc | 30.0    | 1 2 3 | box     |",
            "| thrice | failed                           | cccccccc | 10.0    | 1     | box     |",
            "| thrice | not run (before: passed, 3 of 3) | aaaaaaaa | 30.0    | 0 1 2 | box     |",
            "",
            "The log of thrice: run/log",
            "Last run at aaaaaaaa: 1 of the parts. `git diff aaaaaaaa cccccccc` has the changes.",
            "1 of 5 parts are green at cccccccc.",
        ]
        self.assertEqual(report.as_text(statuses, statuses, CHECKED).splitlines(), expected)

    def test_json_does_not_call_an_older_result_passed(self) -> None:
        found = report.status_as_json(after("ppp"))
        self.assertEqual((found["green"], found["result"]), (False, "not run"))
