"""Generates zoo.cfg files as templates and people write them.

A file has random members, settings and layout, and at most one *oddity*: a line at the edge of what a parser takes.
With only one, a difference that the manual allows can't hide another.
"""

import dataclasses
import pathlib
import random
from collections.abc import Iterator

from configuration_differences import Difference
from ensemble import free_ports
from manual import documented_keys

# The numbers that a server shows in `conf`, with usual values.
NUMBERS = {
    "tickTime": (500, 2000),
    "initLimit": (5, 10),
    "syncLimit": (2, 5),
    "maxClientCnxns": (0, 60),
    "minSessionTimeout": (-1, 1000),
    "maxSessionTimeout": (-1, 90000),
    "clientPortListenBacklog": (-1, 50),
}
# Apache's server takes these as Java properties.
PROPERTY_NUMBERS = ("snapCount", "preAllocSize", "globalOutstandingLimit", "maxCnxns", "commitLogCount")
SWITCHES = ("quorumListenOnAllIPs", "localSessionsEnabled", "syncEnabled", "reconfigEnabled", "portUnification")
# The switches that must not be empty.
PROTECTIONS = {
    "admin.forceHttps",
    "admin.needClientAuth",
    "audit.enable",
    "client.certReload",
    "digest.enabled",
    "enforce.auth.enabled",
    "enforceQuota",
    "fips-mode",
    "sessionRequireClientSASLAuth",
    "sslQuorumReloadCertFiles",
} | {
    prefix + name
    for prefix in ("ssl.", "ssl.quorum.")
    for name in ("clientHostnameVerification", "crl", "hostnameVerification", "ocsp")
}

# In these forms, H is a host, Q and E are the ports between servers, C is the client port, and R is the role.
SERVER_FORMS = ("{H}:{Q}:{E}:{R}", "{H}:{Q}:{E}:{R};{C}", "{H}:{Q}:{E}:{R};0.0.0.0:{C}")
VOTER_FORMS = ("{H}:{Q}:{E}", "{H}:{Q}:{E};{C}")
HOSTS = ("127.0.0.1", "localhost", "[::1]")

# Lists of ensembles, each with the roles of its members.
Ensembles = tuple[tuple[str, ...], ...]
STANDALONE = ((),)
SERVING_ALONE = (*STANDALONE, ("participant",), ("participant", "observer"))
THREE = (("participant", "participant", "participant"),)
WITH_OBSERVER = (("participant", "participant", "participant", "observer"),)


@dataclasses.dataclass(frozen=True)
class Oddity:
    """Lines that replace those of their keys. Values may have the letters of `SERVER_FORMS`."""

    lines: dict[str, str]
    # With this, the parsers may disagree.
    difference: Difference | None = None
    # The file describes one of these. A server shows most values only if it serves.
    ensembles: Ensembles = SERVING_ALONE
    # Whether a server can be started with it, to see the values.
    is_started: bool = True
    has_byte_order_mark: bool = False


NO_ODDITY = Oddity({}, ensembles=SERVING_ALONE + THREE + WITH_OBSERVER)


def oddities() -> Iterator[Oddity]:
    yield from empty_values()
    yield from numbers()
    yield from switches_and_case()
    yield from server_lines()
    yield from groups()
    yield Oddity({"tickTime": "1234"}, Difference.BYTE_ORDER_MARK, has_byte_order_mark=True)
    yield Oddity({"# A comment": "comes first"}, has_byte_order_mark=True)


def empty_values() -> Iterator[Oddity]:
    differences = dict.fromkeys(("dataDir", "dataLogDir", "sessionSecretFile"), Difference.NEEDS_VALUE)
    differences |= dict.fromkeys(PROTECTIONS, Difference.EMPTY_PROTECTION)
    for key in documented_keys():
        # With some of these, a server would open its default ports.
        yield Oddity({key: ""}, differences.get(key), is_started=False)


def numbers() -> Iterator[Oddity]:
    for key in NUMBERS:
        usual = NUMBERS[key][-1]
        for form in (f"+{usual}", f"0{usual}", hex(usual), f"{usual}.0", f"{usual}s", f"{usual} # usual", "2147483648"):
            yield Oddity({key: form})
        for extreme in ("0", "-1", "-5", "2147483647"):
            yield Oddity({key: extreme}, Difference.WRONG_VALUE, is_started=False)

    for key in PROPERTY_NUMBERS:
        for form in ("+4096", "0x1000", "0X1000"):
            yield Oddity({key: form}, is_started=False)
        for wrong in ("-1", "64M", "99999999999"):
            yield Oddity({key: wrong}, Difference.WRONG_VALUE, is_started=False)

    for unused in ("0", "-1"):
        yield Oddity({"initLimit": unused, "syncLimit": unused}, ensembles=STANDALONE)
    for key in ("autopurge.snapRetainCount", "autopurge.purgeInterval", "maxClientCnxns", "observerMasterPort"):
        for off in ("0", "-1"):
            yield Oddity({key: off})


def switches_and_case() -> Iterator[Oddity]:
    for key in SWITCHES:
        for word in ("FALSE", "False", "no", "0", '"false"'):
            yield Oddity({key: word}, is_started=False)
    for role in ("PARTICIPANT", "observer", "voter"):
        yield Oddity({"peerType": role})
    for method in ("gz", "GZ", "Snappy"):
        yield Oddity({"snapshot.compression.method": method}, is_started=False)
    for versions in ("TLSv1.3, TLSv1.2", "TLSv1.2,", "TLSv1.2,TLSv1.1,TLSv1"):
        yield Oddity({"ssl.enabledProtocols": versions}, is_started=False)
    for algorithm in ("0", "3", "03"):
        yield Oddity({"electionAlg": algorithm})

    for key, value in (("MaxClientCnxns", "7"), ("datalogdir", "/nowhere"), ("ReconfigEnabled", "true")):
        yield Oddity({key: value}, Difference.WRONG_CASE)


def server_lines() -> Iterator[Oddity]:
    for form in (
        *("{H}:{Q}:{E}" + end for end in (";", ";;", ":", "|", ":;{C}", ";{C};", ";{C}:", ":{R};", ":{R}:", " ")),
        *("{H}:{Q}:{E}:" + role for role in ("OBSERVER", "Participant", " observer", "observer ;{C}", "voter")),
        *("{H}:{Q}:{E};" + client for client in ("[::]:{C}", "[::1]:{C}", "[127.0.0.1]:{C}", "localhost:{C}", " {C}")),
        *("[127.0.0.1]:{Q}:{E}", "[localhost]:{Q}:{E}", "[0:0:0:0:0:0:0:1]:{Q}:{E}"),
        *("::1:{Q}:{E}", "LOCALHOST:{Q}:{E}"),
        *("{H}", "{H}:{Q}", "{H}:{Q}:{Q}", "{H}::{E}", "{H}:+{Q}:0{E}", "{H}:{Q}:65536", "{H}:{Q}:{E};{C};{E}"),
    ):
        yield Oddity({"server.3": form}, ensembles=THREE)

    for form in (":{Q}:{E}", "{H}:{Q}:{E};:{C}", "{H}:0:{E}", "{H}:{Q}:{E};0"):
        yield Oddity({"server.3": form}, Difference.INCOMPLETE_ADDRESS, THREE)
    for key in ("server.0", "server.255", "server.07", "server.+7", "server.x", "server."):
        yield Oddity({key: "{H}:{Q}:{E}"}, ensembles=THREE)
    for key in ("server.256", "server.-2"):
        yield Oddity({key: "{H}:{Q}:{E}"}, Difference.SERVER_NUMBER, THREE)
    yield Oddity({"server.3": "{H}:{Q}:{E}|127.0.0.2:{Q}:{E}", "multiAddress.enabled": "true"}, ensembles=THREE)


def groups() -> Iterator[Oddity]:
    all_in_one = {"group.1": "1:2:3"}
    for lines in (
        *({"group.1": servers} for servers in ("1:2:3", "3:1:2:", "1:2", "1,2,3", "1: 2: 3", "1:2:3:3", "01:+2:3")),
        *({**all_in_one, "weight.2": weight} for weight in ("0", "5", "+2", "1.5", "")),
        {"group.1": "1", "group.2": "2", "group.0": "3"},
        {"group.1": "1:2", "group.2": "3", "weight.3": "0"},
        {"group.1": "1:2", "group.2": "2:3"},
        {"weight.1": "2"},
        {**all_in_one, "weight.9": "1"},
    ):
        yield Oddity(lines, ensembles=THREE)

    yield Oddity(all_in_one, ensembles=WITH_OBSERVER)
    yield Oddity({"group.1": "1:2:3:4", "weight.4": "1"}, Difference.OBSERVER_IN_GROUP, WITH_OBSERVER)
    yield Oddity({"group.1": "1:2:3:9", "weight.9": "1"}, Difference.UNKNOWN_IN_GROUP, THREE)
    yield Oddity({**all_in_one, "weight.2": "-1"}, Difference.WRONG_VALUE, THREE)


@dataclasses.dataclass(frozen=True)
class Configuration:
    """A file of server 1, in a folder of its own."""

    file: pathlib.Path
    client_port: int
    oddity: Oddity

    def __str__(self) -> str:
        return f"{self.file.read_bytes()!r} with the oddity {self.oddity.lines}"


def generate(seed: int, plain_files: int, parent: pathlib.Path) -> list[Configuration]:
    """One file for each oddity, and some without."""
    chance = random.Random(seed)
    # The servers run one after the other, so they can share these.
    ports = {number: free_ports(3) for number in range(1, 6)}

    configurations = []
    for index, oddity in enumerate([*oddities(), *[NO_ODDITY] * plain_files]):
        folder = parent / str(index)
        # Without these, `datadir.autocreate` would decide whether a server starts.
        for data in (folder, folder / "the log"):
            (data / "version-2").mkdir(parents=True)
        (folder / "myid").write_text("1\n")
        (folder / "zoo.cfg").write_bytes(laid_out(chance, settings(chance, folder, ports, oddity), oddity))
        configurations.append(Configuration(folder / "zoo.cfg", ports[1][2], oddity))
    return configurations


def settings(
    chance: random.Random, folder: pathlib.Path, ports: dict[int, list[int]], oddity: Oddity
) -> dict[str, str]:
    roles = chance.choice(oddity.ensembles)
    lines = {"dataDir": str(folder), "clientPort": str(ports[1][2]), "preAllocSize": "64"}
    lines |= {"admin.enableServer": "false", "4lw.commands.whitelist": "conf, srvr"}
    if chance.random() < 0.5:
        lines["dataLogDir"] = f"{folder}/the log"
    for key, usual in NUMBERS.items():
        if key in ("tickTime", "initLimit", "syncLimit") or chance.random() < 0.5:
            lines[key] = str(chance.choice(usual))
    if roles and roles.count("participant") == 1:
        lines["standaloneEnabled"] = "false"

    def member(number: int, form: str, role: str = "participant") -> str:
        quorum, election, client = ports[number]
        # A machine need not have IPv6, so the server itself doesn't listen there.
        host = HOSTS[0] if number == 1 else chance.choice(HOSTS)
        return form.format(H=host, Q=quorum, E=election, C=client, R=role)

    for number, role in enumerate(roles, start=1):
        forms = SERVER_FORMS + VOTER_FORMS if role == "participant" else SERVER_FORMS
        lines[f"server.{number}"] = member(number, chance.choice(forms), role)
    for key, value in oddity.lines.items():
        lines[key] = member(3 if key == "server.3" else 5, value)
    return lines


def laid_out(chance: random.Random, lines: dict[str, str], oddity: Oddity) -> bytes:
    """The bytes of a file with these settings."""
    keys = chance.sample(list(lines), len(lines))
    if oddity.has_byte_order_mark:
        keys.sort(key=lambda key: key not in oddity.lines)
        return "\n".join(f"{key}={lines[key]}" for key in keys).encode("utf-8-sig")

    text = []
    for key in keys:
        if chance.random() < 0.1:
            text.append(chance.choice(("", "   ", "# tickTime=1", "! tickTime=1", "  # caf\xe9", "# ends with \\")))
        if chance.random() < 0.1:
            text.append(f"{key}=replaced by the next line")
        text.extend(entry(chance, key, lines[key]))

    line_end = chance.choice(("\n", "\n", "\r\n", "\r"))
    return (line_end.join(text) + chance.choice((line_end, ""))).encode("latin-1")


def entry(chance: random.Random, key: str, value: str) -> list[str]:
    """The lines of one setting."""
    separator = chance.choice(("=", "=", "=", " = ", "\t=\t", ":", ": ", " ", "\t"))
    # Such a value would lose its beginning after a separator of spaces.
    if value.startswith(":"):
        separator = "="
    start = chance.choice(("", "", "", "  ", "\t")) + key + separator

    style = chance.random()
    if style < 0.1 and len(value) > 1 and " " not in value:
        cut = chance.randrange(1, len(value))
        return [f"{start}{value[:cut]}\\", f"    {value[cut:]}"]
    if style < 0.2:
        # As Java writes a file.
        return [start + value.replace(":", "\\:")]
    if style < 0.3 and not key.startswith(("server.", "group.", "weight.")):
        return [f"{start}{value}  "]
    return [start + value]
