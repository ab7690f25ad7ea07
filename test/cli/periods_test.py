#!/usr/bin/env python3
"""A cron job of five machines, by `zkr lock --once-per`: one successful run a period. Usage: periods_test.py ZKR

The machines' clocks differ by up to 3 s, and each starts up to 10 s late; now and then one is half a period late, one fails, one is
killed with its run. Days pass by a clock of their own. ZKR_TEST_PERIODS: how many (8). ZKR_TEST_SEED: of what happens.
"""

import os
import random
import subprocess
import time
import unittest

from tool import FACTOR, TOOL, signal, tool_test, wait_until

MACHINES = 5
DAY_S = 86400
# Between a program and the C library: the wall clock alone is another one. (faketime(1) breaks timers, too.)
CLOCK = r"""
#include <cstdlib>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

extern "C" int clock_gettime(clockid_t which, timespec* now) noexcept {
  const long failed = syscall(SYS_clock_gettime, which, now);
  const char* const ahead = getenv("CLOCK_IS_AHEAD_MS");
  if (failed == 0 && which == CLOCK_REALTIME && ahead != nullptr) now->tv_sec += atoll(ahead) / 1000;
  return static_cast<int>(failed);
}
"""


class periods(tool_test):
    def setUp(self):
        super().setUp()
        self.clock = self.folder / "clock.so"
        subprocess.run(["c++", "-shared", "-fPIC", "-x", "c++", "-", "-o", str(self.clock)], input=CLOCK.encode(), check=True)

    def start_machine(self, name, at_s, script):
        clock = {"LD_PRELOAD": str(self.clock), "CLOCK_IS_AHEAD_MS": f"{at_s * 1000:.0f}"}
        return self.start(TOOL, "--session-timeout", f"{4 * FACTOR}s", "lock", "/jobs/nightly", "--id", name, "--once-per", "24h",
                          "--", "/bin/sh", "-c", script, env=self.env | clock)

    def test_one_successful_run_in_each(self):
        seed = int(os.environ.get("ZKR_TEST_SEED", "1"))
        chance = random.Random(seed)
        skew = [chance.uniform(-1.5, 1.5) for _ in range(MACHINES)]
        runs = self.folder / "runs"
        runs.touch()
        first_s = DAY_S - time.time() % DAY_S + 3 * 3600  # the job runs at 03:00 UTC
        for period in range(int(os.environ.get("ZKR_TEST_PERIODS", "8"))):
            late = chance.choice([None, None, None, chance.randrange(MACHINES)])
            broken = chance.choice([None, None, chance.randrange(MACHINES)])
            killed = chance.choice([None, None, None, chance.randrange(MACHINES)])
            order = chance.sample(range(MACHINES), MACHINES)
            if late is not None:
                order.remove(late)
                order.append(late)
            machines = []
            for one in order:
                if one == late:  # if it overtook the others in the first period, it would set the schedule
                    for _, _, earlier in machines:
                        earlier.wait(60)
                at = first_s + period * DAY_S + chance.uniform(0, 10) + skew[one] + (DAY_S / 2 - 600 if one == late else 0)
                done = f"echo {period} >>{runs}"
                mark = self.folder / f"killed-{period}"
                script = "exit 3" if one == broken else f"touch {mark}; exec sleep 600" if one == killed else done
                machines.append((one, mark, self.start_machine(f"m{one}", at, script)))
                if one == killed:
                    # Either it has its run, or it finds it done.
                    wait_until(lambda: mark.exists() or not machines[-1][2].running(), "the one to be killed")  # noqa: B023
                    machines[-1][2].send(signal.SIGKILL)
            for one, _, machine in machines:
                status = machine.wait(60)
                allowed = {0} | ({3} if one == broken else set()) | ({-signal.SIGKILL} if one == killed else set())
                self.assertIn(status, allowed, (seed, period, machine.err()))
            self.assertEqual(runs.read_text("ascii").split().count(str(period)), 1, (seed, period))
            for _, _, machine in machines:
                machine.end()


if __name__ == "__main__":
    unittest.main()
