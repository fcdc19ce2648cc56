"""The fixtures of all process tests here. Each folder checks the page of the manual after which it is named."""

import subprocess
from collections.abc import Callable, Iterator

import command_line
import pytest
import worker_ports
from ensemble import Ensemble

worker_ports.choose()


@pytest.fixture
def zebu() -> Callable[..., subprocess.CompletedProcess[str]]:
    """Runs a command of the program to its end."""
    return command_line.zebu


@pytest.fixture
def start_ensemble(request: pytest.FixtureRequest) -> Iterator[Callable[..., Ensemble]]:
    """Starts servers with these settings of `zoo.cfg`, and stops them after the test."""
    ensembles: list[Ensemble] = []

    def start(size: int = 3, **settings: object) -> Ensemble:
        ensembles.append(Ensemble(request.node.originalname, size, **settings))
        return ensembles[-1].start()

    yield start
    for ensemble in ensembles:
        ensemble.close()
