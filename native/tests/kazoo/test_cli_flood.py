"""`zebu cli` on trees that are very wide or deep, or that change while it works.

ZEBU_FLOOD sets the number of znodes below the wide parent.
"""

import os
import threading

import pytest
from ensemble import Ensemble
from kazoo.exceptions import NoNodeError
from shell_user import ShellUser

# Their list is longer than the largest request, and a server counts them for a quota in several steps.
WIDE = [f"/flood/{number:0>200}" for number in range(int(os.environ.get("ZEBU_FLOOD", 9000)))]
DEEP = ["/flood" + "/d" * depth for depth in range(1, 1500)]


@pytest.fixture
def start():
    ensembles = []

    def start(**settings):
        ensembles.append(Ensemble("flood", size=1, forceSync="no", **settings))
        ensemble = ensembles[-1].start()
        user = ShellUser(ensemble[1].address, ensemble.client())
        user.client.create("/flood")
        return user

    yield start
    for ensemble in ensembles:
        ensemble.close()


def create(client, paths, batch=200):
    for first in range(0, len(paths), batch):
        transaction = client.transaction()
        for path in paths[first : first + batch]:
            transaction.create(path, b"x")
        assert transaction.commit() == paths[first : first + batch]


@pytest.mark.parametrize("paths", [WIDE, DEEP], ids=["wide", "deep"])
def test_every_command_that_reads_or_changes_many_znodes(start, paths):
    sh = start()
    create(sh.client, paths)
    children = [path for path in paths if path.count("/") == 2]

    assert len(sh.json("ls", "/flood")["children"]) == len(children)
    assert sh.good("ls", "-R", "/flood").decode().split() == ["/flood", *paths]
    assert sh.json("getAllChildrenNumber", "/flood")["number"] == len(paths)
    row = {"path": "/flood", "bytes": len(paths), "znodes": len(paths) + 1, "children": len(children)}
    assert sh.json("largest")["byZnodes"][0] == row

    assert f"existing count:{len(paths) + 1}" in sh.good("setquota", "-n", 10, "/flood").decode()
    assert sh.json("listquota", "/flood")["used"] == {"count": len(paths) + 1, "bytes": len(paths)}
    assert sh.json("setAcl", "-R", "/flood", "world:anyone:rda")["changed"] == len(paths) + 1
    assert sh.client.exists(paths[-1]).aversion == 1
    assert sh.json("deleteall", "/flood", "-b", 10**9)["deleted"] == len(paths) + 1
    assert not sh.client.exists("/flood")


def test_a_list_of_more_than_64_mib_is_read(start):
    sh = start()
    create(sh.client, [f"/flood/{number:0>100000}" for number in range(680)], batch=8)
    assert len(sh.good("ls", "/flood")) > 64 << 20


def test_deleteall_adapts_to_a_low_limit_for_requests(start):
    sh = start(**{"jute.maxbuffer": 20_000})
    create(sh.client, WIDE[:300], batch=50)
    assert sh.json("deleteall", "/flood")["deleted"] == 301


def test_deleteall_goes_on_when_others_delete_and_create(start):
    sh = start()
    create(sh.client, WIDE[:2000])

    def disturb(_event):
        try:
            sh.client.create(f"{WIDE[0]}/new")
            sh.client.delete(WIDE[1])
        except NoNodeError:
            pass
        finally:
            disturbed.set()

    disturbed = threading.Event()
    sh.client.exists(WIDE[1999], watch=disturb)
    sh.good("deleteall", "/flood", "-b", 5)
    assert (disturbed.wait(60), sh.client.exists("/flood")) == (True, None)
