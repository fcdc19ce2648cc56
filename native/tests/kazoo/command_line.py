"""Runs commands of the program that the environment variable ZEBU names, and waits for their end."""

import os
import subprocess

from ensemble import PATIENCE


def zebu(*arguments: object) -> subprocess.CompletedProcess[str]:
    command = [os.environ["ZEBU"], *map(str, arguments)]
    return subprocess.run(command, capture_output=True, text=True, timeout=2 * PATIENCE, check=False)


def zebu_result(*arguments: object) -> tuple[int, str]:
    """The exit code, and the output followed by the errors."""
    done = zebu(*arguments)
    return done.returncode, done.stdout + done.stderr
