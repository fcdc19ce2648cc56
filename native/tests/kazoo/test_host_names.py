"""Host names as `/etc/hosts` has them: with both families, or with Debian's 127.0.1.1."""

import socket
import subprocess
import time

from ensemble import Ensemble, EnsembleTest, Server, wait_for

HOSTS = "::1 localhost both\n127.0.0.1 localhost both\n127.0.1.1 debian\n192.0.2.2 other\n"


class ServerWithHosts(Server):
    options = ()
    namespaces = ("--mount",)
    hosts = HOSTS

    def command(self):
        (self.folder / "hosts").write_text(self.hosts)
        # No name server is asked.
        (self.folder / "nsswitch.conf").write_text("hosts: files\n")
        loopback = "ip link set lo up && " if "--net" in self.namespaces else ""
        mounts = "".join(f"mount --bind {self.folder / name} /etc/{name} && " for name in ("hosts", "nsswitch.conf"))
        script = f'{loopback}{mounts}exec "$@"'
        return ["unshare", *self.namespaces, "sh", "-c", script, "sh", *super().command(), *self.options]


class EnsembleWithHosts(Ensemble):
    server_class = ServerWithHosts


def is_open(host, port):
    try:
        socket.create_connection((host, port), 5).close()
    except OSError:
        return False
    return True


class HostNames(EnsembleTest):
    def setUp(self):
        if subprocess.run(["unshare", "--mount", "--net", "true"], check=False).returncode:
            self.skipTest("needs the right to make namespaces")

    def begin(self, size, *names):
        self.ensemble = EnsembleWithHosts(self._testMethodName, size=size, standaloneEnabled="false")
        self.addCleanup(self.ensemble.close)
        for server in self.ensemble.servers.values():
            text = server.config.read_text().replace("Address=127.0.0.1", f"Address={names[server.id - 1]}")
            for number, name in enumerate(names, 1):
                text = text.replace(f"server.{number}=127.0.0.1", f"server.{number}={name}")
            server.config.write_text(text)
        return self.ensemble

    def test_a_name_with_both_families_gets_both_unless_ipv4_is_preferred(self):
        try:
            socket.create_server(("::1", 0), family=socket.AF_INET6).close()
        except OSError:
            self.skipTest("needs IPv6 on the loopback interface")
        ensemble = self.begin(2, "both", "localhost")
        ensemble[2].options = ["-Djava.net.preferIPv4Stack=true"]
        ensemble.start()

        for server, has_ipv6 in ((ensemble[1], True), (ensemble[2], False)):
            for port in (server.client_port, server.quorum_port, server.election_port):
                self.assertEqual([is_open("127.0.0.1", port), is_open("::1", port)], [True, has_ipv6])
                server.wait_for_log(f" on 127.0.0.1:{port}" + (f" and [::1]:{port}\n" if has_ipv6 else "\n"))
        self.assertEqual(ensemble.log_lines("here, which"), [])

    def without_the_name_of(self, gone):
        """Three servers that have resolved each other. Then one stops, and the others lose its name."""
        ensemble = self.begin(3, "zk1", "zk2", "zk3")
        for server in ensemble.servers.values():
            server.hosts = "127.0.0.1 zk1 zk2 zk3 new1 new2 new3\n"
        ensemble.start()
        ensemble[gone].stop()
        for server in ensemble.servers.values():
            if server.id != gone:
                server.hosts = server.hosts.replace(f" zk{gone}", "")
                (server.folder / "hosts").write_text(server.hosts)
        return ensemble

    def test_a_member_is_reached_at_its_last_address_also_after_a_restart(self):
        ensemble = self.without_the_name_of(1)
        ensemble[2].stop()
        ensemble[3].stop()
        ensemble[3].start()
        ensemble[1].start()
        wait_for("two servers serve", lambda: ensemble[1].mode() and ensemble[3].mode())

    def test_an_empty_server_of_another_ensemble_at_the_last_address_is_left_alone(self):
        for gone in (1, 3):
            ensemble = self.without_the_name_of(gone)
            stranger, caller = ensemble[gone], ensemble[2]
            (stranger.folder / "version-2").rename(stranger.folder / "old")
            lines = [line for line in stranger.config.read_text().splitlines() if not line.startswith("server.")]
            # The other members of its ensemble don't run yet.
            ports = {number: f"{number}:{number + 3}" for number in (1, 2, 3)}
            ports[gone] = f"{stranger.quorum_port}:{stranger.election_port}"
            lines += [f"server.{number}=new{number}:{both}" for number, both in ports.items()]
            stranger.config.write_text("\n".join(lines) + "\n")
            stranger.start()
            stranger.wait_for_log(f":{stranger.election_port}")

            # Without a quorum, it keeps calling the others.
            ensemble[4 - gone].stop()
            caller.wait_for_log("another server answers at its last address")
            ensemble[4 - gone].start()
            wait_for("the members serve", caller.mode)
            time.sleep(2)
            self.assertFalse(stranger.mode())
            ensemble.close()

    def test_the_log_points_out_an_address_that_other_machines_cannot_reach(self):
        server = self.begin(2, "debian", "other")[1]
        # It has no route to the other server there.
        server.namespaces = ("--mount", "--net")
        check = ["check" if word == "serve" else word for word in server.command()]
        self.assertIn("warning: server.1: debian is 127.0.1.1 here, which", subprocess.check_output(check, text=True))

        server.start()
        server.wait_for_log(f"debian is 127.0.1.1:{server.election_port} here, which server 2 at 192.0.2.2 can't reach")
        server.wait_for_log(f"debian is 127.0.1.1:{server.client_port} here, which clients on other machines")
