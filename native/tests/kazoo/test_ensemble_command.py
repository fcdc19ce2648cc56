"""`zebu ensemble`: its requests, and the ways in which it ends."""

import json
import os
import signal
import socket
import subprocess
import time

import pytest

PIPES = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}


@pytest.fixture
def start(tmp_path):
    processes = []

    def start(*command, **pipes):
        processes.append(subprocess.Popen(command, env=os.environ | {"TMPDIR": str(tmp_path)}, **(PIPES | pipes)))
        return processes[-1]

    yield start
    for process in processes:
        process.kill()
        process.wait()


def ask(process, request):
    print(request, file=process.stdin, flush=True)
    return json.loads(process.stdout.readline())


def mode(server):
    host, port = server["address"].split(":")
    with socket.create_connection((host, int(port)), 10) as connection:
        connection.sendall(b"srvr")
        return connection.makefile().read().partition("Mode: ")[2].split()[0]


def test_members_stop_and_restart_on_request(start, tmp_path):
    zebu = start(os.environ["ZEBU"], "ensemble", "3", "--observers", "1", "--set", "tickTime=1000")
    first = json.loads(zebu.stdout.readline())
    assert sorted(map(mode, first["servers"])) == ["follower", "follower", "leader", "observer"]
    assert first["connect"] == ",".join(server["address"] for server in first["servers"])

    second = ask(zebu, f"stop {first['leader']}")
    assert mode(second["servers"][second["leader"] - 1]) == "leader"
    assert [server["id"] for server in second["servers"] if not server["running"]] == [first["leader"]]
    assert ask(zebu, f"stop {second['leader']}")["leader"] is None

    assert "no server 9" in ask(zebu, "stop 9")["error"]
    assert "unknown request" in ask(zebu, "explode")["error"]
    third = ask(zebu, f"restart {first['leader']}")
    assert (third["connect"], third["leader"] is None) == (first["connect"], False)

    zebu.stdin.close()
    assert (zebu.wait(60), list(tmp_path.iterdir())) == (0, [])


def test_a_signal_cleans_up(start, tmp_path):
    zebu = start(os.environ["ZEBU"], "ensemble", "1", stdin=subprocess.DEVNULL)
    server = json.loads(zebu.stdout.readline())["servers"][0]
    time.sleep(0.5)
    assert mode(server) == "standalone"

    zebu.send_signal(signal.SIGTERM)
    assert (zebu.wait(60), list(tmp_path.iterdir())) == (0, [])


def test_it_ends_with_a_killed_parent_although_its_input_stays_open(start, tmp_path):
    parent = start("sh", "-c", '"$0" ensemble; true', os.environ["ZEBU"])
    assert json.loads(parent.stdout.readline())["leader"]
    assert len(list(tmp_path.iterdir())) == 3

    parent.kill()
    assert (parent.stdout.read(), list(tmp_path.iterdir())) == ("", [])


@pytest.mark.parametrize(
    ("arguments", "reason"),
    [(["0"], "at least one voter"), (["--set", "dataDir=x"], "zebu serve"), (["--set", "tickTime=soon"], "tickTime")],
)
def test_a_wrong_start_is_explained(start, tmp_path, arguments, reason):
    zebu = start(os.environ["ZEBU"], "ensemble", *arguments, stderr=subprocess.PIPE)
    assert (zebu.wait(60), zebu.stdout.read(), list(tmp_path.iterdir())) == (1, "", [])
    assert reason in zebu.stderr.read()
