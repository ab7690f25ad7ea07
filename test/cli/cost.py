"""Measures the CPU time and peak memory of commands, and checks that both grow linearly with the size of the job."""

import os
import resource
import subprocess
from pathlib import Path

GNU_TIME = "/usr/bin/time"
HAS_GNU_TIME = Path(GNU_TIME).exists()


def measure(words, env):
    """Returns the CPU seconds and the peak memory in MiB of a command that must succeed."""
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    # A direct child of Python would inherit Python's peak memory.
    run = subprocess.run([GNU_TIME, "-f", "%M", *words], env=os.environ | env, stdout=subprocess.DEVNULL,
                         stderr=subprocess.PIPE, check=False)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    assert run.returncode == 0, run.stderr
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime, int(run.stderr.splitlines()[-1]) / 1024


def check_linear_growth(test, costs, size, unit):
    """Prints and compares `costs(size // 10)` and `costs(size)`. Each maps names to results of `measure`."""
    few, many = costs(size // 10), costs(size)
    print(f"\n{'':24}" + "".join(f"{count} {unit}".rjust(19) for count in (size // 10, size)))
    for name in few:
        print(f"{name:24}" + "".join(f"{cpu:7.2f} s{memory:6.0f} MiB" for cpu, memory in (few[name], many[name])))
    for name in few:
        test.assertLess(many[name][0], 25 * few[name][0] + 0.1, name)
        test.assertLess(many[name][1], 12 * few[name][1], name)
