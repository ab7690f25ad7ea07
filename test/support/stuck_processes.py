"""Makes every wait for a process that times out say what that process and its descendants are doing."""

import contextlib
import functools
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path


def threads_of(pid: int, indent: str = "") -> Iterator[str]:
    """Yields a line for each thread of the process, followed by the lines of that thread's children."""
    for thread in sorted(Path(f"/proc/{pid}/task").glob("*"), key=lambda one: int(one.name)):
        with contextlib.suppress(OSError):  # The thread may end meanwhile.
            status = dict(re.findall(r"^(\w+):\t(.*)$", (thread / "status").read_text("utf-8", "replace"), re.MULTILINE))
            yield (f"{indent}process {pid}, thread {thread.name} ({status['Name']}): state {status['State']}, "
                   f"wchan {(thread / 'wchan').read_text('ascii')}, TracerPid {status['TracerPid']}")
            for child in (thread / "children").read_text("ascii").split():
                yield from threads_of(int(child), indent + "  ")


def with_report(wait):
    @functools.wraps(wait)
    def reporting(process, *arguments, **options):
        try:
            return wait(process, *arguments, **options)
        except subprocess.TimeoutExpired as timeout:
            if not hasattr(timeout, "__notes__"):  # communicate() calls wait()
                timeout.add_note("\n".join(threads_of(process.pid)) if process.poll() is None else
                                 "The process has ended, but another process keeps its output open.")
            raise
    return reporting


def report_timeouts() -> None:
    """Adds the lines to each TimeoutExpired, before subprocess.run() or a test's cleanup kills the process."""
    subprocess.Popen.wait = with_report(subprocess.Popen.wait)
    subprocess.Popen.communicate = with_report(subprocess.Popen.communicate)
