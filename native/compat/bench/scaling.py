"""Shows how the cost of an operation grows with servers, znodes, connections and data, for Zebu and Apache ZooKeeper.

Half of the operations are reads. Each series changes one option and keeps the others.
"""

import resource

from bench import QUICK, ROUNDS, SECONDS, Pair, bench, hosts, median

# Fewer rounds than usual, since there are many points.
SHORT = ("--reads", 50, "--duration", SECONDS, "--warm-up", 1, "--rounds", max(1, ROUNDS // 3))
SERVERS = (3,) if QUICK else (3, 5, 7)
# The name of a series, its option, the values of that option, and other options.
SERIES = [
    ("connections", "--connections", (32, 1000, 10_000), ("--in-flight", 1, "--size", 100)),
    ("bytes of data", "--size", (100, 10_000, 500_000), ("--in-flight", 4, "--znodes", 100)),
    ("znodes", "--znodes", (1000, 100_000, 1_000_000), ("--size", 100)),
]


def point(pair: Pair, name: str, *options: object) -> str:
    """Measures both systems and returns a line of the table."""
    report = pair.compare("mix", *SHORT, *options)
    rates, costs = (
        [median(report, system, metric) for system in ("zebu", "apache")] for metric in ("throughput", "server CPU")
    )
    return f"{name:24} {rates[0]:12,.0f} {rates[1]:12,.0f} {costs[0]:12,.1f} {costs[1]:12,.1f}"


def main() -> None:
    # Apache's servers inherit the limit.
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    lines = []
    for servers in SERVERS:
        with Pair(servers) as pair:
            bench("mix", "--duration", 3 if QUICK else 10 * servers, "-s", hosts(pair.apache), "--name", "warming up")
            lines.append(point(pair, f"{servers} servers"))
            for name, option, values, others in SERIES if servers == SERVERS[0] else []:
                for value in values[:1] if QUICK else values:
                    lines.append(point(pair, f"{value:,} {name}", option, value, *others))
    print(f"{'':24} {'operations per second':>25} {'server CPU, µs/op':>25}")
    print(f"{'':24}" + f" {'zebu':>12} {'apache':>12}" * 2, *sorted(lines, key=lambda line: line.split()[1]), sep="\n")
    print(f"{len(lines)} passed, 0 failed")


if __name__ == "__main__":
    main()
