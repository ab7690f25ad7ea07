"""Makes the README's table of rounded figures from the measured blocks of the other pages."""

import report
from pages import Pages

SECONDS, MILLISECONDS, MICROSECONDS = 1, 1e-3, 1e-6


def rounded(cell: str, unit: float) -> str:
    """Formats the median of a cell such as `1,530 [1,469–1,673]` with two significant digits."""
    seconds = float(f"{float(cell.split()[0].replace(',', '')) * unit:.2g}")
    return f"{seconds:g} s" if seconds >= 1 else f"{seconds * 1000:g} ms"


def table(pages: Pages) -> str:
    def row(block: str, title: str) -> dict[str, str]:
        return {next(iter(one.values())): one for one in pages.rows(block)}[title]

    def both(block: str, title: str, unit: float) -> list[str]:
        return [rounded(row(block, title)[client], unit) for client in ("zkrecipes", "Curator")]

    timeout = pages.read("failover").split("\n\n")[1].partition(". ")[0] + "."
    network = "The server is 1 ms away, and does not sync its log to disk."
    return report.table(["time to", "zkrecipes", "Curator", "condition"], [
        ["replace a leader after `kill -9`", *both("failover", "`kill -9`", MILLISECONDS),
         "[`close_on_crash`](docs/operating/failover.md) is set, and only the process dies. If its whole container dies, the next row applies."],
        ["replace a leader whose host is cut off", *both("failover", "partition, counted from its start", MILLISECONDS),
         timeout],
        ["replace it quickly, on the same servers",
         *(rounded(row("host-failure-takeover", title)["failover"], SECONDS) for title in ("`takeover_after` 2 s", "Curator, session timeout 4 s")),
         "[`takeover_after`](docs/operating/failover.md#replace-a-failed-host-in-2-seconds) is 2 s, and the ZooKeeper leader survives. "
         "Curator has the shortest session timeout that the servers allow."],
        ["acquire and release a free lock", *both("distance", "acquire and release, uncontended", MICROSECONDS), network],
        ["pass a lock on among 16 contenders", *both("distance", "lock handoff, 16 contenders", MICROSECONDS), network]])
