"""Shows a method's keywords to notebooks and to `help`, which do not look into `Unpack`."""

import inspect
from collections.abc import Callable
from typing import Any, TypeVar, get_args

Class = TypeVar("Class", bound=type)


def with_keywords(cls: Class) -> Class:
    """Gives each method with `**options: Unpack[Fields]` a signature that names these fields."""
    for method in vars(cls).values():
        if inspect.isfunction(method):
            _spell_out(method)
    return cls


def _spell_out(method: Callable[..., Any]) -> None:
    signature = inspect.signature(method)
    *named, last = signature.parameters.values()
    if last.kind is not inspect.Parameter.VAR_KEYWORD:
        return
    [fields] = get_args(last.annotation)
    keywords = [
        inspect.Parameter(name, inspect.Parameter.KEYWORD_ONLY, default=None) for name in fields.__annotations__
    ]
    # The dictionary of a function also goes to the async method that wraps it.
    vars(method)["__signature__"] = signature.replace(parameters=named + keywords)
