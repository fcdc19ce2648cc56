"""Every command, flag and option of `zebu cli` does what its help says. The list comes from the program."""

import base64
import json
import os
import re
import subprocess
import time
import uuid

import pytest
from certificates import Authority
from command_line import zebu
from cryptography.x509.oid import NameOID
from ensemble import PATIENCE, Ensemble, free_ports, wait_for
from kazoo.security import make_acl, make_digest_acl, make_digest_acl_credential
from shell_user import ShellUser

BINARY = bytes(range(256)) * 800
SUPER = ["--auth", "digest:super:test"]
SETTINGS = {
    "extendedTypesEnabled": "true",
    "enforceQuota": "true",
    "reconfigEnabled": "true",
    "standaloneEnabled": "false",
    "znode.container.checkIntervalMs": 100,
    "DigestAuthenticationProvider.superDigest": make_digest_acl_credential("super", "test"),
    "4lw.commands.whitelist": "*",
}
COVERED = set()

# All of Apache ZooKeeper 3.8 and 3.9.
ZKCLI = """addauth; addWatch -m; close; config -c -w -s; connect; create -s -e -c -t; delete -v; deleteall -b;
    delquota -n -b -N -B; get -s -w -b -x; getAcl -s; getAllChildrenNumber; getEphemerals; history; listquota;
    ls -s -w -R; printwatches; quit; reconfig -s -v -file -members -add -remove; redo; removewatches -c -d -p -r -a -l;
    set -s -v -b; setAcl -s -v -R; setquota -n -b -N -B; stat -w; sync; version; whoami"""


def entries(text):
    """`ls -s; --json` has the entries `ls`, `ls -s` and `--json`."""
    lines = [line.split() for line in text.split(";")]
    return {f"{name} {flag}".strip() for name, *flags in lines for flag in ["", *flags]}


def covers(text):
    COVERED.update(entries(text))
    return lambda test: test


def test_every_entry_has_a_case():
    usages = json.loads(zebu("cli", "-s", f"127.0.0.1:{free_ports(1)[0]}", "--json", "help").stdout)["commands"]
    table = entries(";".join(" ".join([usage.split()[0], *re.findall(r"\[(-\w+)", usage)]) for usage in usages))
    options = set(re.findall(r"^ {2,6}(?:-\w, )?(--[\w-]+)", zebu("cli", "--help").stdout, re.MULTILINE))
    assert table | options == COVERED
    assert entries(ZKCLI) <= table


@pytest.fixture(scope="module")
def ensemble():
    ensemble = Ensemble("table", size=1, **SETTINGS)
    try:
        yield ensemble.start()
    finally:
        ensemble.close()


@pytest.fixture
def own():
    """Starts servers that a test may harm. Returns them with a user of the first."""
    ensembles, users = [], []

    def start(**settings):
        ensembles.append(Ensemble("table", **(SETTINGS | settings)))
        ensemble = ensembles[-1].start()
        users.append(ShellUser(ensemble[1].address, ensemble.client()))
        return ensemble, users[-1]

    yield start
    for each in users + ensembles:
        each.close()


@pytest.fixture
def sh(ensemble):
    client, top = ensemble.client(), f"/{uuid.uuid4()}"
    client.create(f"{top}/a/b", b"data", makepath=True)
    client.chroot = top
    user = ShellUser(ensemble[1].address + top, client)
    yield user
    user.close()


def watches(server):
    return int(server.monitored()["zk_watch_count"])


@covers("get -s; ls -s -R; stat; set -s; getAcl -s; setAcl -s")
@pytest.mark.parametrize(
    "line",
    ["get -s /a", "ls -s /a", "ls -Rs /a", "stat /a", "set -s /a x", "getAcl -s /a", "setAcl -sR /a ip:127.0.0.1:ra"],
)
def test_the_stat_is_printed(sh, line):
    assert sh.good(*line.split()).endswith(b"numChildren = 1\n")
    assert sh.json(*line.split())["stat"]["czxid"] == sh.client.exists("/a").czxid


@covers("create -f; set -f -b; get -o -b -x")
@pytest.mark.parametrize("value", [BINARY, b"", b"\xef\xbb\xbftext\r\n\n", b"null"], ids=len)
def test_values_travel_byte_for_byte(sh, tmp_path, value):
    source, target = tmp_path / "a value", tmp_path / "copy"
    source.write_bytes(value)
    sh.good("create", "-f", source, "/file", "world:anyone:rd")
    sh.good("create", "/pipe", "-f", "-", data=value)
    sh.good("set", "/a", "-f", "-", data=value)
    sh.good("set", "/a/b", "-b", "-f", "-", data=base64.encodebytes(value))
    sh.script(f"set / -f '{source}'", f"get /file -o {target}")

    assert [sh.client.get(path)[0] for path in ("/file", "/pipe", "/a", "/a/b", "/")] == [value] * 5
    assert (target.read_bytes(), sh.good("get", "/a", "-o", "-")) == (value, value)
    assert sh.good("get", "/a") == (value if value == BINARY else value + b"\n")
    assert base64.b64decode(sh.good("get", "-b", "/a")) == value
    rows = re.findall(r"^\|\w{8}\|([ \w]+)\|", sh.good("get", "-x", "/a").decode(), re.MULTILINE)
    assert bytes.fromhex("".join(rows)) == value


def test_a_value_that_cannot_travel_is_refused(sh, tmp_path):
    assert "can't read" in sh.bad("set", "/a/b", "-f", tmp_path / "none")
    assert "larger than 64 MiB" in sh.bad("set", "/a/b", "-f", "/dev/zero")
    assert "jute.maxbuffer" in sh.bad("set", "/a/b", "-f", "-", data=bytes(2 << 20))
    assert "-f -" in sh.bad("set", "/a/b", data=b"piped")
    assert "single command" in sh.bad(data=b"set /a/b -f -\n")
    assert sh.client.get("/a/b")[0] == b"data"

    (tmp_path / "kept").write_text("old")
    assert "does not exist" in sh.bad("get", "/none", "-o", tmp_path / "kept")
    assert (tmp_path / "kept").read_text() == "old"
    with open("/dev/full", "wb") as full:
        done = subprocess.run(sh.command("get", "/a/b"), stdout=full, stderr=subprocess.PIPE, timeout=PATIENCE)
    assert (done.returncode, b"can't write" in done.stderr) == (1, True)


def test_a_file_for_a_value_loses_nothing_else(sh, tmp_path):
    def run(script):
        return subprocess.run(["sh", "-c", script, "sh", *sh.command()], cwd=tmp_path, timeout=PATIENCE).returncode

    sh.client.set("/a", BINARY)
    (tmp_path / "file").write_text("an older text, ")
    assert run("trap '' XFSZ; ulimit -f 1; \"$@\" get /a -o file") == 1
    assert run('"$@" get /a/b -o /dev/stdout >>file') == 0
    assert (tmp_path / "file").read_text() == "an older text, data"

    for path, value in ("/a", BINARY), ("/a/b", b"data"):
        sh.good("get", path, "-o", tmp_path / "file")
        assert (tmp_path / "file").read_bytes() == value


def test_standard_input_is_left_to_the_calling_loop(sh):
    loop = 'while read name; do "$@" create "/a/$name" && "$@" set "/a/$name" - || exit; done'
    subprocess.run(["sh", "-c", loop, "sh", *sh.command()], input=b"x\ny\n", check=True, timeout=PATIENCE)
    assert [sh.client.get(path)[0] for path in ("/a/x", "/a/y")] == [b"-", b"-"]
    assert sh.start("create", "/open").process.wait(PATIENCE) == 0


def test_scripts_are_read_as_editors_save_them(sh):
    assert sh.good(data=b"\xef\xbb\xbfget /a/b\r\n# caf\xe9\r\nls /a\r\n") == b"data\n[b]\n"
    assert "line 1 of the script is not UTF-8" in sh.bad(data="ls /\n".encode("utf-16"))


@covers("create -s -e -c -t; getEphemerals; close; connect")
def test_kinds_of_znodes(sh):
    sh.script("create -c /c", "create /c/x", "delete /c/x", "create -t 1 /t")
    wait_for("they are deleted", lambda: sh.client.get_children("/") == ["a"])

    shell = sh.start()
    assert shell.ask("create -se /a/e-")["path"] == "/a/e-0000000001"
    assert shell.ask("getEphemerals /a")["ephemerals"] == ["/a/e-0000000001"]
    assert shell.ask("getEphemerals /b")["ephemerals"] == []
    shell.ask("close")
    assert sh.client.get_children("/a") == ["b"]
    shell.ask(f"connect {sh.server}/a")
    assert shell.ask("ls /")["children"] == ["b"]


@covers("create -p")
def test_parents_are_created(sh):
    assert "create -p" in sh.bad("create", "/a/x/y/z")
    sh.client.set_acls("/", [make_acl("world", "anyone", read=True)])
    sh.good("create", "-p", "/a/x/y/z", "data", "world:anyone:r")
    assert [sh.client.get(path)[0] for path in ("/a/x/y", "/a/x/y/z")] == [None, b"data"]
    assert sh.good("create", "-pse", "/a/queue/") == b"Created /a/queue/0000000000\n"
    assert sh.client.get_children("/a/queue") == []
    assert "already exists" in sh.bad("create", "-p", "/a/x")

    sh.server += "/a/new/root"
    sh.good("create", "-p", "/z")
    assert sh.client.exists("/a/new/root/z")


@covers("set -v; delete -v; setAcl -v")
@pytest.mark.parametrize(
    "line", ["set /a/b x", "delete /a/b", "setAcl /a/b world:anyone:ra", "setAcl -R /a world:anyone:ra"]
)
def test_a_version_is_a_condition(sh, line):
    before = sh.client.exists("/a/b")
    assert "version No is not valid" in sh.bad(*line.split(), "-v", 7)
    assert sh.client.exists("/a/b") == before
    sh.good(*line.split(), "-v", 0)
    assert sh.client.exists("/a/b") != before


@covers("deleteall -b")
@pytest.mark.parametrize(("batch", "transactions"), [(1000, 1), (2, 3), (1, 5), (0, 5), (-1, 5)])
def test_deleteall_makes_batches(sh, batch, transactions):
    shell = sh.start()
    before = [shell.ask(f"create /a/b/{name}") for name in "xyz"][-1]["stat"]["czxid"]
    assert shell.ask(f"deleteall /a -b {batch}")["deleted"] == 5
    assert (sh.client.get_children("/"), sh.client.exists("/").pzxid - before) == ([], transactions)


def test_deleteall_leaves_the_root_alone(sh, ensemble):
    sh.server = ensemble[1].address
    assert "nothing was deleted" in sh.bad("deleteall", "/", "-b", 0)
    assert sh.client.exists("/a/b")


@covers("setAcl -R; ls -R; largest -n; getAllChildrenNumber; addauth; whoami; --auth")
def test_subtrees_with_parts_that_may_not_be_read(sh):
    sh.client.create("/a/secret/big", bytes(500), makepath=True)
    sh.client.set_acls("/a/secret", [make_digest_acl("me", "pw", all=True), make_acl("world", "anyone", admin=True)])
    me = ["--auth", "digest:me:pw"]
    assert sh.script("addauth digest me:pw", "ls /a/secret", "getAllChildrenNumber /")[:2] == ["[big]", "4"]
    assert {"scheme": "digest", "user": "me"} in sh.json("whoami", *me)["identities"]

    whole = sh.json("largest", "-n", 2, *me)
    assert (whole["znodes"], whole["bytes"], whole["unreadable"]) == (5, 504, [])
    assert [(row["path"], row["bytes"]) for row in whole["byBytes"]] == [("/a", 504), ("/a/secret/big", 500)]
    assert whole["byChildren"][0] == {"path": "/a", "bytes": 504, "znodes": 4, "children": 2}

    for line, shown in (("largest", b"at least 4 znodes with 4 bytes"), ("ls -R /", b"/a/b\n"), ("deleteall /a", b"")):
        done = sh.run(*line.split())
        assert (done.returncode, shown in done.stdout, b"permission : /a/secret" in done.stderr) == (1, True, True)
    assert sh.client.exists("/a/b")

    assert "what is below was not changed" in sh.bad("setAcl", "-R", "/a", "world:anyone:a")
    assert sh.json("setAcl", "-R", "/a", "world:anyone:ra")["changed"] == 4
    assert sh.json("getAcl", "/a/secret/big")["acl"] == [{"scheme": "world", "id": "anyone", "perms": "ra"}]


WATCHES = [
    ("get -w /a/b", "NodeDeleted", "/a/b"),
    ("get /a/b true", "NodeDeleted", "/a/b"),
    ("stat -w /a/b", "NodeDeleted", "/a/b"),
    ("ls -w /a", "NodeChildrenChanged", "/a"),
    ("ls -R -w /", "NodeDeleted", "/a/b"),
    ("addWatch /", "NodeDeleted", "/a/b"),
    ("addWatch -m PERSISTENT /a", "NodeChildrenChanged", "/a"),
]


@covers("get -w; stat -w; ls -w; addWatch -m")
@pytest.mark.parametrize("is_single", [False, True])
@pytest.mark.parametrize(("line", "kind", "path"), WATCHES)
def test_events_are_printed_when_they_arrive(sh, line, kind, path, is_single):
    shell = sh.start(*line.split()) if is_single else sh.start()
    assert (shell.next() if is_single else shell.ask(line))["command"] == line.split()[0]
    sh.client.delete("/a/b")
    assert shell.event() == (kind, path)

    if line.startswith("addWatch"):
        sh.client.create("/a/b")
        assert shell.event()[1] == path
    elif is_single:
        assert shell.process.wait(PATIENCE) == 0


def test_a_watch_does_not_wait_for_servers_that_are_gone(own):
    ensemble, sh = own(size=1)
    shell = sh.start("addWatch", "/", "--timeout", 1000)
    shell.next()
    sh.client.stop()
    ensemble[1].kill()
    assert shell.process.wait(PATIENCE) == 1
    assert "the watch has ended" in shell.process.stderr.read()


@covers("removewatches -c -d -p -r -a; printwatches")
@pytest.mark.parametrize(
    ("watch", "flags"),
    [("ls -w", "-c"), ("get -w", "-d"), ("addWatch -m PERSISTENT", "-p"), ("addWatch", "-r"), ("get -w", "-a")],
)
def test_watches_are_removed_by_kind(sh, watch, flags):
    others = [flag for flag in ("-c", "-d", "-p", "-r") if flag != flags and flags != "-a"]
    change = ["delete /a/b", "create /a/b"]
    if others:
        done = sh.run(data="\n".join([f"{watch} /a/b", f"-removewatches /a/b {' '.join(others)}", *change]).encode())
        assert (b"No such watch" in done.stderr, b"NodeDeleted" in done.stdout) == (True, True)
    assert "WATCHER::" not in sh.script(f"{watch} /a/b", f"removewatches /a/b {' '.join(others)} {flags}", *change)
    assert "WATCHER::" not in sh.script("printwatches off", f"{watch} /a/b", *change)


@covers("removewatches -l")
def test_a_watch_is_removed_without_a_server(own):
    ensemble, sh = own(size=1)
    shell = sh.start()
    shell.ask("addWatch /")
    ensemble[1].kill()
    assert shell.ask("removewatches / -l")["ok"]
    ensemble.start()
    assert shell.ask("create /a")["command"] == "create"


@covers("setquota -n -b -N -B; listquota; delquota -n -b -N -B")
def test_each_limit_of_a_quota_is_set_and_removed(sh):
    fields = {"-n": "count", "-b": "bytes", "-N": "countHardLimit", "-B": "byteHardLimit"}
    limits = dict.fromkeys(fields.values())
    for number, (flag, field) in enumerate(fields.items(), 10):
        sh.good("setquota", flag, number, "/a")
        limits[field] = number
        assert sh.json("listquota", "/a")["limits"] == limits
    assert sh.json("listquota", "/a")["used"] == {"count": 2, "bytes": 4}
    assert "Quota has exceeded" in sh.bad("set", "/a", "x" * 20)

    for flag, field in fields.items():
        sh.good("delquota", flag, "/a")
        limits[field] = None
        assert sh.json("listquota", "/a")["limits"] == limits
    sh.good("delquota", "/a")
    assert "does not exist" in sh.bad("listquota", "/a")


@covers("config -c -w -s; reconfig -s -v -file -members -add -remove")
def test_members_are_shown_and_changed(own, tmp_path):
    ensemble, sh = own(size=3, observers=2)
    lines = [f"server.{s.id}=127.0.0.1:{s.quorum_port}:{s.election_port}:{'observer' if s.id > 1 else 'participant'}"
             f";{s.address}" for s in ensemble.servers.values()]  # fmt: skip

    def members(*words):
        return re.findall(r"server\.(\d)", sh.json("reconfig", *words, *SUPER)["config"])

    watcher = sh.start("config", "-w")
    version = watcher.next()["version"]
    assert "version No is not valid" in sh.bad("reconfig", "-v", "abc", "-remove", 2, *SUPER)
    assert members("-v", version, "-remove", 2, "-remove", 3) == ["1"]
    assert watcher.event() == ("NodeDataChanged", "/zookeeper/config")
    assert members("-add", lines[1], "-add", lines[2]) == ["1", "2", "3"]
    assert members("-members", ",".join(lines[:2])) == ["1", "2"]

    (tmp_path / "zoo.cfg").write_text("\r\n".join([lines[0], "tickTime=1", lines[2].replace(":", r"\:")]), "utf-8-sig")
    assert members("-file", tmp_path / "zoo.cfg") == ["1", "3"]
    assert sh.good("config", "-c").split()[1].decode() == f"{ensemble[1].address},{ensemble[3].address}"
    for words in (["config"], ["reconfig", "-remove", 3, *SUPER]):
        assert sh.good(*words, "-s").endswith(b"numChildren = 0\n")


@pytest.mark.parametrize("value", ["-h", "--help", "--version"])
def test_a_value_like_an_option_is_stored_or_fails(sh, value):
    sh.good("create", "/value", "old")
    assert "unknown flag" in sh.bad("set", "/value", value)
    sh.good("set", "/value", "--", value)
    assert sh.good("get", "/value").decode().strip() == value


def test_a_server_without_sasl_is_named_as_a_cause(sh, tmp_path):
    (tmp_path / "password").write_text("secret")
    assert "SASL provider" in sh.bad("--sasl-user", "ann", "--sasl-password-file", tmp_path / "password", "ls", "/")


def test_no_event_follows_exact_data(sh):
    assert "prints only the data" in sh.bad("get", "-w", "/", "-o", "-")


@covers("help; history; redo; quit; sync; version; --help; --version")
def test_commands_of_the_shell_itself(sh):
    lines = sh.script("sync /", "redo 0", "history", "quit", "delete /a/b")
    assert lines == ["Sync is OK", "Sync is OK", "0 - sync /", "1 - sync /", "2 - history"]
    assert len(sh.script(*["printwatches on"] * 20, "history")) == 11
    assert sh.good("help", "ls") == sh.good("ls", "--help") == sh.good("ls", "-?")
    assert sh.good("help") in sh.good("--help")
    assert sh.json("version")["version"] in sh.good("--version").decode()
    for typed, meant in (("craete", "create"), ("getacl", "getAcl"), ("rm", "delete")):
        assert f'did you mean "{meant}"' in sh.bad(typed, "/a")


def test_connect_works_after_credentials_were_refused(sh):
    assert sh.run("--keep-going", data=b"addauth nonsense x\nconnect\nls /a\n").stdout == b"[b]\n"


@covers("--server; --json")
@pytest.mark.parametrize("option", ["-s", "--server", "-server"])
@pytest.mark.parametrize("line", ["ls /a", "get -s /a", "create /a/c x", "set /a x", "sync /a", "largest"])
def test_options_may_follow_the_command(sh, line, option):
    done = zebu("cli", *line.split(), option, sh.server, "--json", "--log", "off")
    assert (done.stderr, json.loads(done.stdout)["command"]) == ("", line.split()[0])


@covers("--timeout")
def test_the_timeout_is_requested_for_the_session(sh, ensemble):
    sh.start("--timeout", 4321).ask("sync /")
    assert "to=4321," in ensemble[1].four_letters("cons")


@covers("--wait-for-connection")
def test_a_server_that_starts_later_is_waited_for(own):
    ensemble, sh = own(size=1)
    sh.client.stop()
    ensemble[1].kill()
    sh.good("version")
    assert "no server" in sh.bad("sync", "/")
    began = time.monotonic()
    assert "connection refused" in sh.bad("version", "--wait-for-connection", "--timeout", 700)
    assert time.monotonic() - began >= 0.7

    shell = sh.start("--wait-for-connection")
    assert "connection refused" in json.loads(shell.process.stderr.readline())["waiting"]["message"]
    ensemble.start()
    assert shell.ask("sync /")["ok"]


def test_connect_waits_for_its_server_too(sh):
    script = f"connect 127.0.0.1:{free_ports(1)[0]}\n".encode()
    began = time.monotonic()
    assert "connection refused" in sh.bad("--wait-for-connection", "--timeout", 1500, data=script)
    assert time.monotonic() - began >= 1.5


@covers("--stop-on-error; --keep-going")
@pytest.mark.parametrize("wrong", ["get /none", "craete /x", 'set /a "open', "addauth nonsense secret"])
def test_a_script_stops_at_its_first_error(sh, wrong):
    script = f"# comment\n\ncreate /before\n{wrong}\nconnect\ncreate /after\n".encode()
    said = sh.bad(data=script)
    assert ("line 4 of the script has failed" in said, "secret" in said) == (True, False)
    assert sorted(sh.client.get_children("/")) == ["a", "before"]

    assert "line 3 of the script has failed" in sh.bad("--keep-going", data=script)
    assert sh.client.exists("/after")
    assert sh.good("--stop-on-error", data=b"ls /a\nsync /\n") == b"[b]\nSync is OK\n"


def test_a_line_with_a_dash_may_get_an_error_from_the_server(sh):
    assert sh.run(data=b"# first\r-create /a\r- rmr /none\rcreate /after\r").returncode == 0
    assert sh.client.exists("/after")
    for script in [b"-craete /b", b"close\n-create /b", f"connect 127.0.0.1:{free_ports(1)[0]}\n-create /b".encode()]:
        assert "of the script has failed" in sh.bad(data=script)


@covers("--log")
def test_the_log_shows_why_a_server_is_not_used(sh):
    sh.server = f"127.0.0.1:{free_ports(1)[0]}"
    assert "can't use this server" not in sh.bad("ls", "/")
    assert "can't use this server" in sh.bad("ls", "/", "--log", "debug")


@covers("--auth-file")
def test_a_login_is_read_from_a_file(sh, tmp_path):
    (tmp_path / "login").write_text("\ufeffdigest:me:two words\r\n")
    sh.good("create", "/mine", "data", "auth::cdrwa", "--auth-file", tmp_path / "login")
    assert sh.good("get", "/mine", "--auth", "digest:me:two words") == b"data\n"
    assert "Insufficient permission" in sh.bad("get", "/mine")


@covers("--read-only")
def test_a_server_without_a_quorum_is_read_on_request(own):
    ensemble, sh = own(size=2, **{"readonlymode.enabled": "true", "localSessionsEnabled": "true"})
    sh.client.stop()
    ensemble[2].kill()
    wait_for("it is read-only", lambda: ensemble[1].four_letters("isro") == "ro")
    assert sh.json("stat", "/", "-r")["stat"]["numChildren"] == 1
    assert "no server" in sh.bad("stat", "/", "--timeout", 500)


@covers("--kerberos; --server-principal")
def test_kerberos_without_a_ticket_fails(own, tmp_path, monkeypatch):
    """Logins that succeed need a KDC, and are in native/compat/kerberos."""
    (tmp_path / "krb5.conf").write_text("[libdefaults]\ndefault_realm = ZEBU.TEST\ndns_lookup_kdc = false\n")
    monkeypatch.setenv("KRB5_CONFIG", str(tmp_path / "krb5.conf"))
    monkeypatch.setenv("KRB5CCNAME", str(tmp_path / "empty"))
    _, sh = own(size=1)
    error = sh.bad("--kerberos", "--server-principal", "zk/localhost", "ls", "/")
    assert "kinit" in error or "libgssapi-krb5-2" in error


@covers("--ca; --cert; --key; --key-password-file; --insecure-no-hostname; --client-configuration")
@covers("--jaas; --sasl-user; --sasl-password-file")
def test_options_for_tls_and_sasl(own, tmp_path):
    def file(name, text):
        (tmp_path / name).write_text(text)
        return tmp_path / name

    authority, (port,) = Authority(tmp_path), free_ports(1)
    store, _ = authority.issue("server", (NameOID.COMMON_NAME, "server"), hosts=["elsewhere.invalid"])
    mine, _ = authority.issue("me", (NameOID.COMMON_NAME, "me"), password="secret")
    module = "org.apache.zookeeper.server.auth.DigestLoginModule required"
    users = f'Server {{ {module} user_bob="secret"; }};\nClient {{ {module} username="bob" password="secret"; }};\n'
    jaas, password = file("jaas", users), file("password", "\ufeffsecret\r\n")
    tls = {"ssl.keyStore.location": store, "ssl.trustStore.location": authority.path}
    sasl = {"java.security.auth.login.config": jaas}
    _, sh = own(size=1, secureClientPort=port, secureClientPortAddress="127.0.0.1", **tls, **sasl)

    for options in (["--jaas", jaas], ["--sasl-user", "bob", "--sasl-password-file", password]):
        assert b"sasl: bob" in sh.good("whoami", *options)

    sh.server = f"127.0.0.1:{port}"
    with open(mine) as pem:
        cert = file("cert", re.search("-+BEGIN CERT.*CERTIFICATE-+\n", pem.read(), re.DOTALL)[0])
    options = ["--ca", authority.path, "--cert", cert, "--key", mine, "--key-password-file", password]
    assert "TLS handshake failed" in sh.bad("whoami", *options)
    assert b"x509: CN=me" in sh.good("whoami", *options, "--insecure-no-hostname")

    java = tls | {"client.secure": "true", "ssl.hostnameVerification": "false"}
    properties = file("client", "".join(f"zookeeper.{key}={value}{os.linesep}" for key, value in java.items()))
    assert b"x509: CN=server" in sh.good("whoami", "-client-configuration", properties)
