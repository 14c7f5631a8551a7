"""Prints the results of a comparison as Markdown."""

from dataclasses import dataclass, field
from statistics import geometric_mean, median

from applications import Job
from streams import Stream
from workloads import Bucket, Sample, Workload

AnyWorkload = Workload | Stream | Job
# For each workload and round, the rate of each stage that limits the workload on this machine.
Limits = dict[AnyWorkload, list[dict[str, float]]]


@dataclass(frozen=True)
class Result:
    name: str
    bucket: Bucket
    samples: dict[AnyWorkload, list[Sample]] = field(default_factory=dict)
    costs: dict[str, str] = field(default_factory=dict)

    def rates(self, workload: AnyWorkload) -> list[float]:
        return [sample.rate for sample in self.samples[workload]]


def table(headings: list[str], rows: list[list[str]]) -> str:
    lines = ["| " + " | ".join(cells) + " |" for cells in [headings, *rows]]
    lines.insert(1, "|---|" + "--:|" * (len(headings) - 1))
    return "\n".join(lines)


def share_of_limit(rate: float, rounds: list[dict[str, float]]) -> str:
    limit, stage = min((median(one[stage] for one in rounds), stage) for stage in rounds[0])
    return f"{100 * rate / limit:.0f} % of {limit:,.0f} ({stage})"


def comparison(ours: Result, peers: list[Result], limits: Limits) -> str:
    names = [result.name for result in (ours, *peers)]
    ratios, rows = [], []
    for workload in ours.samples:
        rates = [median(result.rates(workload)) for result in (ours, *peers)]
        best = peers[rates[1:].index(max(rates[1:]))]
        ratios.append(sorted(a / b for a, b in zip(ours.rates(workload), best.rates(workload), strict=True)))
        times = sorted(1000 * t for sample in ours.samples[workload] for t in sample.latencies)
        rows.append([
            workload.name, str(workload.connections or ""), workload.unit, *(f"{rate:,.0f}" for rate in rates),
            f"{median(ratios[-1]):.2f}", f"{ratios[-1][0]:.2f} to {ratios[-1][-1]:.2f}",
            share_of_limit(rates[0], limits[workload]) if workload in limits else "",
            f"{median(times):.1f} / {times[len(times) * 99 // 100]:.1f}",
        ])
    verdict = (
        f"Of {len(ratios)} workloads, {ours.name} is ahead of the best other store in every round of "
        f"{sum(one[0] > 1 for one in ratios)}, and behind in every round of {sum(one[-1] < 1 for one in ratios)}. "
        f"The geometric mean of the ratios is {geometric_mean(map(median, ratios)):.2f}."
    )
    headings = ["workload", "connections", "unit", *names, "ratio to best", "spread", "share of the limit"]
    parts = [verdict, table([*headings, "median / p99, ms"], rows)]
    if costs := [[name, *(result.costs[name] for result in (ours, *peers))] for name in ours.costs]:
        parts.append(table(["cost", *names], costs))
    return "\n\n".join(parts)
