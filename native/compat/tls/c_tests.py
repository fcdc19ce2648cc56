"""Runs the tests of Apache's C client against one Zebu server, with TLS on every connection.

The tests have a fixed port, so they need a network namespace of their own. Their program is in ZKTEST. The last line of
output is `N passed, N failed`.
"""

import os
import pathlib
import re
import subprocess
import sys
import threading

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

from systems import c_certificates, with_tls  # first, because it extends the path

# isort: split
from ensemble import Ensemble

TIMEOUT = 900
# Those of the tests' own script, but with TLS on its port. An identity from a certificate would add to the ACLs.
SETTINGS = {
    "localSessionsEnabled": "true",
    "extendedTypesEnabled": "true",
    "znode.container.checkIntervalMs": 100,
    "secureClientPort": 22181,
    "secureClientPortAddress": None,
    "ssl.clientAuth": "none",
}


def control(ensemble: Ensemble) -> None:
    """Starts and stops the server when the tests ask for it."""
    while True:
        command = (ensemble.folder / "asked").read_text()
        if ensemble[1].process:
            ensemble[1].kill()
        if command.startswith("start"):
            ensemble.start()
        (ensemble.folder / "done").write_text("")


def main() -> None:
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    ensemble = Ensemble("c-tests", size=1)
    with_tls(ensemble, SETTINGS)

    folder = ensemble.folder
    os.mkfifo(folder / "asked")
    os.mkfifo(folder / "done")
    (folder / "control.sh").write_text('echo "$1" > asked; cat done\n')
    threading.Thread(target=control, args=[ensemble], daemon=True).start()

    variables = {**os.environ, "COMPAT_CERTIFICATES": c_certificates(folder)}
    try:
        done = subprocess.run(os.environ["ZKTEST"], cwd=folder, env=variables, stdout=subprocess.PIPE, timeout=TIMEOUT)
    finally:
        ensemble.close()

    output = done.stdout.decode(errors="replace")
    passed = len(re.findall(r" : elapsed \d+ : OK$", output, re.MULTILINE))
    failed = max(output.count(" : elapsed ") - passed, int(done.returncode != 0))
    print(f"{output if failed else ''}\n{passed} passed, {failed} failed")


if __name__ == "__main__":
    main()
