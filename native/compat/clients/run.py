"""Runs the test script of a client library with a server of each role, and with all servers.

    run.py SYSTEM COMMAND...    SYSTEM: apache or zebu; the hosts are added to the command as its last argument

With COMPAT_SECURE=1, the hosts are TLS ports, and the command gets the folder of the certificates in COMPAT_SECRETS.

A script prints `ok STEP` for each successful step and exits with an error at the first failure. The last line of output
is `N passed, N failed`.
"""

import os
import pathlib
import subprocess
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

from systems import ROLES, server_with, start, tls_address  # noqa: E402

TIMEOUT = 120


def run(command, hosts, title):
    """Runs the script once and returns (passed, failed)."""
    finished = subprocess.run([*command, hosts], capture_output=True, text=True, timeout=TIMEOUT)
    passed = sum(line.startswith("ok ") for line in finished.stdout.splitlines())
    if finished.returncode == 0 and passed > 0:
        return passed, 0
    print(f"{title}: exit code {finished.returncode}\n{finished.stdout}{finished.stderr}")
    return passed, 1


def main():
    system, *command = sys.argv[1:]
    is_secure = os.environ.get("COMPAT_SECURE") == "1"
    ensemble = start(system, is_secure)
    address = tls_address if is_secure else lambda server: server.address
    if is_secure:
        os.environ["COMPAT_SECRETS"] = str(ensemble.folder)
    counts = []
    try:
        for role in ROLES:
            counts.append(run(command, address(server_with(ensemble, role)), f"through {system}'s {role}"))
        everyone = ",".join(map(address, ensemble.servers.values()))
        counts.append(run(command, everyone, f"through any server of {system}"))
    finally:
        if not counts or any(failed for _, failed in counts):
            print(ensemble.tails())
        ensemble.close()
    print(f"{sum(passed for passed, _ in counts)} passed, {sum(failed for _, failed in counts)} failed")


if __name__ == "__main__":
    main()
