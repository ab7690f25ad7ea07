#!/usr/bin/env python3
"""Crosses ticks with session timeouts on three Apache servers. Usage: short_sessions_test.py ZKR LOCK_HOLDER

ZKR_TEST_TICKS lists the ticks in milliseconds.
"""

import concurrent.futures
import itertools
import os
import signal
import sys
import unittest

from local_ensemble import local_ensemble
from tool import wait_until

HOLDER = sys.argv.pop(1)
TICKS = [int(word) for word in os.environ.get("ZKR_TEST_TICKS", "1000").split()]
SESSIONS_IN_TICKS = (0.25, 0.5, 1, 1.5, 2, 4, 10)
GRANTED_UNCHECKED_FROM_MS = 4000


class short_sessions(local_ensemble):
    def outcome(self, tick, ticks, transport, followers):
        """A holder on a follower renews its lease and is paused. Returns its error, or None if the waiter came after its lease."""
        def contend(port, timeout):
            return self.start(HOLDER, f"127.0.0.1:{port}", "mutex", f"/{transport}-{ticks}", str(int(timeout)), env={"ZKRECIPES_TRANSPORT": transport})

        if ticks < 2 and tick * ticks >= GRANTED_UNCHECKED_FROM_MS:  # The manual requires the option tick_time for such a tick.
            run = self.zkr("--servers", f"zk://127.0.0.1:{followers[0]}?tick_time={tick}ms", "--session-timeout", f"{int(tick * ticks)}ms",
                           "lock", f"/{transport}-{ticks}", "--", "true", env={"ZKRECIPES_TRANSPORT": transport})
            self.assertNotEqual(run.returncode, 0, (ticks, transport))
            return run.stderr.decode()
        limit = 30 + 20 * tick / 1000
        holder = contend(followers[0], tick * ticks)
        wait_until(lambda: holder.out() or not holder.running(), f"the lock or an error with {ticks} ticks on {transport}", limit)
        if not holder.running():
            return holder.err()
        waiter = contend(followers[1], max(20_000, 10 * tick))
        wait_until(lambda: holder.out()[:100].split()[1] != holder.out()[-100:].split()[-1] or waiter.out(), "a renewal", limit)
        holder.send(signal.SIGSTOP)
        wait_until(waiter.out, "the next holder", limit)
        for one in (holder, waiter):
            one.process.kill()
        self.assertGreater(int(waiter.out().split()[0]), int(holder.out().split()[-1]), (ticks, transport))
        return None

    def test_there_is_no_overlap_or_an_error_that_names_the_settings(self):
        cells = list(itertools.product(SESSIONS_IN_TICKS, ("native", "libzookeeper")))
        for tick, allowed in itertools.product(TICKS, ("srvr", "conf")):
            settings = [f"minSessionTimeout={tick // 4}", f"4lw.commands.whitelist={allowed}", "initLimit=100", "syncLimit=50"]
            with self.subTest(tick=tick, allowed=allowed), self.configured(3, "--tick-time", f"{tick}ms", settings=settings):
                self.must("start")
                followers = self.ports_of("follower")
                with concurrent.futures.ThreadPoolExecutor(len(cells)) as pool:
                    errors = list(pool.map(lambda cell: self.outcome(tick, *cell, followers), cells))
                for (ticks, transport), error in zip(cells, errors):
                    if ticks >= 2 and "connect: session_lost" in (error or ""):  # New servers can take 200 ms for their first replies.
                        error = self.outcome(tick, ticks, transport, followers)
                    print(tick, allowed, ticks, transport, (error or "no overlap").strip())
                    is_hidden = allowed == "srvr" and tick * ticks < GRANTED_UNCHECKED_FROM_MS
                    if ticks >= 2 and not is_hidden:
                        self.assertIsNone(error)
                    elif ticks < 2 and "connect: session_lost" in (error or ""):
                        pass  # such a session can expire before the client asks for the lock
                    else:
                        self.assertRegex(error or "granted", "session timeout.*(tickTime|lease_margin)")


if __name__ == "__main__":
    unittest.main()
