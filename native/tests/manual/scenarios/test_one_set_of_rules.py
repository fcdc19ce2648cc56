"""A scenario file runs under today's rules, whatever edition it names."""

import json

import pytest

# Under the rules of 0.1.0, server 3 was still waiting for better votes when server 4 started, so server 4 won.
STEPS = [
    {"press": {"restart": "1,2"}},
    {"run": {"ms": 1500}},
    {"press": {"restart": 3}},
    {"run": {"ms": 100}},
    {"press": {"restart": 4}},
]


@pytest.mark.parametrize("edition", [{}, {"edition": 1}, {"edition": 2}, {"edition": 5}])
@pytest.mark.parametrize(("leader", "exit_code"), [(3, 0), (4, 1)])
def test_the_edition_does_not_change_the_verdict(zebu, tmp_path, edition, leader, exit_code):
    steps = [*STEPS, {"until": {"condition": {"leader": {"server": leader}}, "within_ms": 5000}}]
    scenario = {"name": "late", "title": "Late", "world": {"start": "none"}, "steps": [{"do": step} for step in steps]}
    file = tmp_path / "late.json"
    file.write_text(json.dumps(scenario | edition))

    done = zebu("scenario", "run", file)

    assert done.returncode == exit_code, done.stdout + done.stderr
