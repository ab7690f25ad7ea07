#!/usr/bin/env python3
"""behind_one_address.py ZKR

Eight `zkr elect` processes reach three Apache servers through one proxy address. The proxy chooses a random server for each
connection and has no health checks. In each round, each server is frozen in turn for longer than a lease lasts. No leadership
may end.

ZKR_TEST_BALANCER_ROUNDS sets the number of rounds (default: 1). The test runs only with ZKR_TEST_APACHE=1.
"""

import os
import pathlib
import sys
import tempfile

import held_leaderships as held
from polling import wait_until
from tcp_proxy import proxy

FREEZE_S = 20


def freeze_and_check(servers, member, holders):
    """Returns the holders that have lost their leadership."""
    leader = wait_until(servers.leader, "three servers that serve")
    began = held.now_ns()
    wait_until(lambda: all(len(one.renewals(began)) >= 2 for one in holders if one.leads()), "renewals")
    held.freeze(servers, member, FREEZE_S)
    margins = [left for one in holders for _, left in one.renewals(began)]
    lost = [one for one in holders if not one.leads()]
    print(f"froze {'the leader' if member == leader else 'a follower'}: {len(lost)} leaderships lost, "
          f"at least {min(margins, default=0):.1f} s of each lease left", flush=True)
    return lost


def play(folder, rounds):
    servers = held.ensemble(folder)
    holders = []
    try:
        servers.start()
        front = proxy(*servers.hosts)
        holders = [held.holder(number, folder, [front.address]) for number in range(held.HOLDERS)]
        wait_until(lambda: all(one.leads() for one in holders), "eight leaderships")
        for turn in range(3 * rounds):
            if lost := freeze_and_check(servers, turn % 3 + 1, holders):
                print("\n".join(lost[0].log.read_text().splitlines()[-5:]))
                return 1
    finally:
        for one in holders:
            one.process.terminate()
        for one in holders:
            one.process.wait()
        servers.stop()
    print(f"no leadership lost in {3 * rounds} freezes")
    return 0


def main():
    if os.environ.get("ZKR_TEST_APACHE") != "1":
        print("only with scripts/test --apache")
        return 77
    with tempfile.TemporaryDirectory(prefix="zkr-balancer-") as folder:
        return play(pathlib.Path(folder), int(os.environ.get("ZKR_TEST_BALANCER_ROUNDS", "1")))


if __name__ == "__main__":
    sys.exit(main())
