"""`zebu cli` names a refused login, also if the refusal arrives before the first command."""

import os
import subprocess

from ensemble import PATIENCE, wait_for


def test_the_first_command_after_a_refused_login_names_it(start_ensemble):
    server = start_ensemble(1)[1]
    command = [os.environ["ZEBU"], "cli", "-s", server.address, "--auth", "ann:secret"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as shell:
        # The shell's session is the first transaction. The server closes its connection after the refusal.
        wait_for("the session is open", lambda: server.zxid() & 0xFFFF_FFFF)
        wait_for("the login is refused", lambda: "sid=" not in server.four_letters("cons"))
        _, errors = shell.communicate("get /\n", timeout=PATIENCE)

    assert shell.returncode == 1
    assert "authentication failed" in errors
