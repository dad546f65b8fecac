"""Prints why each test in a JUnit report of nextest failed.

Usage: failed_tests.py REPORT
"""

import re
import sys
from xml.etree import ElementTree

# A panic's message comes first, and the log lines that led to it last.
FIRST_LINES = 5
LAST_LINES = 9
MAX_LINE_CHARACTERS = 240


def excerpt(stderr: str) -> list[str]:
    """Returns the first and the last lines of a test's output before its backtrace."""
    before_backtrace = re.split("(?i)stack backtrace", stderr)[0]
    # Errors that are printed with `{:?}` have their line breaks escaped.
    lines = before_backtrace.replace("\\n", "\n").splitlines()
    shown = lines[:FIRST_LINES] + lines[FIRST_LINES:][-LAST_LINES:]
    return [line[:MAX_LINE_CHARACTERS] for line in shown]


def main(report: str) -> None:
    for test in ElementTree.parse(report).iterfind(".//testcase[failure]"):
        print("FAILED", test.get("name"))
        for line in excerpt(test.findtext("system-err", "")):
            print(line)


if __name__ == "__main__":
    main(sys.argv[1])
