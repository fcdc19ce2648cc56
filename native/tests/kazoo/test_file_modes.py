"""The modes and owners of the files that the server and the Debian package write."""

import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

from ensemble import PATIENCE, Ensemble, EnsembleTest, wait_for

POSTINST = pathlib.Path(__file__).resolve().parents[3] / "packaging/debian/postinst"
USER = 990


def access(path):
    found = path.stat()
    return found.st_mode & 0o777, found.st_uid, found.st_gid


class ServerFiles(EnsembleTest):
    def test_rewritten_files_keep_their_mode_and_new_ones_are_not_for_everyone(self):
        self.addCleanup(os.umask, os.umask(0))
        self.ensemble = Ensemble(self._testMethodName, size=2, reconfigEnabled="true")
        self.addCleanup(self.ensemble.close)
        before = {}
        for server, mode in [(self.ensemble[1], 0o400), (self.ensemble[2], 0o664)]:
            server.config.chmod(mode)
            if os.geteuid() == 0:
                os.chown(server.config, USER, USER)
            (server.folder / "zoo.cfg.tmp").symlink_to("elsewhere")
            before[server] = access(server.config)

        self.ensemble.start().client().create("/a")
        wait_for("zoo.cfg is rewritten", lambda: all("dynamicConfigFile" in s.config.read_text() for s in before))

        for server, expected in before.items():
            server.stop()
            self.assertEqual({access(file) for file in server.folder.glob("zoo.cfg*")}, {expected})
            self.assertFalse((server.folder / "elsewhere").exists())
            data = next(server.folder.rglob("version-2"))
            self.assertEqual(access(data)[0], 0o750)
            self.assertEqual({access(file)[0] for file in data.iterdir() if file.is_file()}, {0o640})


class PackageScript(unittest.TestCase):
    """Runs postinst in a private mount namespace, in which scratch folders hide those of the system."""

    def setUp(self):
        has_tools = shutil.which("dpkg-statoverride") and shutil.which("unshare")
        if not has_tools or subprocess.run(["unshare", "--mount", "true"], capture_output=True, check=False).returncode:
            self.skipTest("needs dpkg, and root for a mount namespace")

        self.addCleanup(os.umask, os.umask(0o022))
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for folder in ["etc/zebu", "lib/dpkg", "run"]:
            (self.root / folder).mkdir(parents=True)
        (self.root / "etc/passwd").write_text(f"root:x:0:0::/:/bin/sh\nzebu:x:{USER}:{USER}::/:/bin/false\n")
        (self.root / "etc/group").write_text(f"root:x:0:\nzebu:x:{USER}:\n")
        shutil.copy(POSTINST, self.root)
        self.config, self.data = self.root / "etc/zebu/zoo.cfg", self.root / "lib/zebu"

    def configure(self, old_version=""):
        mounts = "mount -n --bind lib /var/lib; mount -n --bind run /run; mount -n --bind etc /etc"
        command = ["unshare", "--mount", "sh", "-ec", f"{mounts}; sh postinst configure {old_version}"]
        subprocess.run(command, cwd=self.root, timeout=PATIENCE, check=True)
        return [access(path) for path in (self.config.parent, self.config, self.data) if path.exists()]

    def test_only_the_first_installation_sets_modes(self):
        self.config.touch()
        self.assertEqual(self.configure(), [(0o770, 0, USER), (0o640, 0, USER), (0o750, USER, USER)])

        self.config.parent.chmod(0o755)
        self.config.chmod(0o644)
        self.data.chmod(0o700)
        self.assertEqual(self.configure("0.1.0"), [(0o755, 0, USER), (0o644, 0, USER), (0o700, USER, USER)])

    def test_links_are_not_followed(self):
        self.config.symlink_to("../passwd")
        self.data.symlink_to("dpkg")
        for old_version in ["", "0.1.0"]:
            self.assertEqual(self.configure(old_version)[1:], [(0o644, 0, 0), (0o755, 0, 0)])

    def test_an_override_and_a_missing_configuration_are_accepted(self):
        (self.root / "lib/dpkg/statoverride").write_text("root root 755 /etc/zebu\n")
        self.assertEqual(self.configure(), [(0o755, 0, 0), (0o750, USER, USER)])
