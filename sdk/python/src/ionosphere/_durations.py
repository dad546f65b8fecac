"""Reads lengths of time."""

import math
import re
from datetime import timedelta

from ._fields import Duration
from .errors import UsageError

SECONDS_BY_UNIT = {"s": 1, "m": 60, "h": 3600, "d": 86_400, "w": 604_800}
# A number with a unit, or with any beginning of the unit's name. `ms` and `month` are none of these.
PART = re.compile(
    r"(\d+(?:\.\d+)?) *(s(?:ec(?:ond)?s?)?|m(?:in(?:ute)?s?)?|h(?:(?:ou)?rs?)?|d(?:ays?)?|w(?:eeks?)?)(?![a-z]) *"
)


def seconds_of(duration: Duration) -> float:
    if isinstance(duration, timedelta):
        return duration.total_seconds()
    if not isinstance(duration, str | bool) and duration >= 0:
        return duration
    text = str(duration).strip().lower()
    if text.isdecimal():
        return int(text)
    if not text or PART.sub("", text):
        raise UsageError(f"{duration!r} is no length of time", 'pass seconds, a `timedelta`, or a text such as "1h30m"')
    return sum(float(number) * SECONDS_BY_UNIT[unit[0]] for number, unit in PART.findall(text))


def whole_seconds(duration: Duration) -> int:
    return math.ceil(seconds_of(duration))
