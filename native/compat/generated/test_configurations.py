"""Zebu starts with every zoo.cfg that Apache's parser takes, and with the same values, unless the manual says why not.

ZEBU_SEED chooses other members, settings and layouts.
"""

import os

import pytest
from configuration_differences import Difference
from configurations import PROTECTIONS, generate
from kazoo.exceptions import AuthFailedError
from manual import documented_keys, is_in_manual
from parsers import apaches_values, zebus_values
from servers import Servers
from versions import VERSIONS, ZEBU

SEED = int(os.environ.get("ZEBU_SEED", "1"))
PLAIN_FILES = 40
NEWEST = VERSIONS[-1]

# Apache's parser doesn't look at these, but its server fails at the start if they are empty.
FAIL_LATER = {
    "DigestAuthenticationProvider.digestAlg",
    "sasl.serverconfig",
    "cnxTimeout",
    "connection_throttle_drop_increase",
    "connection_throttle_drop_decrease",
    "connection_throttle_decrease_ratio",
    # These then mean `false`, with which both systems need a prepared directory.
    "datadir.autocreate",
    "db.autocreate",
}


@pytest.fixture(scope="module")
def results(tmp_path_factory):
    """For each file, what each program makes of it."""
    configurations = generate(SEED, PLAIN_FILES, tmp_path_factory.mktemp("configurations"))
    # Zebu comes last, since its server may rewrite a file.
    by_program = {apache: apaches_values(apache, configurations) for apache in VERSIONS}
    by_program[ZEBU] = [zebus_values(configuration) for configuration in configurations]
    return [
        (configuration, {program: values[index] for program, values in by_program.items()})
        for index, configuration in enumerate(configurations)
    ]


def disagreement(apaches, zebus):
    """How Zebu differs, in words; empty if it doesn't. It may take a file that Apache refuses."""
    if apaches is None:
        return ""
    if zebus is None:
        return "Zebu refuses it"
    differing = [name for name in apaches if name in zebus and apaches[name] != zebus[name]]
    return ", ".join(f"{name} is {zebus[name]} instead of {apaches[name]}" for name in differing)


def explanation(configuration, values):
    return Difference.NEWEST_REFUSES if values[NEWEST] is None else configuration.oddity.difference


def test_zebu_takes_what_apache_takes_with_the_same_values(apache, results):
    unexplained = [
        f"{disagreement(values[apache], values[ZEBU])}: {configuration}"
        for configuration, values in results
        if disagreement(values[apache], values[ZEBU]) and explanation(configuration, values) is None
    ]
    assert not unexplained, "\n\n".join(unexplained)

    compared = [values for _, values in results if values[apache] and "tickTime" in (values[ZEBU] or {})]
    assert len(compared) >= 20


def test_both_take_every_file_without_an_oddity(results):
    for configuration, values in results[-PLAIN_FILES:]:
        assert values[NEWEST] and values[ZEBU], str(configuration)


@pytest.mark.parametrize("difference", Difference)
def test_a_difference_is_in_the_manual_and_still_exists(difference, results):
    assert is_in_manual("configuration.md", difference.value)

    explained = [values for configuration, values in results if explanation(configuration, values) is difference]
    assert any(disagreement(values[apache], values[ZEBU]) for values in explained for apache in VERSIONS)


@pytest.mark.parametrize("program", [*VERSIONS, ZEBU], ids=str)
def test_a_server_works_with_an_empty_value_for_every_property(program):
    keys = set(documented_keys()) - FAIL_LATER - PROTECTIONS - {"sessionSecretFile"}
    with Servers(program, options=[f"-Dzookeeper.{key}=" for key in sorted(keys)]) as servers:
        client = servers.start().client()
        assert client.create("/written") == "/written"

        # An empty switch is off, even if its default is on. Older versions don't have this one.
        if program in (NEWEST, ZEBU):
            with pytest.raises(AuthFailedError):
                client.add_auth("digest", "ann:secret")
