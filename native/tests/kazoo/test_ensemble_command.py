"""`zebu ensemble`: its requests, and the ways in which it ends."""

import json
import os
import shlex
import shutil
import signal
import socket
import subprocess
import sys
import time

import pytest
from ensemble import PATIENCE, synced, wait_for
from kazoo.client import KazooClient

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


@pytest.fixture
def connect():
    clients = []

    def connect(hosts, **options):
        retry = {"max_tries": -1, "delay": 0.05, "backoff": 1}
        clients.append(KazooClient(hosts, timeout=30, connection_retry=retry, **options))
        clients[-1].start(PATIENCE)
        return clients[-1]

    yield connect
    for client in clients:
        client.stop()


@pytest.mark.parametrize("arguments", ["1", "3 --observers 1", "3 --set localSessionsEnabled=true"])
def test_a_session_expires_on_any_server(start, connect, arguments):
    zebu = start(os.environ["ZEBU"], "ensemble", *arguments.split())
    ensemble = json.loads(zebu.stdout.readline())
    witness = connect(ensemble["connect"])
    kept = witness.client_id

    for server in ensemble["servers"]:
        client, states = connect(server["address"]), []
        client.add_listener(states.append)
        session = client.client_id[0]
        if "local" not in arguments:
            client.create("/lock", ephemeral=True)

        assert "error" not in ask(zebu, f"expire {session}")
        assert witness.exists("/lock") is None
        wait_for("the client is told", lambda states=states: "LOST" in states, patience=20)
        assert "no session" in ask(zebu, f"expire {session:#x}")["error"]
    assert witness.client_id == kept

    ask(zebu, "expire all")
    wait_for("it has a new session", lambda: witness.client_id not in (None, kept), patience=20)


@pytest.mark.parametrize(("voters", "left"), [(1, 0), (3, 1), (5, 2)])
def test_writes_and_sessions_outlive_kills_and_a_lost_quorum(start, connect, voters, left):
    zebu = start(os.environ["ZEBU"], "ensemble", str(voters))
    first = json.loads(zebu.stdout.readline())
    client = connect(first["connect"])
    client.create("/mine", ephemeral=True)
    assert ask(zebu, f"kill {first['leader']}")["leader"] != first["leader"]
    assert ask(zebu, f"restart {first['leader']}")["leader"]

    lost = ask(zebu, "lose-quorum")
    running = [server for server in lost["servers"] if server["running"]]
    assert (lost["leader"], len(running)) == (None, left)
    wait_for("the client is disconnected", lambda: not client.connected)
    assert "too few voters" in ask(zebu, "expire all")["error"]

    assert all(server["running"] for server in ask(zebu, "restore-quorum")["servers"])
    assert synced(client).exists("/mine").ephemeralOwner == client.client_id[0]


def test_a_quorum_is_restored_without_a_removed_server(start, connect):
    zebu = start(os.environ["ZEBU"], "ensemble", "--set", "reconfigEnabled=true", "--set", "skipACL=yes")
    client = connect(json.loads(zebu.stdout.readline())["servers"][1]["address"])
    client.reconfig(joining=None, leaving="1", new_members=None)
    ask(zebu, "kill 1")
    assert ask(zebu, "kill 2")["leader"] is None

    assert ask(zebu, "restore-quorum")["leader"] in (2, 3)


def test_clients_and_servers_use_tls(start, connect, tmp_path):
    zebu = start(os.environ["ZEBU"], "ensemble", "--tls", "--set", "sslQuorum=true", stderr=subprocess.PIPE)
    tls = json.loads(zebu.stdout.readline())["tls"]
    assert ask(zebu, "restart 1")["tls"] == tls

    for hosts in tls["hosts"].split(","):
        client = connect(hosts, use_ssl=True, ca=tls["ca"], certfile=tls["cert"], keyfile=tls["key"])
        client.create("/n", sequence=True)
        client.stop()
    shell = [os.environ["ZEBU"], "cli", "-s", tls["hosts"], "--ca", tls["ca"], "--cert", tls["keyStore"], "whoami"]
    assert b"x509: CN=client" in subprocess.check_output(shell, timeout=PATIENCE)

    print("quit", file=zebu.stdin, flush=True)
    assert (zebu.wait(60), zebu.stderr.read(), list(tmp_path.iterdir())) == (0, "", [])


def has_ended(pid):
    state = subprocess.run(["ps", "-o", "stat=", "-p", str(pid)], capture_output=True, text=True).stdout
    return state.strip()[:1] in ("", "Z")


LINES = [
    "{zebu} </dev/null",
    "{zebu} <&-",
    "{zebu} <>fifo",
    "nohup {zebu}",
    "set -m; {zebu} </dev/null",
    "cd . && {zebu} </dev/null",
    'sh -c "{zebu}; echo ended"',
    "run() {{ {zebu}; echo ended; }}; run",
    "timeout 600 {zebu} --owner $$",
]
AWAIT_ANSWER = "until [ -s answer ]; do sleep 0.05; done"


@pytest.fixture
def shell_folder(tmp_path_factory):
    folder = tmp_path_factory.mktemp("shell")
    os.mkfifo(folder / "fifo")
    (folder / "slow").write_text('#!/bin/sh\nsleep 0.3\nexec "$@"\n')
    (folder / "slow").chmod(0o755)
    return folder


def script(line, is_quick):
    """A quick shell ends before the program begins. The other one ends after the first answer."""
    program = f"{'./slow ' * is_quick}{shlex.quote(os.path.abspath(os.environ['ZEBU']))} ensemble 1"
    return f"{line.format(zebu=program)} >answer & echo $!; {'' if is_quick else AWAIT_ANSWER}"


@pytest.mark.parametrize("is_quick", [True, False])
@pytest.mark.parametrize("line", LINES)
def test_it_ends_with_the_shell_that_started_it(start, shell_folder, tmp_path, line, is_quick):
    shell = start("bash", "-c", script(line, is_quick), cwd=shell_folder, start_new_session=True)
    pid = int(shell.stdout.readline())
    try:
        assert shell.wait(PATIENCE) == 0
        wait_for("it has ended", lambda: has_ended(pid), patience=30)
    finally:
        if not has_ended(pid):
            os.kill(pid, signal.SIGTERM)
    assert list(tmp_path.iterdir()) == []


@pytest.fixture
def in_container(start, shell_folder):
    """Runs a command as process 1, without a terminal, and returns its exit code."""
    unshare = ["unshare", "--pid", "--mount-proc", "--kill-child"]
    if not shutil.which("unshare") or subprocess.run([*unshare, "true"], check=False).returncode:
        pytest.skip("needs the right to make a PID namespace")
    return lambda *command: start(*unshare, "setsid", *command, cwd=shell_folder).wait(PATIENCE)


@pytest.mark.parametrize("is_quick", [True, False])
@pytest.mark.parametrize("line", [*LINES, "setsid {zebu}"])
def test_it_ends_although_process_1_has_its_session(in_container, tmp_path, line, is_quick):
    run_and_await_orphan = "import os, subprocess, sys; subprocess.run(sys.argv[1:], preexec_fn=os.setpgrp); os.wait()"
    assert in_container(sys.executable, "-c", run_and_await_orphan, "bash", "-c", script(line, is_quick)) == 0
    assert list(tmp_path.iterdir()) == []


def test_a_subshell_that_still_works_keeps_it(start, shell_folder):
    work = f"{script('{zebu}', is_quick=False)}; sleep 1; kill -0 $! && echo running"
    shell = start("bash", "-c", f"({work}) &", cwd=shell_folder, start_new_session=True)
    assert shell.stdout.read().endswith("running\n")


def test_it_runs_as_a_background_job_of_a_terminal(start, shell_folder, tmp_path):
    job = f"set -m; {script('{zebu}', is_quick=False)}; sleep 0.5; jobs >jobs"
    in_terminal = "import pty, sys; pty.spawn(sys.argv[1:])"
    assert start(sys.executable, "-c", in_terminal, "bash", "-c", job, cwd=shell_folder).wait(PATIENCE) == 0

    assert "Running" in (shell_folder / "jobs").read_text()
    wait_for("it has ended", lambda: not list(tmp_path.iterdir()))


def test_the_script_of_a_container_can_use_it(in_container):
    assert in_container("bash", "-c", script("{zebu} </dev/null", is_quick=False)) == 0


@pytest.mark.parametrize("end", [subprocess.Popen.terminate, lambda zebu: zebu.stdin.close()], ids=["signal", "input"])
def test_it_ends_although_nobody_reads_its_answers(start, tmp_path, end):
    zebu = start(os.environ["ZEBU"], "ensemble", "1")
    print("status\n" * 5000, file=zebu.stdin, flush=True)
    assert zebu.stdout.readline()
    time.sleep(1)
    end(zebu)
    assert (zebu.wait(60), list(tmp_path.iterdir())) == (0, [])


def test_it_lives_as_long_as_its_owner(start, tmp_path):
    owner = start("sleep", "600")
    shell = start("sh", "-c", f'"$0" ensemble 1 --owner {owner.pid} &', os.environ["ZEBU"])
    server = json.loads(shell.stdout.readline())["servers"][0]
    time.sleep(0.5)
    assert (shell.wait(60), mode(server)) == (0, "standalone")

    owner.kill()
    assert (shell.stdout.read(), list(tmp_path.iterdir())) == ("", [])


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
    assert len(list(tmp_path.iterdir())) == 1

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
