"""Runs the session of a shell over TLS, with Apache ZooKeeper and then with Zebu, and compares the output.

    shell.py SHELL    SHELL: zkcli, which also logs in with SASL, or cli_mt

The last line of output is `N passed, N failed`.
"""

import pathlib
import sys

SHELLS_FOLDER = pathlib.Path(__file__).resolve().parents[1] / "shells"
sys.path.insert(0, str(SHELLS_FOLDER))

from compare import compare, run_session  # noqa: E402 (first, because it extends the path)

# isort: split
import differences  # noqa: E402
import transcript  # noqa: E402
from shells import SHELLS  # noqa: E402
from systems import ROLES, server_with, start  # noqa: E402


def output_of(shell: str, system: str, role: str) -> list[tuple[str, list[str]]]:
    ensemble = start(system, is_secure=True)
    try:
        return run_session(SHELLS[shell], ensemble, server_with(ensemble, role), is_secure=True)
    finally:
        ensemble.close()


def main() -> None:
    shell = sys.argv[1]
    wanted = output_of(shell, "apache", ROLES[0])
    if len(wanted) <= len(transcript.commands_of((SHELLS_FOLDER / f"{shell}.session").read_text())):
        raise SystemExit(f"{shell} did not finish its session with Apache ZooKeeper: {wanted[-1]}")

    counts = []
    for role in ROLES:
        allowed = differences.load(SHELLS_FOLDER / "differences.txt", shell)
        counts.append(compare(wanted, output_of(shell, "zebu", role), allowed, f"{shell} over TLS, {role}"))
    print(f"{sum(passed for passed, _ in counts)} passed, {sum(failed for _, failed in counts)} failed")


if __name__ == "__main__":
    main()
