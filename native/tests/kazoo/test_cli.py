"""`zebu cli` as people and scripts use it: one command, a script on standard input, the shell in a terminal."""

import fcntl
import json
import os
import pty
import re
import select
import signal
import struct
import subprocess
import termios
import time
import unittest

from cryptography.x509.oid import NameOID

from certificates import Authority
from ensemble import PATIENCE, Ensemble, OwnEnsembleTest, SharedEnsembleTest, free_ports, synced

STAT_FIELDS = [
    "cZxid",
    "ctime",
    "mZxid",
    "mtime",
    "pZxid",
    "cversion",
    "dataVersion",
    "aclVersion",
    "ephemeralOwner",
    "dataLength",
    "numChildren",
]


def cli(server, *words, script=None, history=""):
    """Runs the program; its exit code, standard output and standard error."""
    ended = subprocess.run(
        [os.environ["ZEBU"], "cli", "-s", server, *words],
        input=script,
        stdin=None if script is not None else subprocess.DEVNULL,
        capture_output=True,
        text=True,
        timeout=PATIENCE,
        env={**os.environ, "ZEBU_CLI_HISTORY": str(history), "TZ": "UTC"},
    )
    return ended.returncode, ended.stdout, ended.stderr


class Terminal:
    """The shell in a terminal of its own."""

    def __init__(self, server, history, output=None):
        self.text = ""
        self.seen = 0
        pid, self.fd = pty.fork()
        if pid == 0:
            # Wide enough that no line is broken.
            fcntl.ioctl(0, termios.TIOCSWINSZ, struct.pack("HHHH", 50, 250, 0, 0))
            os.environ.update(ZEBU_CLI_HISTORY=str(history), TERM="xterm")
            if output:
                os.dup2(os.open(output, os.O_WRONLY | os.O_CREAT), 1)
            os.execv(os.environ["ZEBU"], ["zebu", "cli", "-s", server])
        self.pid = pid

    def read(self, patience):
        ready, _, _ = select.select([self.fd], [], [], patience)
        if ready:
            try:
                self.text += os.read(self.fd, 65536).decode(errors="replace")
            except OSError:
                return False
        return True

    def expect(self, pattern):
        """Waits for a pattern behind the last one."""
        deadline = time.monotonic() + PATIENCE
        while True:
            plain = re.sub(r"\x1b\[[0-9;?]*[A-Za-z]", "", self.text)[self.seen :]
            found = re.search(pattern, plain)
            if found:
                self.seen += found.end()
                return found
            if time.monotonic() > deadline or not self.read(0.2):
                raise AssertionError(f"no {pattern!r} in {plain!r}")

    def type(self, text):
        os.write(self.fd, text.encode())

    def end(self):
        """The exit code once the shell has ended."""
        deadline = time.monotonic() + PATIENCE
        while self.read(0.2) and time.monotonic() < deadline:
            pass
        if time.monotonic() >= deadline:
            os.kill(self.pid, signal.SIGKILL)
        _, status = os.waitpid(self.pid, 0)
        os.close(self.fd)
        return os.waitstatus_to_exitcode(status)


class Commands(SharedEnsembleTest):
    def setUp(self):
        super().setUp()
        self.hosts = ",".join(server.address for server in self.ensemble.servers.values())
        self.leader = self.ensemble.leader().address

    def good(self, *words, server=None, script=None):
        code, out, err = cli(server or self.leader, *words, script=script)
        self.assertEqual((code, err), (0, ""), words)
        return out

    def bad(self, *words, server=None):
        code, out, err = cli(server or self.leader, *words)
        self.assertEqual((code, out), (1, ""), words)
        return err

    def json(self, *words, server=None):
        return json.loads(self.good("--json", *words, server=server))

    def test_binary_data(self):
        self.good("set", "-b", self.top, "AP9oaQ==")
        self.assertIn(f"\n|00000000| 00 ff 68 69{' ' * 37}|..hi{' ' * 12}|\n", self.good("get", "-x", self.top))
        self.assertIn("expected base64", self.bad("set", "-b", self.top, "?"))

    def test_options_of_zkcli(self):
        command = [os.environ["ZEBU"], "cli", "-server", self.leader, "-timeout", "30000", "-waitforconnection"]
        self.assertEqual(subprocess.check_output([*command, "sync", "/"], timeout=PATIENCE), b"Sync is OK\n")
        nobody = f"127.0.0.1:{free_ports(1)[0]}"
        self.assertIn("no server", self.bad("-timeout", "300", "-waitforconnection", "version", server=nobody))

    def test_tls_settings_of_the_java_client(self):
        authority = Authority(self.ensemble.folder)
        store, _ = authority.issue("store", (NameOID.COMMON_NAME, "me"), password="secret")
        tls = {"ssl.keyStore.location": store, "ssl.keyStore.password": "secret", "ssl.trustStore.location": authority.path}
        (port,) = free_ports(1)
        secure = Ensemble("secure", size=1, secureClientPort=port, secureClientPortAddress="127.0.0.1", **tls)
        self.addCleanup(secure.close)
        secure.start()
        file = secure.folder / "client.properties"
        text = "".join(f"zookeeper.{key}={value}\n" for key, value in {**tls, "client.secure": "true"}.items())
        file.write_text(text)
        self.assertIn("x509: CN=me", self.good("-client-configuration", file, "whoami", server=f"127.0.0.1:{port}"))
        for line, error in (("ssl.ocsp=true", "is not supported"), ("client.secure=yes", "true or false")):
            file.write_text(f"{text}zookeeper.{line}\n")
            self.assertIn(error, self.bad("-client-configuration", file, "whoami"))

    def test_one_command_each(self):
        a = self.top + "/a"
        self.assertEqual(self.good("create", a, "one two"), f"Created {a}\n")
        self.assertEqual(self.good("get", a), "one two\n")
        self.assertEqual(self.good("get", "-b", a), "b25lIHR3bw==\n")
        self.assertEqual(self.good("set", a, "2"), "")
        self.assertEqual(self.good("ls", self.top), "[a]\n")
        self.assertEqual(self.good("create", self.top + "/b"), f"Created {self.top}/b\n")
        self.assertEqual(self.good("get", self.top + "/b"), "null\n")
        self.assertEqual(self.good("ls", self.top), "[a, b]\n")
        self.good("create", a + "/x")
        self.assertEqual(self.good("ls", "-R", self.top), "".join(f"{self.top}{p}\n" for p in ("", "/a", "/b", "/a/x")))
        self.assertEqual(self.good("getAllChildrenNumber", self.top), "3\n")
        for words in (["stat", a], ["get", "-s", a], ["ls", "-s", a], ["set", "-s", a, "3"], ["getAcl", "-s", a]):
            lines = self.good(*words).splitlines()
            self.assertEqual([line.split(" = ")[0] for line in lines if " = " in line], STAT_FIELDS, words)
        self.assertEqual(self.good("sync", a), "Sync is OK\n")
        self.assertIn("Auth scheme: User\nip: 127.0.0.1\n", self.good("whoami"))
        self.assertEqual(self.good("getAcl", a), "'world,'anyone\n: cdrwa\n")
        self.assertEqual(self.good("setAcl", "-R", a, "world:anyone:cdra"), "")
        self.assertEqual(self.good("getAcl", a + "/x"), "'world,'anyone\n: cdra\n")
        self.assertEqual(self.good("deleteall", a), "")
        self.assertEqual(self.good("delete", "-v", "0", self.top + "/b"), "")
        self.assertEqual(self.good("ls", self.top), "[]\n")
        self.assertTrue(self.good("version").startswith("zebu CLI version: "))
        self.assertIn("setAcl [-s] [-v version] [-R] path acl", self.good("help"))
        self.assertIn("-R", self.good("help", "ls"))
        self.assertIn("server.1=", self.good("config"))
        self.assertRegex(self.good("config", "-c"), r"^[0-9a-f]+ ")

    def test_kinds_of_znodes(self):
        script = f"""
            create -s {self.top}/s- x
            create -e {self.top}/e x
            create -s -e {self.top}/se- x
            create -c {self.top}/c x
            getEphemerals {self.top}
            getEphemerals
        """
        out = self.good(script=script).splitlines()
        self.assertEqual(out[0], f"Created {self.top}/s-0000000000")
        self.assertEqual(out[1:4:2], [f"Created {self.top}/e", f"Created {self.top}/c"])
        ephemerals = f"[{self.top}/e, {self.top}/se-0000000002]"
        self.assertEqual(out[4:], [ephemerals, ephemerals])
        # Closing the session took its ephemerals along.
        self.assertEqual(self.good("ls", self.top), "[c, s-0000000000]\n")

    def test_json_for_every_command(self):
        a = self.top + "/a"
        self.assertEqual(self.json("create", a, "x")["path"], a)
        read = self.json("get", a)
        self.assertEqual((read["command"], read["path"], read["data"], read["stat"]["version"]), ("get", a, "x", 0))
        self.client.set(a, b"\xff")
        self.assertEqual(self.json("get", a)["data"], {"base64": "/w=="})
        self.assertEqual(self.json("ls", self.top)["children"], ["a"])
        self.assertEqual(self.json("ls", "-R", self.top)["paths"], [self.top, a])
        self.assertEqual(self.json("set", a, "y")["stat"]["version"], 2)
        self.assertEqual(self.json("stat", a)["stat"]["dataLength"], 1)
        self.assertEqual(self.json("getAcl", a)["acl"], [{"scheme": "world", "id": "anyone", "perms": "cdrwa"}])
        self.assertEqual(self.json("getAllChildrenNumber", self.top)["number"], 1)
        self.assertEqual(self.json("getEphemerals")["ephemerals"], [])
        self.assertEqual(self.json("whoami")["identities"][0]["scheme"], "ip")
        self.assertEqual(len(self.json("config")["config"].splitlines()), 4)
        for words in (["sync", a], ["setAcl", a, "world:anyone:cdrwa"], ["printwatches"], ["version"]):
            self.assertEqual(self.json(*words)["command"], words[0])
        self.assertEqual(self.json("deleteall", a)["deleted"], 1)
        code, out, err = cli(self.leader, "--json", "get", a)
        self.assertEqual((code, out), (1, ""))
        self.assertEqual(json.loads(err)["error"], {"code": -101, "message": f"Node does not exist: {a}"})
        out = self.good("--json", script=f"create {a}\nget -w {a}\nset {a} 1\n")
        objects = [json.loads(line) for line in out.splitlines()]
        event = {"state": "SyncConnected", "type": "NodeDataChanged", "path": a}
        self.assertEqual([o.get("command", "event") for o in objects], ["create", "get", "event", "set"])
        self.assertEqual(objects[2]["event"], event)

    def test_errors_say_what_is_wrong(self):
        a, missing = self.top + "/a", self.top + "/missing"
        self.client.create(a)
        self.client.create(a + "/b")
        for words, want in (
            (["get", missing], f"Node does not exist: {missing}"),
            (["stat", missing], f"Node does not exist: {missing}"),
            (["create", a], f"Node already exists: {a}"),
            (["delete", a], f"Node not empty: {a}"),
            (["set", "-v", "7", a, "x"], f"version No is not valid : {a}"),
            (["delete", "/zookeeper"], "/zookeeper"),
            (["removewatches", a], f"No such watch: {a}"),
            (["get", "a"], "it must start with /"),
            (["get", "/a/"], 'invalid path "/a/"'),
            (["get"], "get: missing argument path; usage: get [-s] [-w] [-b] [-x] [-o file] path"),
            (["get", "-z", a], "get: unknown flag -z"),
            (["set", "-v", "x", a, "1"], 'invalid value "x" for -v'),
            (["create", "-c", "-e", a], "cannot be combined"),
            (["create", "-t", "0", missing], "invalid TTL 0"),
            (["create", missing, "x", "world:anyone"], "scheme:id:perms"),
            (["create", missing, "x", "world:anyone:q"], "unknown permission"),
            (["setquota", a], "setquota: no limit given"),
            (["frobnicate"], "Command not found frobnicate"),
            (["reconfig"], "reconfig: no servers given"),
            (["reconfig", "-add", "x", "-members", "y"], "can't be combined with -add"),
            (["addWatch", "-m", "ODD", a], 'invalid mode "ODD"'),
        ):
            self.assertIn(want, self.bad(*words), words)
        port = free_ports(1)[0]
        err = self.bad("get", "/a", server=f"127.0.0.1:{port}")
        self.assertIn(f"127.0.0.1:{port}: connection refused", err)
        code, _, err = cli("127.0.0.1:x", "get", "/a")
        self.assertEqual(code, 2)
        self.assertIn("invalid port", err)

    def test_a_script_goes_on_after_a_line_that_may_fail(self):
        script = f"# a comment\n\n-get {self.top}/none\ncreate {self.top}/a 'two words'\nget {self.top}/a\nquit\nget /never\n"
        code, out, err = cli(self.leader, script=script)
        self.assertEqual((code, err), (0, f"Node does not exist: {self.top}/none\n"))
        self.assertEqual(out, f"Created {self.top}/a\ntwo words\n")
        code, _, _ = cli(self.leader, script=f"get {self.top}/a\nget {self.top}/none\n")
        self.assertEqual(code, 1, "the last command failed")

    def test_watches_history_and_printwatches(self):
        a = self.top + "/a"
        event = "\nWATCHER::\n\nWatchedEvent state:SyncConnected type:{} path:{}\n"
        script = f"-stat -w {a}\ncreate {a}\nls -w {self.top}\ndelete {a}\n"
        code, out, _ = cli(self.leader, script=script)
        self.assertEqual(code, 0)
        created, deleted = event.format("NodeCreated", a), event.format("NodeChildrenChanged", self.top)
        self.assertEqual(out, f"{created}Created {a}\n[a]\n{deleted}")
        script = f"addWatch -m PERSISTENT {a}\ncreate {a}\nset {a} 1\nremovewatches -a {a}\nset {a} 2\ndelete {a}\n"
        out = self.good(script=script)
        self.assertEqual(out, f"{created}Created {a}\n{event.format('NodeDataChanged', a)}")
        script = f"printwatches off\nprintwatches\naddwatch {self.top}\ncreate {a}\nprintwatches on\nset {a} 1\n"
        out = self.good(script=script)
        self.assertEqual(out, f"printwatches is off\nCreated {a}\n{event.format('NodeDataChanged', a)}")
        out = self.good(script=f"get {a}\nredo 0\nhistory\n")
        self.assertEqual(out, f"1\n1\n0 - get {a}\n1 - get {a}\n2 - history\n")
        code, _, err = cli(self.leader, script="redo 0\n")
        self.assertEqual((code, err.splitlines()[0]), (1, "Command index out of range"))

    def test_close_and_connect(self):
        script = f"close\nget {self.top}\nconnect {self.hosts}{self.top}\nls /\n"
        code, out, err = cli(self.leader, "--keep-going", script=script)
        self.assertEqual((code, out), (1, "[]\n"), err)
        self.assertIn("Not connected", err)

    def test_no_command_runs_in_the_old_session_after_a_failed_connect(self):
        for mistake in (f"{self.hosts}/staging/", "127.0.0.1:port", f"{self.hosts}, {self.hosts}", '"open'):
            code, _, err = cli(self.leader, "--keep-going", script=f"connect {mistake}\ndeleteall {self.top}\n")
            self.assertEqual((code, "Not connected" in err), (1, True), mistake)

    def test_a_connect_that_reaches_no_server_fails(self):
        code, _, err = cli(self.leader, script=f"connect 127.0.0.1:{free_ports(1)[0]}\nquit\n")
        self.assertEqual((code, "put - before" in err), (1, False), err)

    def test_authentication(self):
        a = self.top + "/a"
        self.good(script=f"addauth digest me:secret\ncreate {a} x auth::cdrwa\n")
        self.assertIn(f"Insufficient permission : {a}", self.bad("get", a))
        self.assertEqual(self.good("--auth", "digest:me:secret", "get", a), "x\n")
        self.assertIn("digest: me", self.good("--auth", "digest:me:secret", "whoami"))
        self.assertIn("authentication failed", self.bad("addauth", "nosuchscheme", "x"))

    def test_a_chroot_is_the_root(self):
        hosts = self.hosts + self.top
        script = "create /a 1\nls /\nget -w /a\nset /a 2\ncreate -s / x\nls -R /\ncreate -e /e\ngetEphemerals\nconfig -c\n"
        out = self.good(server=hosts, script=script)
        event = "\nWATCHER::\n\nWatchedEvent state:SyncConnected type:NodeDataChanged path:/a\n"
        seq = "/0000000001"
        want = f"Created /a\n[a]\n1\n{event}Created {seq}\n/\n{seq}\n/a\nCreated /e\n[/e]\n"
        self.assertTrue(out.startswith(want), out)
        self.assertEqual(synced(self.client).get(self.top + "/a")[0], b"2")

    def test_quotas(self):
        a = self.top + "/a"
        self.client.create(a, b"12345")
        self.client.create(a + "/b")
        self.assertIn(f"quota for {a} does not exist.", self.bad("listquota", a))
        self.assertEqual(self.good("setquota", "-n", "5", a), "")
        listed = self.good("listquota", a).splitlines()
        self.assertEqual(listed[0], f"absolute path is /zookeeper/quota{a}/zookeeper_limits")
        self.assertEqual(listed[1], f"Output quota for {a} count=5,bytes=-1")
        self.assertEqual(listed[2], f"Output stat for {a} count=2,bytes=5")
        self.assertIn("less than the existing bytes:5", self.good("setquota", "-b", "1", "-N", "7", a))
        limits = self.json("listquota", a)["limits"]
        self.assertEqual(limits, {"count": 5, "bytes": 1, "countHardLimit": 7, "byteHardLimit": None})
        self.assertIn("has a parent", self.bad("setquota", "-n", "5", a + "/b"))
        self.assertIn("has a child", self.bad("setquota", "-n", "5", self.top))
        self.assertIn("does not exist.", self.bad("setquota", "-n", "5", self.top + "/none"))
        self.assertIn("greater than zero", self.bad("setquota", "-n", "0", a))
        self.assertEqual(self.good("delquota", "-n", "-N", a), "")
        self.assertEqual(self.json("listquota", a)["limits"]["count"], None)
        self.assertEqual(self.good("delquota", a), "")
        self.assertIsNone(synced(self.client).exists(f"/zookeeper/quota{self.top}"), "what only the quota needed is gone")
        # Below a chroot the quota is still the server's.
        self.assertEqual(self.good("setquota", "-n", "3", "/a", server=self.leader + self.top), "")
        self.assertEqual(self.json("listquota", a)["limits"]["count"], 3)
        self.assertEqual(self.good("delquota", "/a", server=self.leader + self.top), "")

    def test_the_shell_in_a_terminal(self):
        history = self.ensemble.folder / "history"
        self.client.create(self.top + "/apple", b"red")
        shell = Terminal(self.leader, history)
        shell.expect(rf"\[zk: {re.escape(self.leader)}\(\w+\) 0\] ")
        shell.type("sync /\n")
        shell.expect(r"Sync is OK")
        shell.expect(r"\(CONNECTED\) 1\] ")
        # Completion: of a command, then of a path, each by one key.
        shell.type("getAllCh\t")
        shell.expect("getAllChildrenNumber")
        shell.type(f" {self.top}/ap\t")
        shell.expect("/apple")
        shell.type("\n")
        shell.expect(r"\n0\r")
        shell.expect(r"\(CONNECTED\) 2\] ")
        # An event shows while nothing is typed.
        shell.type(f"get -w {self.top}/apple\n")
        shell.expect("red")
        shell.expect(r"\(CONNECTED\) 3\] ")
        self.client.set(self.top + "/apple", b"green")
        shell.expect(f"WatchedEvent state:SyncConnected type:NodeDataChanged path:{self.top}/apple")
        # The last command comes back by the arrow.
        shell.type("\x1b[A")
        shell.expect("get -w")
        shell.type("\n")
        shell.expect("green")
        shell.expect(r"\d\] ")
        shell.type("quit\n")
        self.assertEqual(shell.end(), 0)
        self.assertIn(f"get -w {self.top}/apple", history.read_text())
        # And in another shell.
        shell = Terminal(self.leader, history)
        shell.expect(r"0\] ")
        shell.type("\x1b[A\x1b[A")
        shell.expect("get -w")
        shell.type("\n")
        shell.expect("green")
        shell.expect(r"\(CONNECTED\) 1\] ")
        shell.type("connect\n")
        shell.expect(r"\(CONNECTED\) 2\] ")
        shell.type("\x04")
        self.assertEqual(shell.end(), 0)

    def test_pasted_lines_are_separate_commands(self):
        shell = Terminal(self.leader, "")
        shell.expect(r"0\] ")
        shell.type(f"\x1b[200~create {self.top}/pasted\nquit\x1b[201~\n")
        self.assertEqual(shell.end(), 0)
        self.assertIsNone(synced(self.client).get(f"{self.top}/pasted")[0])

    def test_lines_that_are_typed_ahead_all_run(self):
        shell = Terminal(self.leader, "")
        shell.expect(r"0\] ")
        shell.type(f"create {self.top}/one\ncreate {self.top}/two\nquit\n")
        self.assertEqual(shell.end(), 0)
        self.assertEqual(sorted(synced(self.client).get_children(self.top)), ["one", "two"])

    def test_redirected_output_has_no_prompts(self):
        shell = Terminal(self.leader, "", output := self.ensemble.folder / "output")
        shell.expect(r"0\] ")
        shell.type("sync /\nquit\n")
        self.assertEqual((shell.end(), output.read_text()), (0, "Sync is OK\n"))

    def test_ctrl_c_ends_the_wait_for_a_named_pipe(self):
        os.mkfifo(pipe := self.ensemble.folder / "pipe")
        shell = Terminal(self.leader, "")
        shell.expect(r"0\] ")
        for line in f"set {self.top} -f {pipe}", f"get {self.top} -o {pipe}":
            pipe.unlink()
            os.mkfifo(pipe)
            shell.type(f"{line}\n")
            time.sleep(0.5)
            shell.type("\x03")
            shell.expect(r"interrupted(?s:.*)\d\] ")
        shell.type(f"set {self.top} -f /dev/tty\n")
        shell.expect(r"only for a single command(?s:.*)\d\] ")
        shell.type("quit\n")
        self.assertEqual(shell.end(), 1)


class Failover(OwnEnsembleTest):
    def test_ctrl_c_ends_a_command_but_not_the_shell(self):
        server = self.ensemble.leader()
        shell = Terminal(server.address, "")
        shell.expect(r"0\] ")
        shell.type("create -e /mine\n")
        shell.expect(r"1\] ")
        server.pause()
        shell.type("\x1b[200~ls -R /\ndelete /mine\x1b[201~\ndelete /mine\n")
        time.sleep(0.5)
        shell.type("\x03")
        shell.expect(r"interrupted(?s:.*)2\] ")
        server.process.send_signal(signal.SIGCONT)
        shell.type("getEphemerals\n")
        shell.expect(r"\[/mine\](?s:.*)3\] ")
        shell.type("quit\n")
        self.assertEqual(shell.end(), 0)

    def test_a_killed_server_is_left_for_another(self):
        hosts = ",".join(server.address for server in self.ensemble.servers.values())
        script = subprocess.Popen(
            [os.environ["ZEBU"], "cli", "-s", hosts],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
        )
        self.addCleanup(script.kill)
        script.stdin.write("create -e /mine x\naddWatch /mine\nsync /\n")
        script.stdin.flush()
        for want in ("Created /mine", "Sync is OK"):
            self.assertEqual(script.stdout.readline().strip(), want)
        watcher = self.ensemble.client()
        owner = watcher.exists("/mine").ephemeralOwner
        for server in list(self.ensemble.servers.values()):
            server.kill()
            time.sleep(0.5)
            server.start()
            self.ensemble.all_serve()
        # The session is the same wherever it is now, and so are its watches.
        self.assertEqual(synced(watcher).exists("/mine").ephemeralOwner, owner)
        script.stdin.write("sync /\nsync /\nset /mine y\nget /mine\nquit\n")
        out, err = script.communicate(timeout=PATIENCE)
        self.assertTrue(out.endswith("\ny\n"), (out, err))
        self.assertIn("type:NodeDataChanged path:/mine", out)


if __name__ == "__main__":
    unittest.main()
