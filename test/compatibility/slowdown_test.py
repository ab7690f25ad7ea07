#!/usr/bin/env python3
"""Checks the verdicts of bench/compare on simulated times."""

import collections
import random
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "bench"))
from slowdown import Times


def verdicts(ratio, noise, stalls=0):
    """Counts the verdicts of 100 cases under a changing load. `stalls` is the share of runs that take ten times as long."""
    draw = random.Random(1)
    found = collections.Counter()
    for _ in range(100):
        times = Times()
        while times.needs_round():
            load = draw.uniform(1, 5)
            for side, usual in (times.old, load), (times.new, load * ratio):
                side.append(usual * draw.lognormvariate(0, noise) * (10 if draw.random() < stalls else 1))
        found[times.verdict()] += 1
    return found


class slowdown(unittest.TestCase):
    def test_the_limit_is_a_quarter(self):
        self.assertEqual(verdicts(1.2, noise=0.01), {"ok": 100})
        self.assertEqual(verdicts(1.3, noise=0.01), {"slower": 100})

    def test_noise_is_not_a_slowdown(self):
        self.assertNotIn("slower", verdicts(1, noise=0.4, stalls=0.1))

    def test_a_slowdown_shows_through_noise(self):
        self.assertGreaterEqual(verdicts(3, noise=0.3, stalls=0.05)["slower"], 90)

    def test_too_few_rounds_do_not_pass(self):
        for times in Times(), Times([1], []), Times([1] * 2, [1] * 2), Times([1] * 4, [9] * 4):
            self.assertEqual(times.verdict(), "unfinished")


if __name__ == "__main__":
    unittest.main()
