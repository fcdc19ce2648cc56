"""A server keeps its clients through a short election, and a planned stop leaves no write undecided."""

import json
import signal
import struct
import time
import urllib.request

import pytest
from ensemble import PATIENCE, synced, wait_for
from kazoo.client import KazooState
from kazoo.exceptions import ConnectionLoss

# A third of this timeout is far more than an election takes on a busy machine.
SESSION_SECONDS = 60
SETTINGS = {"maxSessionTimeout": SESSION_SECONDS * 1000, "syncLimit": 40}
PING = struct.pack(">iii", 8, -2, 11)


def watched_client(ensemble, server):
    """A client of one server, and the changes of its state."""
    client, states = ensemble.client(server, timeout=SESSION_SECONDS), []
    client.add_listener(states.append)
    return client, states


def handshake(server, timeout_ms):
    """A connection that has asked for a new session."""
    connection = server.connect()
    connection.settimeout(PATIENCE)
    body = struct.pack(">iqiqi", 0, 0, timeout_ms, 0, 16) + bytes(16)
    connection.sendall(struct.pack(">i", len(body)) + body)
    return connection


@pytest.mark.parametrize("end", ["kill", "stop"])
def test_clients_of_the_other_servers_notice_nothing(start_ensemble, end):
    ensemble = start_ensemble(4, observers=1, **SETTINGS)
    leader = ensemble.leader()
    others = [server for server in ensemble.servers.values() if server is not leader]
    clients = [watched_client(ensemble, server) for server in others]
    clients[0][0].create("/queue")
    events = []
    for client, _ in clients:
        synced(client)
        client.exists("/last", events.append)

    def send():
        return [client.create_async("/queue/n", sequence=True) for client, _ in clients for _ in range(200)]

    writes = send()
    getattr(leader, end)()
    writes += send()
    names = {write.get(timeout=PATIENCE) for write in writes}

    clients[0][0].create("/last")
    wait_for("all watches fire", lambda: len(events) == len(clients))
    assert len(names) == len(writes) == len(clients[0][0].get_children("/queue"))
    assert [states for _, states in clients] == [[], [], []]
    assert [server.monitored()["zk_zebu_clients_kept"] for server in others] == ["1", "1", "1"]


def test_a_leader_that_is_removed_loses_no_write_and_no_client(start_ensemble):
    ensemble = start_ensemble(reconfigEnabled="true", skipACL="yes", **SETTINGS)
    leader = ensemble.leader()
    clients = [watched_client(ensemble, server) for server in ensemble.servers.values()]
    operator = ensemble.client(leader, timeout=SESSION_SECONDS)
    operator.create("/counter")

    def send():
        return [client.set_async("/counter", b"") for client, _ in clients for _ in range(200)]

    writes = send()
    removal = operator.reconfig_async(joining=None, leaving=str(leader.id), new_members=None, from_config=-1)
    writes += send()
    removal.get(timeout=PATIENCE)

    assert sorted(write.get(timeout=PATIENCE).version for write in writes) == list(range(1, len(writes) + 1))
    assert ensemble.leader() is not leader
    assert [states for _, states in clients] == [[], [], []]


def test_the_journal_has_the_kept_clients(start_ensemble):
    admin = {"admin.enableServer": "true", "admin.serverPort": lambda server: server.admin_port}
    ensemble = start_ensemble(**SETTINGS, **admin, **{"admin.serverAddress": "127.0.0.1"})
    follower = ensemble.followers()[0]
    client, _ = watched_client(ensemble, follower)
    ensemble.leader().kill()
    client.create("/after")

    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    url = f"http://127.0.0.1:{follower.admin_port}/commands/incidents"
    with direct.open(urllib.request.Request(url, headers={"Authorization": "ip"})) as response:
        [clients] = json.load(response)["held_clients"]
    assert (clients["count"], clients["not_kept"]) == (1, None)


def test_without_the_key_an_election_disconnects_all_clients(start_ensemble):
    ensemble = start_ensemble(keepClients="false", **SETTINGS)
    _, states = watched_client(ensemble, ensemble.followers()[0])
    ensemble.leader().kill()
    wait_for("the client is disconnected", lambda: KazooState.SUSPENDED in states)


def test_a_server_without_a_quorum_answers_nothing_and_closes_before_the_session_can_expire(start_ensemble):
    ensemble = start_ensemble(**SETTINGS)
    leader, (lonely, other) = ensemble.leader(), ensemble.followers()
    with handshake(lonely, 12_000) as connection:
        assert connection.recv(4096)
        other.kill()
        leader.kill()
        killed = time.monotonic()
        lonely.wait_for_log("holding 1 client")

        connection.sendall(PING)
        assert connection.recv(4096) == b""
        assert time.monotonic() - killed < 12
    lonely.wait_for_log("disconnected 1 client: there was no new leader in time (no_new_leader)")


def test_a_new_connection_waits_for_the_next_leader(start_ensemble):
    ensemble = start_ensemble(minSessionTimeout=SESSION_SECONDS * 1000, **SETTINGS)
    leader, (waiting, other) = ensemble.leader(), ensemble.followers()
    watched_client(ensemble, waiting)
    other.pause()
    leader.kill()
    waiting.wait_for_log("holding 1 client")

    with handshake(waiting, SESSION_SECONDS * 1000) as connection:
        other.process.send_signal(signal.SIGCONT)
        assert connection.recv(4096)


@pytest.mark.parametrize("role", ["leader", "follower"])
def test_a_stop_answers_every_write_that_it_carries_out(start_ensemble, role):
    ensemble = start_ensemble(**SETTINGS)
    leader, (follower, other) = ensemble.leader(), ensemble.followers()
    server = leader if role == "leader" else follower
    writer = ensemble.client(server)
    writer.create("/counter")

    writes = [writer.set_async("/counter", b"") for _ in range(3000)]
    writes[100].wait(PATIENCE)
    assert server.stop() == 0
    wait_for("the writer is disconnected", lambda: not writer.connected)
    answered = [write for write in writes if write.ready() and not isinstance(write.exception, ConnectionLoss)]

    reader = ensemble.client(other)
    synced(reader)
    assert reader.exists("/counter").version == len(answered)


def test_a_new_leader_that_serves_no_clients_lets_them_go(start_ensemble):
    ensemble = start_ensemble(leaderServes="no", **SETTINGS)
    states = {server: watched_client(ensemble, server)[1] for server in ensemble.followers()}
    ensemble.leader().kill()

    new_leader = ensemble.leader()
    wait_for("the leader's client is disconnected", lambda: states[new_leader])
    assert [changes for server, changes in states.items() if server is not new_leader] == [[]]
    assert new_leader.monitored()["zk_leader_does_not_serve_zebu_clients_not_kept"] == "1"
