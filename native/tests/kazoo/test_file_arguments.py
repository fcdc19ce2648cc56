"""Every argument of every command that names a file: with `-`, with a pipe, and with a file that is far too large."""

import functools
import json
import os
import pathlib
import re
import resource
import shlex
import struct
import subprocess

import pytest
from backups import ADMIN, admin_port
from command_line import zebu
from ensemble import PATIENCE, Ensemble

MEMORY_CAP = 256 << 20
FILE_NAME = re.compile(r"FILE|DIR|ZOO_CFG|CONFIG|OTHER|^SECOND$|PATH")
# These name znodes or URLs.
NO_FILES = {"--root", "--path", "--command-url", "recipe PATH"}

# What an argument is, a command line with X in its place, and what that says about a huge file.
READ, WRITTEN, FOLDER = "read", "written", "folder"
LIMIT, NO_SNAPSHOT, NO_RECORDING = "larger than", "ZKSN", "not a recording"
ARGUMENTS = {
    "demo --data": (FOLDER, "demo --data X"),
    "demo --lab": (FOLDER, "demo --lab X"),
    "bench --json": (WRITTEN, "bench create -s CLIENT --json X --duration 1 --warm-up 0 --rounds 1"),
    "init DIR": (FOLDER, "init X"),
    "init --join": (READ, "init new --id 2 --join X", LIMIT),
    "init --ca": (READ, "init new --secure --ca X --cert BACKUP", LIMIT),
    "init --secrets-from": (FOLDER, "init new --secrets-from X"),
    "init --data-dir": (FOLDER, "init new --data-dir X"),
    "init --log-dir": (FOLDER, "init new --log-dir X"),
    "init --session-secret-file": (READ, "init new --session-secret-file X", "more than"),
    "serve CONFIG": (READ, "serve X", LIMIT),
    "check ZOO_CFG": (READ, "check X", LIMIT),
    "cert --server": (READ, "cert show -s X", LIMIT),
    "cert issue --output": (FOLDER, "cert issue app --output X"),
    "migrate check CONF_DIR": (READ, "migrate check X", LIMIT),
    "migrate java-home DIR": (FOLDER, "migrate java-home X"),
    "migrate java-home --java": (FOLDER, "migrate java-home new --java X"),
    "member add --output": (WRITTEN, "member add zk4 -s CLIENT --output X"),
    "probe CONFIG": (READ, "probe X", LIMIT),
    "backup FILE": (WRITTEN, "backup X -s ADMIN"),
    "backup --from": (READ, "backup new --from X", LIMIT),
    "backup --log-dir": (FOLDER, "backup new --from CONFIG --log-dir X"),
    "restore FILE": (READ, "restore --dry-run --replace X STOPPED", NO_SNAPSHOT),
    "restore CONFIG": (READ, "restore BACKUP X", LIMIT),
    "restore --log-dir": (FOLDER, "restore CONFIG STOPPED --log-dir X"),
    "data verify ZOO_CFG|DATADIR": (READ, "data verify X", LIMIT),
    "data verify --log-dir": (FOLDER, "data verify CONFIG --log-dir X"),
    "data accept ZOO_CFG": (READ, "data accept X", LIMIT),
    "data reset ZOO_CFG": (READ, "data reset X", LIMIT),
    "data move-log ZOO_CFG": (READ, "data move-log X new", LIMIT),
    "data move-log DIR": (FOLDER, "data move-log STOPPED X"),
    "data move-log --from": (FOLDER, "data move-log STOPPED new --from X"),
    "log dump FILE|DIR|ZOO_CFG": (READ, "log dump X", None),
    "log verify FILE|DIR|ZOO_CFG": (READ, "log verify X", None),
    "log cut FILE": (READ, "log cut X --after 1", None),
    "snapshot dump FILE": (READ, "snapshot dump X", NO_SNAPSHOT),
    "snapshot verify FILE|DIR|ZOO_CFG": (READ, "snapshot verify X", NO_SNAPSHOT),
    "snapshot diff FILE": (READ, "snapshot diff X BACKUP", NO_SNAPSHOT),
    "snapshot diff OTHER": (READ, "snapshot diff BACKUP X", NO_SNAPSHOT),
    "purge ZOO_CFG|DATADIR": (READ, "purge X", LIMIT),
    "purge --log-dir": (FOLDER, "purge CONFIG --log-dir X"),
    "lab FILE": (READ, "lab X", LIMIT),
    "lab --recording": (READ, "lab --recording X", NO_RECORDING),
    "lab --data": (READ, "lab --data X", LIMIT),
    "lab --lab": (FOLDER, "lab --lab X"),
    "lab --export": (FOLDER, "lab --export X"),
    "explore FILE|PRESET": (READ, "explore X", LIMIT),
    "explore SECOND": (READ, "explore CONFIG X", LIMIT),
    "replay FILE|DIR": (READ, "replay X", NO_RECORDING),
    "scenario run FILE|NAME": (READ, "scenario run X", LIMIT),
    "sim --save": (FOLDER, "sim --save X"),
    "man DIR": (FOLDER, "man X"),
    # All commands that connect to servers share these.
    "--server": (READ, "status -s X", LIMIT),
    "--ca": (READ, "cli --ca X ls /", LIMIT),
    "--cert": (READ, "cli --ca AUTHORITY --cert X ls /", LIMIT),
    "--key": (READ, "cli --ca AUTHORITY --cert AUTHORITY --key X ls /", LIMIT),
    "--key-password-file": (READ, "cli --ca AUTHORITY --cert AUTHORITY --key-password-file X ls /", LIMIT),
    "--client-configuration": (READ, "cli --client-configuration X ls /", LIMIT),
    "--auth-file": (READ, "cli --auth-file X ls /", LIMIT),
    "--jaas": (READ, "cli --jaas X ls /", LIMIT),
    "--sasl-password-file": (READ, "cli --sasl-user app --sasl-password-file X ls /", LIMIT),
    # The shell has its own table of commands.
    "cli set -f": (READ, "cli -s CLIENT set /a -f X", LIMIT),
    "cli get -o": (WRITTEN, "cli -s CLIENT get /a -o X"),
    "cli reconfig -file": (READ, "cli -s CLIENT reconfig -file X", LIMIT),
}

# The arguments that take `-`: what they get on standard input, or how their standard output begins.
STREAMS_IN = {
    "init --join": "JOIN",
    "restore FILE": "BACKUP",
    "snapshot dump FILE": "BACKUP",
    "snapshot verify FILE|DIR|ZOO_CFG": "BACKUP",
    "snapshot diff FILE": "BACKUP",
    "snapshot diff OTHER": "BACKUP",
    "scenario run FILE|NAME": "SCENARIO",
    "cli set -f": "SCENARIO",
}
STREAMS_OUT = {"bench --json": b"{", "backup FILE": b"ZKSN", "cli get -o": b"{"}


def file_arguments(*command):
    """The arguments in the help of a command and its subcommands that name files."""
    text = zebu(*command, "-h").stdout
    for value in re.findall(r"^  [<\[]([^>\]]+)", text.partition("Arguments:")[2].partition("Options:")[0], re.M):
        # A list of servers is the same as --server.
        if FILE_NAME.search(value):
            yield " ".join(command), "--server" if "HOST" in value else value.removesuffix("|-")
    for option, value in re.findall(r"^ +(?:-\w, )?(--[\w-]+) <([^>]+)>", text, re.M):
        if FILE_NAME.search(value):
            yield " ".join(command), "--server" if "HOST" in value else option

    listing = text.partition("Commands:")[2].partition("Options:")[0] if command else text.partition("Try and")[2]
    for name in re.findall(r"^  ([a-z][a-z-]+)  ", listing if command != ("cli",) else "", re.M):
        if name != "help":
            yield from file_arguments(*command, name)


def test_the_table_has_every_argument():
    def entry(command, argument):
        names = [f"{command} {argument}", f"{command.split()[0]} {argument}", argument]
        return next((name for name in names if name in ARGUMENTS or name in NO_FILES), names[0])

    found = {entry(*argument) for argument in file_arguments()} - NO_FILES
    assert found == {name for name in ARGUMENTS if not name.startswith("cli ")}


@pytest.fixture(scope="module")
def values(tmp_path_factory):
    """What the capital words in the command lines stand for."""
    folder, ensemble = tmp_path_factory.mktemp("files"), Ensemble("files", size=1, **ADMIN)
    try:
        server = ensemble.start()[1]
        scenario = {"name": "a", "title": "a", "world": {}, "steps": [{"do": {"run": {"ms": 1}}}]}
        (folder / "scenario.json").write_text(json.dumps(scenario))
        ensemble.client().create("/a", b"{}")
        admin = f"127.0.0.1:{admin_port(server)}"
        for words in [
            ["backup", folder / "backup", "-s", admin],
            ["init", folder / "stopped"],
            ["init", folder / "first", "--servers", "localhost,127.0.0.2,127.0.0.3", "--id", 1, "--secure"],
        ]:
            assert zebu(*words).returncode == 0, words
        yield {
            "CLIENT": server.address,
            "ADMIN": admin,
            "CONFIG": server.config,
            "BACKUP": folder / "backup",
            "STOPPED": folder / "stopped",
            "JOIN": folder / "first/ensemble.join",
            "AUTHORITY": folder / "first/ca.pem",
            "SCENARIO": folder / "scenario.json",
        }
    finally:
        ensemble.close()


def run(line, values, folder, **options):
    words = [str(values.get(word, word)) for word in shlex.split(line)]
    options = {"input": b"", "stdout": subprocess.PIPE, "stderr": subprocess.PIPE, **options}
    return subprocess.run([os.environ["ZEBU"], *words], cwd=folder, timeout=PATIENCE, check=False, **options)


@pytest.mark.parametrize("name", ARGUMENTS)
def test_a_dash_is_a_stream_or_is_refused(name, values, tmp_path):
    line, given = ARGUMENTS[name][1], {**values, "X": "-"}
    if name in STREAMS_IN:
        done = run(line, given, tmp_path, input=values[STREAMS_IN[name]].read_bytes())
        assert done.returncode == 0, done.stderr
    elif name in STREAMS_OUT:
        done = run(line, given, tmp_path)
        assert (done.returncode, done.stdout.startswith(STREAMS_OUT[name])) == (0, True), done.stderr
    else:
        assert run(line, given, tmp_path).returncode != 0
    assert not (tmp_path / "-").exists()


@pytest.mark.parametrize("name", STREAMS_OUT)
def test_output_that_is_lost_is_a_failure(name, values, tmp_path):
    line = ARGUMENTS[name][1]
    with open("/dev/full", "wb") as full:
        assert run(line, {**values, "X": "-"}, tmp_path, stdout=full).returncode != 0
    assert run(line, {**values, "X": "missing/file"}, tmp_path).returncode != 0


@pytest.mark.parametrize("name", [name for name, (kind, *_) in ARGUMENTS.items() if kind == READ])
def test_a_pipe_with_other_data_is_a_failure(name, values, tmp_path):
    done = run(ARGUMENTS[name][1], {**values, "X": "/dev/stdin"}, tmp_path, input=b"\xff\0 no such file\n")
    assert (done.returncode != 0) == (name != "cli set -f"), done.stdout
    run("cli -s CLIENT set /a {}", values, tmp_path)


def refusal(line, values, folder):
    """What a command says that must fail at once and with little memory."""
    cap = functools.partial(resource.setrlimit, resource.RLIMIT_DATA, (MEMORY_CAP, MEMORY_CAP))
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    done = run(line, values, folder, preexec_fn=cap)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    # Other tests share the machine, so the time on the clock says little.
    assert after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime < 2
    assert done.returncode in (1, 2, 78), done.stderr
    return (done.stdout + done.stderr).decode()


def huge_file(path: pathlib.Path, start=b""):
    path.write_bytes(start)
    os.truncate(path, 2 << 30)
    return path


@pytest.mark.parametrize("name", [name for name, (_, _, *said) in ARGUMENTS.items() if said and said[0]])
def test_a_huge_file_is_refused_at_once(name, values, tmp_path):
    _, line, expected = ARGUMENTS[name]
    assert expected in refusal(line, {**values, "X": huge_file(tmp_path / "huge")}, tmp_path)
    refusal(line, {**values, "X": "/dev/zero"}, tmp_path)


TLS = "secureClientPort=1\nssl.clientAuth=none\nssl.keyStore.location="
NAMED_IN_CONFIGURATION = {
    "myid": "initLimit=5\nsyncLimit=5\nserver.1=localhost:1:2\nserver.2=localhost:3:4\nserver.3=localhost:5:6",
    "java.env": "",
    "members": "dynamicConfigFile=members",
    "jaas": "java.security.auth.login.config=jaas",
    "secret": "sessionSecretFile=secret",
    "store": f"{TLS}store",
    "password": f"{TLS}store\nssl.keyStore.passwordPath=password",
}


@pytest.mark.parametrize("name", NAMED_IN_CONFIGURATION)
def test_a_huge_file_of_a_configuration_is_refused_at_once(name, tmp_path):
    (tmp_path / "zoo.cfg").write_text(f"dataDir={tmp_path}\nclientPort=2181\n{NAMED_IN_CONFIGURATION[name]}\n")
    huge_file(tmp_path / name)
    assert re.search("larger than|more than", refusal("check zoo.cfg", {}, tmp_path))


def scenario(world, *steps):
    return json.dumps({"name": "a", "title": "a", "world": world, "steps": [{"do": step} for step in steps]}).encode()


SNAPSHOT = b"ZKSN" + struct.pack(">iq", 2, -1)
FOR_EVER = {"until": {"condition": {"serving": 1}, "within_ms": 2_000_000_000}}
DEMANDS = {
    "settings": ("check X", b"a=b\n" * 200_000, "more than 10000 settings"),
    "voters": ("scenario run X", scenario({"servers": 1_000_000}), "world.servers"),
    "observers": ("scenario run X", scenario({"observers": 2_000_000_000}), "world.observers"),
    "time": ("scenario run X", scenario({}, *[{"run": {"ms": 3_600_000}}] * 25), "tep 25"),
    "wait": ("scenario run X", scenario({}, FOR_EVER), "within_ms"),
    "events": ("scenario run X", scenario({}, {"events": 2_000_000_000}), "events"),
    "sessions": ("snapshot verify X", SNAPSHOT + struct.pack(">i", 100_000_000), "unreasonable count"),
    "acls": ("snapshot verify X", SNAPSHOT + struct.pack(">ii", 0, 100_000_000), "unreasonable count"),
    "znode": ("snapshot verify X", SNAPSHOT + struct.pack(">iiii", 0, 0, 0, 2_000_000_000), "unreasonable length"),
}


@pytest.mark.parametrize("name", DEMANDS)
def test_a_file_that_asks_for_too_much_is_refused_at_once(name, tmp_path):
    line, content, expected = DEMANDS[name]
    (tmp_path / "file").write_bytes(content)
    assert expected in refusal(line, {"X": "file"}, tmp_path)
