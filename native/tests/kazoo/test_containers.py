"""The Containerfile, the Compose file and the StatefulSet of `packaging/`."""

import os
import pathlib
import re
import shutil
import signal
import tempfile
import time

import yaml
from command_line import zebu
from containers import PACKAGING, Containers, Image, line, own_network, shell
from ensemble import EnsembleTest, wait_for
from machines import voters

SECRET = "0123456789abcdef" * 4 + "\n"
MEMBERS = "server.1=zoo1:2888:3888;2181 server.2=zoo2:2888:3888;2181"


# For each image: variables as its users set them, the path of its volume, and its dataDir.
OTHER_IMAGES = {
    "Confluent": ({"ZOOKEEPER_CLIENT_PORT": "32181"}, "/var/lib/zookeeper/data", "/var/lib/zookeeper/data"),
    "Confluent's member": ({"ZOOKEEPER_SERVER_ID": "1"}, "/var/lib/zookeeper", "/var/lib/zookeeper/data"),
    "Bitnami": ({"ALLOW_ANONYMOUS_LOGIN": "yes", "ZOO_SERVER_ID": "1"}, "/bitnami", "/bitnami/zookeeper/data"),
    "Bitnami's member": ({"ZOO_SERVERS": "a:2888:3888,b:2888:3888"}, "/bitnami/zookeeper", "/bitnami/zookeeper/data"),
    "Strimzi": ({"ZOOKEEPER_METRICS_ENABLED": "false"}, "/var/lib/zookeeper", "/var/lib/zookeeper/data"),
    "Pulsar": ({"PULSAR_PREFIX_serverCnxnFactory": "x"}, "/pulsar/data", "/pulsar/data/zookeeper"),
    "Debezium": ({"SERVER_ID": "1", "SERVER_COUNT": "3"}, "/zookeeper/data", "/zookeeper/data"),
    "Kubernetes' chart": ({"ZK_REPLICAS": "3"}, "/var/lib/zookeeper", "/var/lib/zookeeper/data"),
    "wurstmeister": ({}, "/opt/zookeeper-3.4.13/data", "/opt/zookeeper-3.4.13/data"),
    "Stackable": ({}, "/stackable/data", "/stackable/data"),
    "Kafka": ({}, "/tmp/zookeeper", "/tmp/zookeeper"),
}


def documents(name):
    return list(yaml.safe_load_all((PACKAGING / name).read_text()))


def wait_for_probe(container, probe):
    wait_for(f"container {container.id} passes {probe}", lambda: container.passes(probe) or time.sleep(0.3))


class ContainerTest(EnsembleTest):
    @classmethod
    def setUpClass(cls):
        cls.enterClassContext(own_network())
        cls.addClassCleanup(os.umask, os.umask(0o022))
        folder = cls.enterClassContext(tempfile.TemporaryDirectory(dir=os.environ.get("ZEBU_TEST_DIR")))
        cls.image = Image(pathlib.Path(folder))

    def create(self, host_names):
        self.ensemble = Containers(self._testMethodName, self.image, host_names)
        self.addCleanup(self.ensemble.close)
        return self.ensemble


class OneContainerTest(ContainerTest):
    def setUp(self):
        self.server = self.create(["zoo1"])[1]

    def run_once(self, *request):
        self.server.start()
        self.ensemble.all_serve()
        self.assertTrue(self.server.passes(self.image.fields["HEALTHCHECK"]))
        done = zebu("cli", "-s", self.server.address, *request)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual(self.server.stop(), 0)

    def expect_refusal(self, text, code=2):
        self.server.log.write_text("")
        self.server.start()
        self.assertEqual(self.server.exit_code(), code)
        self.assertIn(text, self.server.log.read_text())

    def run_command(self, *arguments):
        serve = self.server.program
        self.server.program = [serve[0], *arguments]
        self.server.log.write_text("")
        self.server.start()
        self.assertEqual(self.server.exit_code(), 0, self.server.log.read_text())
        self.server.program = serve


class OneContainer(OneContainerTest):
    def test_data_in_var_lib_zebu_stays_in_use(self):
        home = self.server.mount("/var/lib/zebu")
        self.server.read_only = True
        self.run_once("create", "/kept")
        self.assertEqual((home / "version-2").stat().st_uid, 999)
        self.assertIn("\nadmin.checkEveryAcl=true\n", (self.server.root / "etc/zebu/zoo.cfg").read_text())

        self.server.read_only = False
        self.server.environment = {"ZOO_TICK_TIME": "1000"}
        data = self.server.mount("/data")
        self.server.mount("/datalog")
        self.run_once("get", "/kept")

        shell(line("cp", "-a", home / "version-2", data))
        self.expect_refusal("set ZOO_DATA_DIR")

    def test_volumes_of_the_official_image_keep_their_data(self):
        data, log = self.server.mount("/data"), self.server.mount("/datalog")
        shell(line("chown", "1000:1000", data, log))
        self.expect_refusal("--user 1000")

        self.server.user = "1000:1000"
        self.server.program[1:] = ["zkServer.sh", "start-foreground"]
        self.run_once("create", "/kept")
        self.run_once("get", "/kept")
        self.assertTrue(list(log.glob("version-2/log.*")))

        del self.server.volumes["/datalog"]
        self.expect_refusal("dataLogDir", code=3)
        (data / "version-2/zebu.manifest").unlink()
        self.expect_refusal("volume at /datalog")

    def test_files_that_the_server_has_saved_are_not_taken_for_data(self):
        data = self.server.mount("/data")
        self.run_once("create", "/gone")
        for file in data.glob("version-2/*"):
            file.unlink()
        (data / "version-2/snapshot.100000003.tmp").touch()
        (data / "from-memory.100000003.snapshot").touch()
        self.expect_refusal("this server has had znodes", code=3)

        self.run_command("data", "reset", "--new", "/etc/zebu/zoo.cfg")
        self.run_once("create", "/gone")
        self.assertIn("session secret fingerprints", self.server.log.read_text())

    def test_the_operator_backs_up_protected_znodes(self):
        self.server.mount("/data")
        self.server.start()
        self.ensemble.all_serve()
        login = ["-s", self.server.address, "--auth", "digest:app:password"]
        self.assertEqual(zebu("cli", *login, "create", "/app", "x", "auth::cdrwa").returncode, 0)

        backup = ["zebu", "backup", "/data/monday.snapshot"]
        self.assertFalse(self.server.passes(backup))
        self.assertTrue(self.server.passes([*backup, "-s", "/conf"]))

    def test_commands_use_the_directories_of_the_server(self):
        config, backup = "/etc/zebu/zoo.cfg", "/logs/monday.snapshot"
        self.server.mount("/logs")
        for paths in (["/var/lib/zebu"], ["/data"], ["/data", "/datalog"]):
            volumes = [self.server.mount(path) for path in paths]
            self.run_once("create", "/kept")
            for command in (["data", "verify"], ["log", "dump"], ["purge"]):
                self.run_command(*command, config)
            self.run_command("backup", backup, f"--from={config}")

            for volume in volumes:
                shutil.rmtree(volume / "version-2")
            self.run_command("restore", backup, config)
            self.run_once("get", "/kept")

            (self.server.volumes["/logs"] / "monday.snapshot").unlink()
            for path in paths:
                shutil.rmtree(self.server.volumes.pop(path))

    def test_restored_data_starts_beside_a_new_volume_for_the_log(self):
        config, backup = "/etc/zebu/zoo.cfg", "/logs/monday.snapshot"
        self.server.mount("/logs")
        data = self.server.mount("/data")
        self.run_once("create", "/kept")
        self.run_command("backup", backup, f"--from={config}")
        shutil.rmtree(data / "version-2")
        self.run_command("restore", backup, config)

        self.server.mount("/datalog")
        self.run_once("create", "/kept/later")
        self.run_once("get", "/kept/later")

    def test_a_restore_without_the_volume_of_the_log_is_not_undone(self):
        config, backup = "/etc/zebu/zoo.cfg", "/data/monday.snapshot"
        data, log = self.server.mount("/data"), self.server.mount("/datalog")
        self.run_once("create", "/kept")
        self.run_command("backup", backup, f"--from={config}")
        self.run_once("delete", "/kept")

        shutil.rmtree(data / "version-2")
        del self.server.volumes["/datalog"]
        self.run_command("restore", backup, config)
        self.server.mount("/datalog")
        self.expect_refusal("from before the restore", code=3)

        # A start without clients writes no log.
        del self.server.volumes["/datalog"]
        self.server.start()
        wait_for("it serves", self.server.mode)
        self.assertEqual(self.server.stop(), 0)
        self.server.mount("/datalog")
        self.expect_refusal("from before the restore", code=3)

        for volume in (data, log):
            shutil.rmtree(volume / "version-2")
        self.run_command("restore", backup, config)
        self.run_once("get", "/kept")

    def test_one_volume_may_be_mounted_for_data_and_log(self):
        self.server.mount("/datalog", self.server.mount("/data"))
        self.run_once("create", "/kept")
        self.run_once("get", "/kept")

    def test_variables_apply_at_each_start(self):
        config = self.server.mount("/conf") / "zoo.cfg"
        self.server.environment = {"ZOO_STANDALONE_ENABLED": "false", "ZOO_4LW_COMMANDS_WHITELIST": "*"}
        for port in (2200, 2201):
            self.server.client_port = port
            self.server.environment |= {"ZOO_MY_ID": " 1\r", "ZOO_CFG_EXTRA": f"clientPort={port}\r\n tickTime=900"}
            self.run_once("ls", "/")

        wanted = {"admin.checkEveryAcl=true", "4lw.commands.whitelist=*", "tickTime=900", "standaloneEnabled=false"}
        self.assertLessEqual(wanted, set(config.read_text().splitlines()))

    def test_java_settings_replace_the_defaults_of_the_image_but_not_variables(self):
        flags = {"JVMFLAGS": "-Xmx1g -Dzookeeper.4lw.commands.whitelist=srvr,ruok,envi"}
        for variables, is_allowed in ((flags, True), (flags | {"ZOO_4LW_COMMANDS_WHITELIST": "srvr,ruok"}, False)):
            self.server.environment = variables
            self.server.start()
            self.ensemble.all_serve()
            self.assertEqual("Environment:" in self.server.four_letters("envi"), is_allowed)
            self.assertEqual(self.server.stop(), 0)

    def test_a_java_env_replaces_the_defaults_of_the_image(self):
        folder = self.server.mount("/conf")
        (folder / "java.env").write_text(
            "# -Dzookeeper.admin.checkEveryAcl=false\nJVMFLAGS=-Dzookeeper.4lw.commands.whitelist=*\n"
        )
        self.run_once("ls", "/")
        self.assertNotIn("4lw", (folder / "zoo.cfg").read_text())
        self.assertIn("admin.checkEveryAcl=true", (folder / "zoo.cfg").read_text())

    def test_no_mounted_file_starts_a_server_empty_beside_its_data(self):
        self.server.mount("/data")
        self.run_once("create", "/kept")
        for path in ("/conf/zoo.cfg", "/etc/zebu/zoo.cfg", "/etc/zebu/java.env"):
            self.server.mount_text(path, "" if path.endswith(".env") else "dataDir=/var/lib/zebu\nclientPort=2181\n")
            self.expect_refusal("there is data in /data")
            del self.server.volumes[path]

        self.server.mount_text("/conf/zoo.cfg", "dataDir=/data/\nclientPort=2181\n")
        self.run_once("get", "/kept")

    def test_a_mounted_configuration_is_used(self):
        for port, path in ((2200, "/conf/zoo.cfg"), (2201, "/etc/zebu/zoo.cfg")):
            self.server.client_port = port
            self.server.mount_text(path, f"\ufeffdataDir = /data\r\nclientPort={port}\r\n")
            self.server.environment = {"ZOO_MY_ID": "7"}
            self.run_once("ls", "/")
            self.assertEqual((self.server.root / "data/myid").read_text(), "7\n")

        self.server.environment = {"ZOO_SERVERS": MEMBERS}
        self.expect_refusal("ZOO_SERVERS lists an ensemble")

    def test_wrong_variables_are_explained(self):
        for variables, text in (
            ({"ZOO_MY_ID": "one"}, "must be a number"),
            ({"ZOO_SERVERS": MEMBERS}, "ZOO_MY_ID is missing"),
            ({"ZOO_SERVERS": f'"{MEMBERS}"'}, "use no quotes"),
            ({"ZOO_TICK_TIME": "soon"}, "tickTime=soon"),
            ({"ZOO_CFG_EXTRA": "secureClientPort=2281"}, "only the TLS port is open"),
        ):
            self.server.environment = variables
            self.expect_refusal(text)

        (self.server.mount("/data") / "myid").write_text("2\n")
        self.server.environment = {"ZOO_MY_ID": "1"}
        self.expect_refusal("has the id 2")

    def test_other_commands_end_on_signals_as_process_1(self):
        self.server.program[1:] = ["status", "--watch"]
        for number, code in ((signal.SIGTERM, 143), (signal.SIGINT, 130)):
            self.server.log.write_text("")
            self.server.start()
            self.server.wait_for_log("SERVER")
            self.assertTrue(self.server.passes(self.image.fields["HEALTHCHECK"]))
            self.assertEqual(self.server.stop(number), code)


class OtherImages(OneContainerTest):
    def mount_other(self, path, data_dir=None):
        """Mounts a new volume, with the files of a server in `data_dir`."""
        volume = pathlib.Path(tempfile.mkdtemp(prefix="volume-", dir=self.server.folder))
        volume.chmod(0o777)
        if data_dir:
            folder = volume / os.path.relpath(data_dir, path) / "version-2"
            folder.mkdir(parents=True)
            (folder / "snapshot.0").touch()
        self.server.mount(path, volume)

    def test_variables_data_and_empty_volumes_are_each_refused(self):
        for name, (variables, path, data_dir) in OTHER_IMAGES.items():
            with self.subTest(name):
                if variables:
                    self.server.environment = variables
                    self.expect_refusal("RUN zebu migrate java-home")
                    self.assertEqual(list((self.server.root / "conf").iterdir()), [])
                self.server.environment = {}
                self.mount_other(path)
                self.expect_refusal(f"{path} is mounted, but this image doesn't use it")
                self.mount_other(path, data_dir)
                self.expect_refusal(f"there is ZooKeeper data in {data_dir},")
                del self.server.volumes[path]

    def test_a_test_server_starts_with_harmless_variables_of_another_image(self):
        self.server.environment = {"ALLOW_ANONYMOUS_LOGIN": "no"}
        self.expect_refusal("these variables: ALLOW_ANONYMOUS_LOGIN.")

        self.server.environment = {
            "ALLOW_ANONYMOUS_LOGIN": "yes",
            "ZOOKEEPER_CLIENT_PORT": "2181",
            "ZOOKEEPER_TICK_TIME": "2000",
        }
        self.run_once("ls", "/")
        self.assertIn(f"are ignored: {' '.join(self.server.environment)}", self.server.log.read_text())

    def test_data_is_found_in_any_volume(self):
        for path, data_dir in (("/my disk", "/my disk/zk/1"), ("/data", "/data/zookeeper")):
            self.mount_other(path, data_dir)
            self.expect_refusal(f"there is ZooKeeper data in {data_dir},")
            self.server.mount_text("/conf/zoo.cfg", "dataDir=/var/lib/zebu\nclientPort=2181\n")
            self.expect_refusal(f"there is ZooKeeper data in {data_dir},")
            del self.server.volumes[path], self.server.volumes["/conf/zoo.cfg"]

    def test_data_of_apache_is_not_served_without_its_members(self):
        self.mount_other("/data", "/data")
        self.mount_other("/datalog", "/datalog")
        self.server.environment = {"ZOOKEEPER_DATA_DIR": "/data", "ZOOKEEPER_SERVERS": "a:2888:3888;b:2888:3888"}
        self.expect_refusal("these variables: ZOOKEEPER_DATA_DIR ZOOKEEPER_SERVERS.")

    def test_configuration_files_and_start_scripts_are_refused(self):
        self.server.mount_text("/opt/kafka/config/zookeeper.properties", "clientPort=2182\n")
        self.expect_refusal("zookeeper.properties is mounted")
        for command in (["/opt/kafka/zookeeper_run.sh"], ["sh", "-c", "bin/pulsar zookeeper"]):
            self.server.program[1:] = command
            self.expect_refusal("RUN zebu migrate java-home")

    def test_a_zoo_cfg_makes_the_data_of_another_image_usable(self):
        data = self.server.mount("/data")
        self.run_once("create", "/kept")
        self.server.volumes["/var/lib/zookeeper/data"] = self.server.volumes.pop("/data")
        (data / "version-2/zebu.manifest").unlink()
        self.server.environment = {"ZOOKEEPER_CLIENT_PORT": "2181"}
        self.expect_refusal("mount a zoo.cfg")
        self.run_command("migrate", "check", "/etc/zebu/zoo.cfg")

        self.server.mount_text("/conf/zoo.cfg", "dataDir=/var/lib/zookeeper/data\nclientPort=2181\n")
        self.run_once("get", "/kept")

    def test_services_backups_and_neighbours_are_no_other_image(self):
        self.server.environment = {
            "ZOOKEEPER_PORT": "tcp://192.0.2.9:2181",
            "ZOOKEEPER_CLIENT_PORT": "tcp://192.0.2.9:2181",
            "ZOOKEEPER_SERVICE_HOST": "192.0.2.9",
            "ZOOKEEPER_SERVER_1_SERVICE_PORT": "2181",
            "ZOOKEEPER_SERVER_1_PORT_2181_TCP_ADDR": "192.0.2.9",
            "ZOO_PORT_2181_TCP_PORT": "2181",
            "ZOOKEEPER_CONNECT": "zoo1:2181",
            "ZOO_SERVER_ID": "",
        }
        self.mount_other("/mnt/backups", "/mnt/backups/monday")
        self.mount_other("/mnt/copy", "/mnt/copy")
        self.server.read_only_volumes.add("/mnt/copy")
        self.mount_other("/var/log/zookeeper")
        self.run_once("ls", "/")

        self.mount_other("/shared", "/shared/zoo2/data")
        self.server.environment = {"ZOO_DATA_DIR": "/shared/zoo1/data"}
        self.run_once("ls", "/")

    def test_a_server_with_its_own_data_keeps_starting(self):
        self.server.mount("/var/lib/zebu")
        self.run_once("create", "/kept")
        self.server.environment, path, data_dir = OTHER_IMAGES["Confluent"]
        self.mount_other(path, data_dir)
        self.run_once("get", "/kept")
        self.assertIn("another ZooKeeper image are ignored: ZOOKEEPER_CLIENT_PORT", self.server.log.read_text())


class Compose(ContainerTest):
    def test_the_services_are_one_ensemble_and_survive_the_loss_of_the_leader(self):
        services = documents("compose.yaml")[0]["services"]
        containers = self.create(list(services))
        for container, service in zip(containers.servers.values(), services.values(), strict=True):
            container.environment = service["environment"]
            for name, path in (volume.split(":") for volume in service["volumes"]):
                container.mount(path, containers[1].folder / f"volume-{name}")
        health = services["zoo1"]["healthcheck"]["test"][1:]

        containers[1].start()
        wait_for("the first server answers", lambda: containers[1].four_letters("ruok"))
        self.assertFalse(containers[1].passes(health))
        containers.start().writer.start()
        containers.expect_members(voters((1, 2, 3)))
        logs = [container.log.read_text() for container in containers.running()]
        self.assertEqual(len({re.search(r"session secret fingerprints: (\w+)", log)[1] for log in logs}), 1)

        leader = containers.leader()
        leader.kill()
        containers.writer.servers = containers.running()
        containers.writer.expect_write("without the leader")
        leader.start()
        for container in containers.running():
            wait_for_probe(container, health)
        containers.expect_no_loss()


class StatefulSet(ContainerTest):
    def load(self, with_secret):
        found = {(d["kind"], d["metadata"]["name"]): d["spec"] for d in documents("kubernetes.yaml")}
        self.has_secret = with_secret
        self.spec = found["StatefulSet", "zebu"]
        (self.template,) = self.spec["template"]["spec"]["containers"]
        self.variables = {entry["name"]: entry.get("value") for entry in self.template["env"]}

        # `apply` behaves as Kubernetes does with these settings.
        self.assertEqual(self.spec["podManagementPolicy"], "Parallel")
        self.assertEqual(self.spec["updateStrategy"]["type"], "RollingUpdate")
        self.assertTrue(found["Service", self.spec["serviceName"]]["publishNotReadyAddresses"])
        self.assertEqual(self.variables["ZEBU_REPLICAS"], str(self.spec["replicas"]))
        self.assertEqual(found["PodDisruptionBudget", "zebu"]["selector"], self.spec["selector"])
        return self.create([f"zebu-{ordinal}.{self.spec['serviceName']}" for ordinal in range(5)])

    def probe(self, kind):
        return self.template[f"{kind}Probe"]["exec"]["command"]

    def start_pod(self, pod, replicas):
        pod.program = self.template["command"]
        pod.environment = self.variables | {"POD_NAME": f"zebu-{pod.id - 1}", "ZEBU_REPLICAS": replicas}
        pod.user = "{runAsUser}:{runAsGroup}".format(**self.spec["template"]["spec"]["securityContext"])
        pod.read_only = self.template["securityContext"]["readOnlyRootFilesystem"]

        volumes = {volume["name"]: volume for volume in self.spec["template"]["spec"]["volumes"]}
        for mount in self.template["volumeMounts"]:
            path, volume = mount["mountPath"], volumes.get(mount["name"], {})
            if "emptyDir" in volume and path in pod.volumes:
                shutil.rmtree(pod.volumes[path])
            if "secret" in volume:
                # Without the optional Secret, the volume is empty and read-only.
                pod.mount(path).chmod(0o555)
                if self.has_secret:
                    (pod.volumes[path] / "session-secret").write_text(SECRET)
            else:
                pod.mount(path)
        pod.start()

    def apply(self, replicas):
        """Creates and deletes pods at once. Then replaces each old pod when those with higher numbers are ready."""
        pods = self.ensemble
        old, wanted = pods.running(), [pods[number] for number in range(1, replicas + 1)]
        for pod in wanted[len(old) :]:
            self.start_pod(pod, replicas)
        pods.writer.servers = wanted
        for pod in old[replicas:]:
            self.assertEqual(pod.stop(), 0)

        for pod in reversed(wanted):
            if pod in old:
                self.assertTrue(pod.passes(self.template["lifecycle"]["preStop"]["exec"]["command"]))
                self.assertEqual(pod.stop(), 0)
                self.start_pod(pod, replicas)
            for higher in wanted[pod.id - 1 :]:
                wait_for_probe(higher, self.probe("readiness"))
            wait_for_probe(pod, self.probe("startup"))
        pods.expect_members(voters(range(1, replicas + 1)))

    def test_one_server_grows_to_three_and_five_and_shrinks_again(self):
        pods = self.load(with_secret=False)
        pods.writer.start()
        for replicas in (1, 3, 5, 4, 3):
            self.apply(replicas)
        pods.expect_no_loss()

    def test_a_majority_restarts_without_the_first_pod(self):
        pods = self.load(with_secret=True)
        pods.writer.start()
        self.apply(3)
        pods.writer.pause()
        for pod in pods.running():
            pod.kill()

        self.start_pod(pods[3], 3)
        wait_for_probe(pods[3], self.probe("liveness"))
        self.assertFalse(pods[3].passes(self.probe("readiness")))
        self.start_pod(pods[2], 3)
        pods.all_serve()
        pods.expect_no_loss()

    def test_a_rollout_does_not_stop_a_second_server(self):
        pods = self.load(with_secret=False)
        pods.writer.start()
        self.apply(3)
        pods[1].kill()
        pods.all_serve()

        hook = self.template["lifecycle"]["preStop"]["exec"]["command"]
        self.assertFalse(pods[3].passes(["timeout", "4", *hook]))
        self.start_pod(pods[1], 3)
        self.assertTrue(pods[3].passes(hook))
        pods[3].stop()
        pods.expect_members(voters((1, 2)))

    def test_a_new_pod_does_not_take_a_server_that_only_does_not_serve_for_a_member(self):
        pods = self.load(with_secret=False)
        # It answers like a standalone server that is stopping, and has no port 3888 either.
        lines = (f"server.{number + 1}=zebu-{number}.{self.spec['serviceName']}:2999:3999;2181" for number in range(3))
        pods[1].environment = {"ZOO_MY_ID": 1, "ZOO_SERVERS": " ".join(lines)}
        pods[1].mount("/data")
        pods[1].start()
        wait_for("the first server answers", lambda: pods[1].four_letters("ruok"))

        self.start_pod(pods[2], 3)
        pods[2].wait_for_log("waiting until zebu-0")

    def test_a_new_pod_does_not_start_on_its_own(self):
        pod = self.load(with_secret=False)[2]
        self.start_pod(pod, 1)
        self.assertEqual(pod.exit_code(), 2)

        self.start_pod(pod, 2)
        pod.wait_for_log("waiting until zebu-0")
        self.assertTrue(pod.passes(self.probe("liveness")))
        self.assertFalse(pod.passes(self.probe("readiness")))
        self.assertEqual(pod.stop(), 0)
