"""Runs the commands of a session in a shell, with a server of each role, and compares the output with a transcript.

    compare.py SHELL SYSTEM [ROLE...]    SHELL: zkcli or cli_mt; SYSTEM: apache or zebu

SHELL.session contains the commands, and SHELL.apache.txt the transcript of a run with Apache ZooKeeper. Such a run with
UPDATE_GOLDEN=1 updates it. differences.txt lists where Zebu may differ, and why. Each command of each run counts as a
test, and the last line of output is `N passed, N failed`.
"""

import argparse
import contextlib
import difflib
import os
import pathlib
import sys

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent))

import differences  # noqa: E402
import transcript  # noqa: E402
from shells import SHELLS, ShellEnded  # noqa: E402
from systems import ROLES, SYSTEMS, server_with, start, tls_address  # noqa: E402


def run_session(shell_class, ensemble, server, is_secure=False):
    """Runs the session with a server and returns the normalised output of each command."""
    address = tls_address if is_secure else lambda server: server.address
    names = {"server": address(server), "servers": ",".join(map(address, ensemble.servers.values()))}
    session = (HERE / f"{shell_class.name}.session").read_text()
    normaliser = transcript.Normaliser()
    shell = shell_class(address(server), ensemble.folder if is_secure else None)
    blocks = []
    with contextlib.ExitStack() as stack:
        stack.callback(shell.kill)
        for command in transcript.commands_of(session):
            try:
                answer = shell.run(command.format(**names))
            except ShellEnded as ended:
                return [*blocks, (command, normaliser.lines(ended.args[0]))]
            blocks.append((command, normaliser.lines(answer)))
        blocks.append(("quit", normaliser.lines(shell.quit())))
    return blocks


def compare(wanted, found, allowed, title):
    """Compares two transcripts and prints each difference that isn't allowed. Returns (passed, failed)."""
    passed = failed = 0
    for number, (command, lines) in enumerate(found):
        expected = wanted[number][1] if number < len(wanted) and wanted[number][0] == command else None
        if expected is None:
            print(f"{title}: the transcript doesn't contain {command!r} here; update it with UPDATE_GOLDEN=1")
            return passed, failed + 1
        diff = [line for line in difflib.ndiff(expected, lines) if line[0] in "+-"]
        if diff == allowed.take(command):
            passed += 1
        else:
            failed += 1
            print("\n".join([f"{title}: {command}", *(f"    {line}" for line in diff or ["(no longer differs)"])]))
    missing = max(len(wanted) - len(found), 0)
    if missing:
        print(f"{title}: the shell exited before {missing} commands were run")
    return passed, failed + missing


def run(shell_name, system, role):
    """Runs the session with the server of this role in a new ensemble. Returns (passed, failed)."""
    shell_class = SHELLS[shell_name]
    golden = HERE / f"{shell_name}.apache.txt"
    title = f"{shell_name} with {system}, {role}"
    failed = 1
    ensemble = start(system)
    try:
        found = run_session(shell_class, ensemble, server_with(ensemble, role))
        if system == "apache" and os.environ.get("UPDATE_GOLDEN") == "1" and role == ROLES[0]:
            golden.write_text(transcript.written(found))
        allowed = differences.load(HERE / "differences.txt", shell_name if system == "zebu" else None)
        passed, failed = compare(transcript.read(golden.read_text()), found, allowed, title)
        for command in allowed.unused():
            print(f"{title}: differences.txt lists {command!r}, which isn't in the session")
            failed += 1
        return passed, failed
    finally:
        if failed:
            print(f"{title}: the servers' logs are in {ensemble.folder}")
        ensemble.close()


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("shell", choices=sorted(SHELLS))
    parser.add_argument("system", choices=sorted(SYSTEMS))
    parser.add_argument("role", nargs="*", default=ROLES)
    args = parser.parse_args()
    counts = [run(args.shell, args.system, role) for role in args.role]
    print(f"{sum(passed for passed, _ in counts)} passed, {sum(failed for _, failed in counts)} failed")


if __name__ == "__main__":
    main()
