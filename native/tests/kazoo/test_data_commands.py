"""Every command that takes a data directory also takes the zoo.cfg, and removes only what it was asked to."""

import re
import shutil
import subprocess

import manifests
from command_line import zebu
from ensemble import Ensemble, EnsembleTest, wait_for

# The commands that read a server's files; SOURCE stands for them, and NEW for a new file.
COMMANDS = {
    "data verify": "SOURCE",
    "log dump": "SOURCE",
    "log verify": "SOURCE",
    "snapshot verify": "SOURCE",
    "purge": "SOURCE --dry-run",
    "backup": "NEW --from SOURCE",
    "restore": "SOURCE TARGET",
}
# How the help names such an argument. `zebu lab --data` has its tests in Rust.
DATA_ARGUMENT = re.compile(r"DATADIR|DATALOGDIR|DIR\|ZOO_CFG")
KEPT = 5


def commands_with_a_data_directory(words=()):
    text = zebu(*words, "--help").stdout
    listed = re.findall(r"^  ([a-z]+)  ", text, re.MULTILINE) if not words or "Commands:" in text else []
    if not listed:
        return {" ".join(words)} if DATA_ARGUMENT.search(text) else set()
    return {found for word in listed if word != "help" for found in commands_with_a_data_directory((*words, word))}


class DataCommands(EnsembleTest):
    @classmethod
    def setUpClass(cls):
        settings = {"snapCount": 10, "autopurge.snapRetainCount": KEPT, "dataLogDir": lambda one: one.folder / "logs"}
        cls.ensemble = Ensemble(cls.__name__, size=1, **settings)
        cls.addClassCleanup(cls.ensemble.close)
        cls.server = cls.ensemble[1]

        client = cls.ensemble.start().client()
        client.create("/data")
        folder = cls.server.folder / "version-2"
        wait_for("there are old files", lambda: client.set("/data", b"x") and len(list(folder.glob("snap*"))) > 9)
        client.stop()
        cls.server.stop()

    def setUp(self):
        self.folder = self.ensemble.folder / self._testMethodName
        self.data, self.logs, self.config = self.folder / "data", self.folder / "logs", self.folder / "conf/zoo.cfg"
        shutil.copytree(self.server.folder / "version-2", self.data / "version-2")
        shutil.copytree(self.server.folder / "logs", self.logs)
        self.config.parent.mkdir()
        # Saved by Notepad, with a key that a server refuses.
        lines = [f"dataDir={self.data}", f"dataLogDir={self.logs}", f"autopurge.snapRetainCount={KEPT}", "oraclePath=x"]
        self.config.write_text("\r\n".join(lines), encoding="utf-8-sig")
        self.runs = 0

    def run_on(self, command, source):
        self.runs += 1
        new = self.folder / f"new{self.runs}"
        target = self.folder / f"target{self.runs}.cfg"
        target.write_text(f"dataDir={new}\nclientPort=2181\n")
        names = {"SOURCE": source, "NEW": new, "TARGET": target}
        return zebu(*command.split(), *(names.get(word, word) for word in COMMANDS[command].split()))

    def files(self):
        return sorted(file.name for file in self.folder.glob("*/version-2/*") if file.name[:4] in ("snap", "log."))

    def test_the_list_has_every_command(self):
        self.assertEqual(commands_with_a_data_directory() - {"lab"}, set(COMMANDS))

    def test_each_takes_the_configuration(self):
        other_name = shutil.copy(self.config, self.folder / "zookeeper.properties")
        shutil.copy(self.config, self.folder)
        for command in COMMANDS:
            for source in (self.config, self.folder, other_name):
                done = self.run_on(command, source)
                # Only this command says what a start would do, so it mentions the key.
                errors = r"\Azebu data: warning: .*oraclePath.*\n\Z" if command == "data verify" else r"\A\Z"
                self.assertEqual(done.returncode, 0, f"{command} {source}")
                self.assertRegex(done.stderr, errors, f"{command} {source}")

    def test_each_takes_a_copied_directory_for_the_copy(self):
        copy = self.ensemble.folder / "copy"
        shutil.copy(self.config, self.folder)
        shutil.copytree(self.folder, copy)
        before = self.files()

        self.assertIn(f"removed {copy}/logs", zebu("purge", copy).stdout)
        self.assertEqual(self.files(), before)

        for file in copy.glob("*/version-2/[sl]*"):
            file.write_text("This is no snapshot and no log.")
        for command in COMMANDS.keys() - {"purge"}:
            self.assertNotEqual(self.run_on(command, copy).returncode, 0, command)

    def test_none_follows_a_copy_without_data_to_the_data_of_the_original(self):
        shutil.copy(self.config, self.folder)
        for command in COMMANDS:
            self.assertIn(f"give {self.config}", self.run_on(command, self.config.parent).stderr, command)

    def test_each_names_the_part_that_it_cant_find(self):
        for source, part, complete in [(self.data, "log", "snapshot"), (self.logs, "snapshot", "log")]:
            for command in COMMANDS:
                done = self.run_on(command, source)
                if command.startswith(complete):
                    self.assertEqual(done.returncode, 0, f"{command} {source}")
                else:
                    self.assertNotEqual(done.returncode, 0, f"{command} {source}")
                    self.assertRegex(done.stderr, f"{part}.*zoo.cfg", f"{command} {source}")

    def test_without_the_manifest_each_still_mentions_the_logs(self):
        (self.data / "version-2/zebu.manifest").unlink()
        for command in COMMANDS.keys() - {"snapshot verify"}:
            self.assertRegex(self.run_on(command, self.data).stderr, "(?i)log", command)

    def test_purge_keeps_as_many_snapshots_as_the_server(self):
        self.assertEqual(zebu("purge", self.config).returncode, 0)
        self.assertEqual(len(list(self.data.glob("version-2/snapshot.*"))), KEPT)
        self.assertFalse((self.logs / "version-2/log.100000001").exists())
        self.assertEqual(zebu("data", "verify", self.config).returncode, 0)

    def test_copies_with_a_date_do_not_count_as_the_newest_snapshots(self):
        oldest = min(self.data.glob("version-2/snapshot.*"))
        for day in range(1, KEPT + 1):
            shutil.copy(oldest, oldest.with_name(f"snapshot.2027010{day}1200"))

        self.assertEqual(zebu("purge", self.config).returncode, 0)
        self.assertEqual(len(list(self.data.glob("version-2/snapshot.*"))), 2 * KEPT)

    def test_removing_replaced_data_removes_nothing_else(self):
        replaced = [folder / "version-2/replaced-by.1" for folder in (self.data, self.logs)]
        renamed = [folder.with_suffix(end) for folder in replaced for end in (".1.keep", ".1.2027", ".notes")]
        for folder in replaced + renamed:
            folder.mkdir()
        (self.logs / "version-2/damaged.log.1").touch()
        before = self.files()

        self.assertEqual(zebu("purge", "--replaced", self.config).returncode, 0)
        self.assertEqual((self.files(), [folder.exists() for folder in replaced]), (before, [False, False]))
        self.assertTrue(all(folder.exists() for folder in renamed))

    def test_a_link_to_replaced_data_is_not_followed(self):
        moved = self.data / "elsewhere"
        moved.mkdir()
        (moved / "snapshot.1").touch()
        (self.data / "version-2/replaced-by.1").symlink_to(moved)

        self.assertEqual(zebu("purge", "--replaced", self.config).returncode, 0)
        self.assertTrue((moved / "snapshot.1").exists())

    def test_renaming_one_half_of_replaced_data_keeps_both(self):
        halves = [
            self.data / "version-2/replaced-by.1.keep",
            self.logs / "version-2/replaced-by.1",
            self.data / "version-2/replaced-by.2",
            self.logs / "version-2/replaced-by.2-old",
        ]
        for folder in halves:
            folder.mkdir()

        self.assertEqual(zebu("purge", "--replaced", self.config).returncode, 0)
        self.assertEqual([folder.exists() for folder in halves], [True] * 4)

    def test_a_copy_of_one_half_of_replaced_data_keeps_the_other_half(self):
        logs = self.logs / "version-2/replaced-by.1"
        for folder in (logs, self.data / "version-2/replaced-by.1", self.data / "version-2/replaced-by.1.keep"):
            folder.mkdir()

        self.assertEqual((zebu("purge", "--replaced", self.config).returncode, logs.exists()), (0, True))

    def test_a_backup_does_not_pass_for_a_snapshot(self):
        before = self.files()
        done = zebu("backup", self.data / "version-2/snapshot.202601010200", "--from", self.config)
        self.assertEqual((done.returncode, self.files()), (1, before))
        self.assertEqual(zebu("backup", self.data / "snapshot.202601010200", "--from", self.config).returncode, 0)

    def test_purge_leaves_the_logs_of_another_server(self):
        manifests.change(self.logs / "version-2", "data-set", "0123456789abcdef")
        before = list(self.logs.glob("version-2/log.*"))

        done = zebu("purge", self.data, "--log-dir", self.logs)
        self.assertEqual((done.returncode, list(self.logs.glob("version-2/log.*"))), (2, before))

    def test_a_reader_of_a_purged_file_gets_it_whole(self):
        oldest, size = self.data / "version-2/snapshot.0", 40 << 20
        with open(oldest, "r+b") as file:
            file.truncate(size)

        with subprocess.Popen(["cat", oldest], stdout=subprocess.PIPE) as reader:
            begun = reader.stdout.read(1)
            zebu("purge", self.config)
            self.assertEqual((oldest.exists(), len(begun + reader.stdout.read())), (False, size))


class CutLogs(EnsembleTest):
    def has_open_repair_after_running_alone(self, size):
        self.ensemble = Ensemble(self._testMethodName, size=size)
        self.addCleanup(self.ensemble.close)
        server, client = self.ensemble[1], self.ensemble.start().client(self.ensemble[1])
        _, kept = client.create("/kept", include_data=True)
        client.create("/cut")
        client.stop()
        for one in self.ensemble.servers.values():
            one.stop()

        server.config.write_text(re.sub(r"(?m)^server\..*\n", "", server.config.read_text()))
        if size > 1:
            self.assertEqual(zebu("data", "accept", server.config).returncode, 0)
        (log,) = server.folder.glob("version-2/log.*")
        self.assertEqual(zebu("log", "cut", log, "--after", str(kept.czxid), "--yes").returncode, 0)
        server.start()
        wait_for("it serves alone", server.mode)
        return manifests.value(server.folder / "version-2", "state") != "normal"

    def test_a_standalone_server_can_vote_again(self):
        self.assertFalse(self.has_open_repair_after_running_alone(1))

    def test_a_member_still_has_to_copy_the_data(self):
        self.assertTrue(self.has_open_repair_after_running_alone(3))
        self.ensemble[1].wait_for_log(f"run `zebu data accept {self.ensemble[1].config}` before you add servers")
