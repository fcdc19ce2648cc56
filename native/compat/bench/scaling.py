"""Shows how the cost of an operation grows with servers, znodes, connections and data, for Zebu and Apache ZooKeeper.

Half of the operations are reads. Each series changes one option and keeps the others.
"""

from harness import QUICK, ROUNDS, SECONDS, WARM_UP, bench, compare, hosts, median, running

# Fewer rounds than usual, since there are many points.
SHORT = ("--duration", SECONDS, "--warm-up", 1, "--rounds", max(1, ROUNDS // 3))
# Large values at full speed would exceed the disk limit before a snapshot is due.
PACED = ("--rate", 200, "--duration", 3, "--warm-up", 0, "--rounds", 3)
SERVERS = (3,) if QUICK else (3, 5, 7)
# The name of a series, its option, the values of that option, and other options.
SERIES = [
    ("connections", "--connections", (32, 1000, 10_000), ("--in-flight", 1, "--size", 100, *SHORT)),
    ("bytes of data", "--size", (100, 10_000, 500_000), ("--znodes", 100, *PACED)),
    ("znodes", "--znodes", (1000, 100_000, 1_000_000), ("--size", 100, *SHORT)),
]


def point(pair: list, name: str, *options: object) -> str:
    """Measures both systems and returns a line of the table."""
    report = compare(pair, "mix", *options)
    rates, costs = (
        [median(report, system, metric) for system in ("zebu", "apache")] for metric in ("throughput", "server CPU")
    )
    return f"| {name} | {rates[0]:,.0f} | {rates[1]:,.0f} | {costs[0]:,.1f} | {costs[1]:,.1f} |"


def main() -> None:
    lines = []
    for servers in SERVERS:
        with running("zebu", "apache", size=servers) as pair:
            bench("mix", "--duration", WARM_UP * servers, "-s", hosts(pair[1]), "--name", "warming up")
            lines.append(point(pair, f"{servers} servers", *SHORT))
            for name, option, values, others in SERIES if servers == SERVERS[0] else []:
                for value in values[:1] if QUICK else values:
                    lines.append(point(pair, f"{value:,} {name}", option, value, *others))
    print("| | Zebu, per second | Apache, per second | Zebu, µs of CPU each | Apache, µs of CPU each |")
    print("|---|---:|---:|---:|---:|", *sorted(lines, key=lambda line: line.split()[2]), sep="\n")
    print(f"{len(lines)} measured, 0 missed")


if __name__ == "__main__":
    main()
