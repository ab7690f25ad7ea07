"""Decides from noisy times whether one build is slower than another. It compares the two times of each round, which met the same load."""

import dataclasses
import math
import statistics

LIMIT = 1.25
# The probabilities with which noise alone leads to each verdict in one round, if the true ratio is LIMIT.
FALSE_ALARM, FALSE_PASS = 0.001, 0.05
ROUNDS_TO_PASS, ROUNDS_TO_FAIL, MOST_ROUNDS = 3, 5, 25


def student_t(risk: float, degrees: int) -> float:
    """Approximates the value that Student's t exceeds with the probability `risk`."""
    z = statistics.NormalDist().inv_cdf(1 - risk) * (8 * degrees + 3) / (8 * degrees + 1)
    return math.sqrt(degrees * math.expm1(z * z / degrees))


@dataclasses.dataclass
class Times:
    old: list[float] = dataclasses.field(default_factory=list)
    new: list[float] = dataclasses.field(default_factory=list)

    def ratios(self) -> list[float]:
        return [new / old for new, old in zip(self.new, self.old)]

    def bounds(self, risk: float) -> tuple[float, float]:
        """Returns a confidence interval for the geometric mean of the ratios. Each end is wrong with the probability `risk`."""
        logs = [math.log(ratio) for ratio in self.ratios()]
        if len(logs) < ROUNDS_TO_PASS:
            return 0, math.inf
        mean = statistics.fmean(logs)
        noise = student_t(risk, len(logs) - 1) * statistics.stdev(logs) / math.sqrt(len(logs))
        return math.exp(mean - noise), math.exp(mean + noise)

    def verdict(self) -> str:
        if self.bounds(FALSE_PASS)[1] <= LIMIT:
            return "ok"
        if len(self.ratios()) < ROUNDS_TO_FAIL:
            return "unfinished"
        return "slower" if self.bounds(FALSE_ALARM)[0] > LIMIT else "noisy"

    def needs_round(self) -> bool:
        return self.verdict() in ("noisy", "unfinished") and len(self.new) < MOST_ROUNDS
