"""How a benchmark finds its programs, summarizes its rounds, and passes its tables to bench/all."""

import argparse
import math
import os
import pathlib
import re
import statistics
from collections.abc import Callable, Iterable, Sequence

ROOT = pathlib.Path(__file__).resolve().parents[1]
BUILD = pathlib.Path(os.environ.get("ZKR_BENCH_BUILD", ROOT / "build/release")).resolve()
BLOCKS = os.environ.get("ZKR_BENCH_BLOCKS")
ROUNDS = 5  # the fewest rounds of a published figure
DEFAULT_SESSION_S = 40  # client_options::session_timeout


class Median(float):
    """The median of several rounds. number() and ratio() format it with its range."""
    rounds: list[float]

    def __new__(cls, rounds: Iterable[float]) -> "Median":
        values = list(rounds)
        median = super().__new__(cls, statistics.median(values))
        median.rounds = values
        return median

    def text(self, form: Callable[[float], str]) -> str:
        least, most = form(min(self.rounds)), form(max(self.rounds))
        return least if least == most else f"{form(float(self))} [{least}–{most}]"


def quotient(ours: float, theirs: float) -> float:
    """Divides two medians round by round, because the two values of a round have met the same load."""
    if isinstance(ours, Median) and isinstance(theirs, Median):
        return Median(quotient(*pair) for pair in zip(ours.rounds, theirs.rounds, strict=True))
    return ours / theirs if theirs else math.inf


def method(rounds: int, seconds: float = 0) -> str:
    """States the method. The sentence belongs in the block of its figures, so that the two cannot disagree."""
    length = f" of {seconds:g} s" if seconds else ""
    if rounds == 1:
        return f"The figures are from a single round{length}."
    return f"The figures are medians of {rounds} rounds{length}, with their ranges in brackets."


def positive(text: str) -> int:
    if int(text) < 1:
        raise argparse.ArgumentTypeError(f"{text} is not a positive integer")
    return int(text)


def number(value: float) -> str:
    """Formats a measurement with as many digits as are meaningful."""
    if isinstance(value, Median):
        return value.text(number)
    if value == math.inf:
        return "∞"
    if abs(value) >= 10 or value == int(value):
        return f"{value:,.0f}"
    return f"{value:.1f}" if abs(value) >= 2 else f"{value:.2f}" if abs(value) >= 0.1 else f"{value:.2g}"


def ratio(value: float) -> str:
    if isinstance(value, Median):
        return value.text(ratio)
    return f"1/{1 / value:,.0f}" if 0 < value <= 0.1 else number(value)


def marked(goal: str, met: bool) -> str:
    return goal if met else f"{goal} (**missed**)"


def target(value: float, bound: float | None, at_least: bool = False, is_ratio: bool = False) -> str:
    """Formats the cell that states a target, and marks it if `value` misses the target."""
    if bound is None:
        return ""
    met = value >= bound if at_least else value <= bound
    shown = ratio(bound) if is_ratio and bound <= 0.1 else f"{bound:,.0f}" if bound >= 10 else f"{round(bound, 2):g}"
    return marked(f"at {'least' if at_least else 'most'} {shown}", met)


def table(header: Sequence[str], rows: Iterable[Sequence[object]]) -> str:
    """Formats a Markdown table."""
    lines = ["|" + "".join(f" {cell} |" if cell != "" else " |" for cell in row) for row in (header, *rows)]
    return "\n".join([lines[0], "|---" * len(header) + "|", *lines[1:]])


def without_targets(text: str) -> str:
    """Removes the last column of each table in `text` if it is `target`."""
    def shortened(found: re.Match[str]) -> str:
        return re.sub(r"[^|\n]*\|$", "", found[0], flags=re.MULTILINE)

    return re.sub(r"^\|.*\| target \|(\n\|.*)+", shortened, text, flags=re.MULTILINE)


def publish(name: str, *paragraphs: str) -> None:
    """Sets the text of the block `name` in the pages with figures. It has an effect only under bench/all."""
    if BLOCKS:
        pathlib.Path(BLOCKS, name).write_text("\n\n".join(paragraphs), encoding="utf-8")


def show(name: str, *paragraphs: str) -> int:
    """Prints and publishes a block. Returns 1 if it has a missed target, and otherwise 0."""
    print(*paragraphs, sep="\n\n", end="\n\n", flush=True)
    publish(name, *paragraphs)
    return int(any("**missed**" in one for one in paragraphs))
