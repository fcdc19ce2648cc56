"""Runs the steps of the manual as they are written, on hosts in namespaces, while an application writes."""

import datetime
import pathlib
import re
import shutil
import socket
import ssl
import time
import unittest

from certificates import Authority
from cryptography.x509.oid import NameOID
from ensemble import PATIENCE, wait_for
from guide import THREE, GuideTest
from installed_hosts import address
from machines import FOREIGN
from manual import DOCS, procedures

FOUR = [*THREE, "zk4"]
FIVE = [*FOUR, "zk5"]
STANDBY = ["zk4", "zk5", "zk6"]


class Guide(GuideTest):
    def begin(self):
        self.follow("Start an ensemble")
        self.start_application()

    def begin_secure(self):
        self.follow("A secure ensemble")
        self.use_certificate(*(self.hosts.path("client", f"/root/{name}.pem") for name in ("ca", "billing")))
        self.start_application()

    def use_certificate(self, authority, store):
        authority, store = (shutil.copy(file, self.folder) for file in (authority, store))
        self.tls = {"use_ssl": True, "ca": authority, "certfile": store, "keyfile": store}

    def certificate_of(self, host):
        """The one that its client port shows."""
        context = ssl.create_default_context(cafile=self.tls["ca"])
        context.load_cert_chain(self.tls["certfile"])
        with self.hosts.network_of("client"):
            plain = socket.create_connection((address(host), 2181), PATIENCE)
        with context.wrap_socket(plain, server_hostname=host) as connection:
            return connection.getpeercert()["serialNumber"]

    def process_ids(self, hosts):
        return {self.on(host, "systemctl show --property=MainPID zebu") for host in hosts}

    def lose_disk(self, host):
        self.on(host, "systemctl kill --signal=KILL zebu; systemctl stop zebu; rm -r /var/lib/zebu/*")

    # -- The life of an ensemble

    def test_the_life_of_a_plain_ensemble(self):
        self.begin()
        saved = self.back_up_and_grow()
        self.restart_restore_and_shrink(saved)

    def test_the_life_of_a_secure_ensemble(self):
        self.begin_secure()
        saved = self.back_up_and_grow()

        before = {host: self.certificate_of(host) for host in FIVE}
        self.follow("Renewal", also=FIVE[3:])
        for host in FIVE:
            wait_for(f"{host} has a new certificate", lambda host=host: self.certificate_of(host) != before[host])
        self.restart_restore_and_shrink(saved)

    def back_up_and_grow(self):
        """Returns writes that the backup must have."""
        self.follow("Look at the ensemble")
        saved = self.writes_at("zk1")
        self.follow("Make a backup")

        self.follow("Add a server")
        self.follow("Add a server", instead={"zk4": "zk5"})
        self.expect(FIVE)

        self.hosts.install("zk3")
        self.application.expect_write("without zk3")
        self.follow("Replace a machine or a disk")
        self.expect(FIVE)
        return saved

    def restart_restore_and_shrink(self, saved):
        before = self.process_ids(FIVE)
        self.follow("Restart or upgrade", also=FIVE[3:])
        self.assertEqual(before & self.process_ids(FIVE), set())
        self.expect(FIVE)

        last_write = self.application.acknowledged[-1]
        self.stop_application()
        self.follow("Restore stopped servers", also=FIVE[3:])
        self.acknowledged = saved
        self.expect(FIVE)
        self.assertNotIn(last_write, self.writes_at("zk1"))

        self.start_application()
        self.follow("Remove servers")
        self.stop_application()
        self.expect(THREE)

    def name_as_on_debian(self, host):
        self.on(host, f"sed -i '/ {host}$/s/^[^ ]*/127.0.1.1/' /etc/hosts; getent hosts {host} | grep 127.0.1.1")

    def test_a_standalone_server_grows_to_three(self):
        for host in THREE:
            self.name_as_on_debian(host)
        self.follow("Debian and Ubuntu")
        self.start_application(["zk1"])
        self.follow("Grow from one server to three")
        self.stop_application()
        self.expect(THREE)

    def test_the_care_of_one_member(self):
        self.begin()
        self.follow("Empty a server")
        self.on("zk3", "test -e /var/lib/zebu/*/replaced-by.*/currentEpoch")

        self.on("zk3", "mkdir /srv/log")
        self.follow("Move the log to another disk")
        self.on("zk3", "ls /srv/log/*/log.*")
        self.assertNotIn("all data will be copied", self.on("zk3", "journalctl -u zebu"))

        self.follow("Change an address")
        self.assertIn("zk3:2889:3889", self.on("zk1", "zebu cli config"))
        self.on("zk3", "systemctl stop zebu; zebu member add zk3:2890:3890 --id 3 --move; test ! -e zk3.join")
        self.on("zk3", "systemctl start zebu; zebu status --wait")

        self.lose_disk("zk3")
        with self.assertRaisesRegex(AssertionError, "/srv/log has data"):
            self.follow("Replace a machine or a disk")
        self.on("zk3", "zebu data reset --discard /etc/zebu")
        self.follow("Replace a machine or a disk")
        self.stop_application()
        self.expect(THREE)

    def test_members_from_a_template(self):
        def apply_template(hosts):
            lines = ["dataDir=/var/lib/zebu", "clientPort=2181", "tickTime=2000", "initLimit=10", "syncLimit=5"]
            lines += ["reconfigEnabled=false", *(f"server.{host[2:]}={host}:2888:3888" for host in hosts)]
            for host in hosts:
                self.on(host, f"printf '%s\\n' {' '.join(lines)} > /etc/zebu/zoo.cfg")

        apply_template(THREE)
        for host in THREE:
            self.on(host, f"echo {host[2:]} > /var/lib/zebu/myid; systemctl start zebu")
        self.start_application()

        self.on(
            "zk3", "systemctl stop zebu; zebu status --can-stop --wait=20; systemctl start zebu; zebu status --wait"
        )

        apply_template(FOUR)
        self.follow("Change members by restart")
        self.stop_application()
        self.expect(FOUR)

        self.start_application()
        apply_template(THREE)
        self.follow("Remove a server by restart")
        self.stop_application()
        self.expect(THREE)

    # -- Security

    def test_the_example_keeps_strangers_out(self):
        self.begin_secure()
        self.on("zk1", "zebu cert issue other")
        self.on("client", "scp zk1:other.pem .")
        cli = "zebu cli -s zk1 --timeout 2000"
        self.assertEqual(self.on("client", f"{cli} --ca ca.pem --cert billing.pem get /billing/rate").strip(), "19")

        for words in ("get /billing/rate", "create /billing/forged", "create /other"):
            code, text = self.hosts.attempt("client", f"{cli} --ca ca.pem --cert other.pem {words}")
            self.assertNotEqual(code, 0, words)
            self.assertRegex(text, "(?i)permission")

        # Anybody with a session could read this znode.
        for options in ("", "--ca ca.pem"):
            code, text = self.hosts.attempt("client", f"{cli} {options} ls /")
            self.assertNotEqual(code, 0, options)
            self.assertNotIn("billing", text)

        # Other users of a server's host.
        for name in ("operator.login", "ensemble.join", "ca.key", "server.pem", "jaas.conf", "session-secret"):
            self.assertEqual(self.on("zk1", f"stat -c %a /etc/zebu/{name}").strip(), "600", name)

    def test_clients_keep_their_certificates_after_a_restore_on_new_machines(self):
        self.begin_secure()
        self.stop_application()
        self.follow("Make a backup")
        self.follow("Streams")
        self.on("client", "scp zk1:monday.snapshot .; scp -r zk2:/etc/zebu saved-zebu")
        for host in THREE:
            self.hosts.install(host)
        self.on("zk1", "scp -r client:monday.snapshot client:saved-zebu .")

        self.follow("On new machines")
        self.follow("Restore stopped servers")
        self.expect(THREE)
        self.on("zk3", "ssh client cat saved-zebu/operator.login | cmp - /etc/zebu/operator.login")

    def test_a_member_with_another_name_is_told_to_renew_its_certificate(self):
        self.begin_secure()
        self.assertIn("zebu cert renew", self.on("zk3", f"zebu member add {address('zk3')} --id 3 --move 2>&1"))
        self.on("zk3", f"zebu cert renew --host-name {address('zk3')}")
        self.on("zk1", "zebu status --can-stop --wait=30")

    def test_certificates_of_another_authority(self):
        (self.folder / "company").mkdir()
        company = Authority(self.folder / "company", "company")
        for host in THREE:
            store, key = company.issue(host, (NameOID.COMMON_NAME, host), hosts=[host])
            self.on(host, "true")
            self.hosts.path(host, f"/root/{host}.crt").write_bytes(store.read_bytes().removeprefix(key.read_bytes()))
            shutil.copy(key, self.hosts.path(host, "/root"))
        shutil.copy(company.path, self.hosts.path("zk1", "/root"))

        self.follow("Your own certificates")
        for host in THREE:
            self.on(host, "systemctl enable --now zebu")
        self.on("zk1", "zebu status --wait")

        self.use_certificate(company.path, company.issue("billing", (NameOID.COMMON_NAME, "billing"))[0])
        self.start_application()
        self.stop_application()
        self.expect(THREE)

    # -- Troubleshooting

    def test_a_server_with_a_cut_log_accepts_it(self):
        self.follow("Debian and Ubuntu")
        self.start_application(["zk1"])
        # The end of its session is the last transaction.
        self.stop_application()
        self.on("zk1", "systemctl stop zebu")
        (log,) = self.hosts.path("zk1", "/var/lib/zebu").glob("*/log.*")
        with open(log, "r+b") as file:
            file.truncate(len(file.read().rstrip(b"\0")) - 30)
        self.assertEqual(self.hosts.attempt("zk1", "zebu data verify /etc/zebu")[0], 1)

        self.follow("Accept incomplete data")
        self.assertEqual(self.acknowledged - self.writes_at("zk1"), set())

    def test_a_member_with_foreign_data_is_emptied(self):
        self.begin()
        self.on("zk6", "zebu init /etc/zebu --servers zk6 --id 1; systemctl start zebu; zebu status --wait")
        self.on("zk6", "zebu cli create /foreign; systemctl stop zebu")
        self.on("zk3", "systemctl stop zebu; rm -r /var/lib/zebu/*/; scp -r 'zk6:/var/lib/zebu/*/' /var/lib/zebu")
        self.on("zk3", "chown -R zebu: /var/lib/zebu; zebu data accept /etc/zebu; systemctl start zebu")
        wait_for("zk3 stays out", lambda: FOREIGN in self.on("zk3", "journalctl -u zebu"))

        self.follow("A server has foreign data")
        self.stop_application()
        self.expect(THREE)

    def test_two_of_three_disks_are_lost(self):
        self.begin()
        self.lose_disk("zk2")
        self.application.expect_write("that need the survivor")
        self.stop_application()
        self.lose_disk("zk3")

        self.follow("Most disks are lost")
        self.expect(THREE)

    def test_the_first_join_file_founds_no_second_ensemble(self):
        self.begin()
        self.stop_application()
        self.on("zk1", "systemctl stop zebu")
        for host in THREE[1:]:
            self.hosts.install(host)
            self.on(host, f"ssh zk1 cat /etc/zebu/ensemble.join | zebu init /etc/zebu --join - --id {host[2:]}")
            self.on(host, "systemctl start zebu")
        self.assertEqual(self.hosts.attempt("zk2", "zebu status --wait=8")[0], 1)
        self.assertEqual(self.hosts.attempt("zk2", "zebu status")[0], 1)

    def test_a_new_machine_knows_the_ids_of_removed_servers(self):
        self.begin()
        self.follow("Add a server")
        self.on("zk4", "systemctl stop zebu")
        self.on("zk1", "zebu member remove zk4")

        self.hosts.install("zk3")
        self.follow("Replace a machine or a disk")
        self.assertIn("added server 5 ", self.on("zk3", "zebu member add zk5"))

    def test_a_mistyped_member_is_corrected_before_the_first_leader(self):
        self.on("zk2", "zebu init /etc/zebu --servers zk2,zk1,zk33 --id 1; systemctl start zebu")
        self.on("zk2", "zebu status --alive --wait; systemctl stop zebu")

        replacing = {"--id 1": "--id 1 --replace", "--id 2": "--id 2 --replace"}
        self.follow("Start an ensemble", instead=replacing)
        self.start_application()
        self.stop_application()
        self.expect(THREE)

    def test_a_new_machine_gets_the_client_port_of_the_old_one(self):
        self.begin()
        self.stop_application()
        self.on("zk3", "sed -i s/clientPort=2181/clientPort=2183/ /etc/zebu/zoo.cfg")
        self.on("zk3", "systemctl restart zebu; zebu status --wait")

        self.hosts.install("zk3")
        self.follow("Replace a machine or a disk")
        self.on("zk1", "zebu status zk3:2183")

    def test_the_service_starts_with_its_data_elsewhere(self):
        for host, preparation in (("zk1", "true"), ("zk2", "mkdir /srv/data")):
            output = self.on(host, f"{preparation}; zebu init /etc/zebu --data-dir /srv/data --log-dir /srv/log")
            self.assertIn("ReadWritePaths=/srv/data", output)
            self.on(host, "systemctl start zebu; zebu status --wait=30; zebu cli create /a; ls /srv/log/*/log.*")

    def test_a_deleteall_is_undone(self):
        self.begin()
        self.on("zk1", "zebu cli create /app; zebu cli create /app/config needed")
        # Later writes would be undone.
        self.stop_application()
        before = datetime.datetime.now(datetime.UTC).isoformat(timespec="milliseconds")
        time.sleep(0.01)
        self.on("zk1", "zebu cli deleteall /app")

        self.follow("Undo a deleteall", instead={"2026-03-01T14:01:59Z": before})
        self.expect(THREE)
        self.assertEqual(self.client(["zk2"]).get("/app/config")[0], b"needed")

    def test_a_standby_site_takes_over(self):
        self.begin()
        for host in STANDBY:
            # The manual says to leave this line out for an observer.
            self.follow("Add a server", instead={"zebu member promote zk4": "zebu status --wait", "zk4": host})
        # Writes that the observers don't have yet would be lost.
        self.stop_application()
        self.expect(THREE, observers=STANDBY)
        for host in THREE:
            self.hosts.install(host)

        self.follow("Promote the observers of a standby site")
        self.expect(STANDBY)


class Pages(unittest.TestCase):
    def test_each_procedure_is_run_by_a_test(self):
        followed = re.findall(r'self\.follow\("(.+?)"', pathlib.Path(__file__).read_text())
        # Those need Apache ZooKeeper, and are in native/compat/migration.
        self.assertEqual(set(followed), set(procedures()) - set(procedures("migration.md")))

    def test_no_procedure_sets_a_client_port(self):
        # It would be a plain port on all addresses, also where the operator allows only TLS or one address.
        scripts = [step.script for steps in procedures().values() for step in steps]
        self.assertEqual([script for script in scripts if re.search(r";\d|clientPort=", script)], [])

    def test_no_step_names_the_files_of_a_server(self):
        for page in ("operations.md", "troubleshooting.md", "backups.md"):
            self.assertEqual(re.findall(r"version-2|zebu\.[a-z]+", (DOCS / page).read_text()), [], page)
