"""Gives each worker of pytest-xdist its own ports, because a stopped server must get its ports back."""

import os

FIRST, COUNT = 20_000, 12_000


def choose() -> None:
    if "PYTEST_XDIST_WORKER" not in os.environ:
        return
    share = COUNT // int(os.environ["PYTEST_XDIST_WORKER_COUNT"])
    first = FIRST + int(os.environ["PYTEST_XDIST_WORKER"].removeprefix("gw")) * share
    # A test of the demo also uses the two ports after the one that it gets.
    os.environ["ZEBU_TEST_PORTS"] = f"{first}-{first + share - 3}"
