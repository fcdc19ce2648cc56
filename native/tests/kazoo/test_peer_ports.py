"""A reconfig moves the quorum ports and election ports of running servers."""

import contextlib
import socket

from ensemble import OwnEnsembleTest, free_ports, synced, wait_for
from kazoo.exceptions import ConnectionLoss


def listens(host, port):
    with socket.socket() as probe:
        return probe.connect_ex((host, port)) == 0


class PeerPorts(OwnEnsembleTest):
    settings = {"size": 4, "observers": 1, "reconfigEnabled": "true", "skipACL": "yes"}

    def setUp(self):
        super().setUp()
        self.servers = list(self.ensemble.servers.values())
        self.client = self.ensemble.client()

    def move(self, ports, host="127.0.0.1"):
        """Gives each of some servers a quorum port and an election port."""
        lines = []
        for server, (quorum, election) in ports.items():
            server.quorum_port, server.election_port = quorum, election
            role = "observer" if server.id in self.ensemble.observer_ids else "participant"
            lines.append(f"server.{server.id}={host}:{quorum}:{election}:{role};{server.address}")
        # A leader that moves stands down, and the answer may be lost.
        with contextlib.suppress(ConnectionLoss):
            synced(self.client).reconfig(joining=",".join(lines), leaving=None, new_members=None)

        for server in self.servers:
            client = self.ensemble.client(server)
            config, _ = client.retry(client.get, "/zookeeper/config")
            self.assertLessEqual(set(lines), set(config.decode().splitlines()))
            client.stop()

    def check_an_election(self, host="127.0.0.1"):
        for port in [port for server in self.servers for port in (server.quorum_port, server.election_port)]:
            wait_for(f"port {port} is open", lambda port=port: listens(host, port))

        leader = self.ensemble.all_serve()
        leader.kill()
        self.client.retry(self.client.ensure_path, "/after")
        leader.start()
        for server in self.servers:
            self.assertTrue(synced(self.ensemble.client(server)).exists("/after"))

    def test_all_ports_move_at_once(self):
        old = [port for server in self.servers for port in (server.quorum_port, server.election_port)]
        self.move({server: free_ports(2) for server in self.servers})
        wait_for("the old ports are closed", lambda: not any(listens("127.0.0.1", port) for port in old))
        self.check_an_election()

    def test_servers_swap_their_ports(self):
        leader, (first, second) = self.ensemble.leader(), self.ensemble.followers()
        for one, other in ((first, second), (leader, self.ensemble[4])):
            self.move({one: (other.quorum_port, other.election_port), other: (one.quorum_port, one.election_port)})
        self.move({first: (first.election_port, first.quorum_port)})
        self.check_an_election()

    def test_a_port_that_is_taken_is_opened_when_it_is_free(self):
        ports = {server: free_ports(2) for server in self.ensemble.followers()}
        with contextlib.ExitStack() as taken:
            for pair in ports.values():
                for port in pair:
                    taken.enter_context(socket.create_server(("127.0.0.1", port)))
            self.move(ports)
            for server in ports:
                server.wait_for_log(f"change server.{server.id} with reconfig")
        self.check_an_election()

    def test_the_ports_move_to_another_host(self):
        ports = {server: (server.quorum_port, server.election_port) for server in self.servers}
        self.move(ports, host="localhost")
        self.move(ports, host="127.0.0.2")
        wait_for("the old host is closed", lambda: not any(listens("127.0.0.1", port) for port, _ in ports.values()))
        self.check_an_election("127.0.0.2")
