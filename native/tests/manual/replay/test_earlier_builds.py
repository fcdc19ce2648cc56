"""The recordings of earlier releases can be read. Each folder in `recordings/` is that of one server under writes."""

import json
import pathlib

import pytest

RECORDINGS = pathlib.Path(__file__).with_name("recordings")


@pytest.mark.parametrize("release", ["0.2.0", "0.3.0", "0.4.0"])
def test_a_recording_since_0_2_0_is_replayed_exactly(zebu, release):
    done = zebu("replay", RECORDINGS / release, "--json")

    assert done.returncode == 0, done.stderr
    assert json.loads(done.stdout)["inputs"] > 100


def test_a_recording_of_0_1_0_is_read_to_its_end_and_names_its_build(zebu):
    done = zebu("replay", RECORDINGS / "0.1.0", "--json")

    report = json.loads(done.stdout)
    [build] = report["builds"]
    assert report["inputs"] > 100
    assert f"use the build that recorded it ({build})" in done.stdout + done.stderr


def test_a_recording_of_this_build_is_replayed_without_a_word_about_builds(zebu, start_ensemble, tmp_path):
    ensemble = start_ensemble(1, **{"recording.dir": tmp_path})
    ensemble.client().create("/recorded", b"value")
    ensemble[1].stop()

    done = zebu("replay", tmp_path)

    assert done.returncode == 0, done.stderr
    assert "build" not in done.stderr
