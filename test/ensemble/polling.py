"""Waits for a condition in a test on a real ensemble."""

import time


def wait_until(holds, what, timeout_s=120, interval_s=0.05):
    """Returns the first true value of `holds()`."""
    deadline = time.monotonic() + timeout_s
    while not (value := holds()):
        if time.monotonic() > deadline:
            raise AssertionError(f"waited {timeout_s:.0f} s for {what}")
        time.sleep(interval_s)
    return value
