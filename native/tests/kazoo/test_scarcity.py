"""An ensemble without a quorum that has room refuses growth, stays up, and recovers by itself."""

import contextlib
import http.client
import os
import random
import shutil
import signal
import struct
import time
from concurrent.futures import ThreadPoolExecutor

import manifests
from backups import admin_port, post
from command_line import zebu
from ensemble import PATIENCE, Ensemble, EnsembleTest, synced, wait_for
from kazoo.exceptions import BadArgumentsError, ConnectionLoss, NodeExistsError, NoNodeError
from kazoo.security import OPEN_ACL_UNSAFE, make_acl
from raw import RawClient, create_record, frame, string
from scarcity import Filler, is_refusing, mount_disk, peak_kib
from test_operator import OPERATED, ask_http

CREATE, DELETE, GET_DATA, SET_DATA, MULTI, MULTI_READ = 1, 2, 4, 5, 14, 22
ANY_VERSION = struct.pack(">i", -1)
AUTOPURGE = {"autopurge.purgeInterval": 1}


def multi_of(opcode, records):
    return b"".join(struct.pack(">i?i", opcode, False, -1) + one for one in records) + struct.pack(">i?i", -1, True, -1)


class Scarcity(EnsembleTest):
    def begin(self, disks, observers=0, **settings):
        """One server for each size of a disk in MiB; None for a large disk."""
        self.ensemble = Ensemble(self._testMethodName, size=len(disks), observers=observers, **settings)
        for server, mib in zip(self.ensemble.servers.values(), disks, strict=True):
            if mib:
                mount_disk(self, server.folder / "version-2", mib)
        self.addCleanup(self.ensemble.close)
        return self.ensemble.start()

    def fill_and_recover(self, filler, rounds=2):
        for _ in range(rounds):
            filler.fill()
            self.assertTrue(self.ensemble.client().exists(filler.created[-1]), "sessions and reads go on")
            filler.delete_most()
            filler.await_room()

        for server in self.ensemble.servers.values():
            self.assertTrue(server.alive(), f"server {server.id}")
            self.assertEqual(filler.lost(self.ensemble.client(server)), set())

    def test_large_values_fill_small_disks(self):
        ensemble = self.begin([48, 48, 48], **AUTOPURGE)
        self.fill_and_recover(Filler(ensemble.client(ensemble.followers()[0]), 500_000, 30), rounds=3)
        self.assertTrue(ensemble.log_lines("is short of disk"))

    def test_small_values_fill_small_disks(self):
        ensemble = self.begin([10, 10, 10], snapCount=500, **AUTOPURGE)
        self.fill_and_recover(Filler(ensemble.client(), 1000, 200))

    def test_the_audit_log_leaves_room_for_the_data(self):
        audit = {"audit.enable": "true", "audit.file": lambda server: server.folder / "version-2/audit.log"}
        ensemble = self.begin([32], **audit, **AUTOPURGE)
        client, folder = ensemble.client(), ensemble[1].folder / "version-2"
        Filler(client, 100_000, 1).fill()
        with open(folder / "audit.log", "ab") as older_lines:
            older_lines.write(bytes(shutil.disk_usage(folder).free - (4 << 20) - 10_000))

        for _ in range(1000):
            self.assertRaises(BadArgumentsError, client.create, "/" + "n" * 1000, bytes(100_000))
        ensemble[1].wait_for_log("are kept for the server's data")
        self.assertGreater(shutil.disk_usage(folder).free, (4 << 20) - 500_000)

    def test_updates_do_not_take_the_room_that_a_slow_cleanup_makes(self):
        client = self.begin([128], **AUTOPURGE).client()
        client.create("/value", bytes(100_000))
        filler = Filler(client, 100_000, 5)
        filler.fill()

        while len(filler.created) > 140:
            client.delete(filler.created.pop())
            for _ in range(3):
                with contextlib.suppress(BadArgumentsError):
                    client.set("/value", bytes(100_000))
            time.sleep(0.01)
        filler.await_room()

    def test_a_restart_does_not_end_a_shortage(self):
        ensemble = self.begin([32], **AUTOPURGE)
        first = Filler(ensemble.client(), 100_000, 1)
        first.fill()

        ensemble[1].stop()
        second = Filler(ensemble.start().client(), 100_000, 1, name="again")
        second.fill()
        self.assertLess(len(second.created), len(first.created) / 8)

    def test_a_restore_that_does_not_fit_can_be_repeated(self):
        ensemble = self.begin([None])
        for number in range(4):
            ensemble.client().create(f"/{number}", os.urandom(1_000_000))
        ensemble[1].stop()
        target, config = ensemble.folder / "target", ensemble.folder / "target.cfg"
        config.write_text(f"dataDir={target}\nclientPort=2181\n")
        mount_disk(self, target / "version-2", 2)

        self.assertIn("No space left", zebu("restore", ensemble[1].folder, config).stderr)
        self.assertEqual(list(target.glob("version-2/*")), [])

    def test_a_running_server_restores_only_what_fits_beside_its_data(self):
        limit_kib, settings = 256 << 10, OPERATED | {"admin.restore.enabled": "true"}
        ensemble = self.begin([None], memoryLimitInKb=limit_kib, forceSync="no", **settings)
        client, file = ensemble.client(), ensemble.folder / "backup"
        for number in range(1200):
            client.create(f"/{number}", os.urandom(100_000))
        zebu("backup", file, "--from", ensemble[1].folder)

        status, answer = post(ensemble[1], file.read_bytes(), "?overwrite=true")
        self.assertEqual((status, "MiB of memory" in answer["error"]), (413, True), answer)

        for number in range(1200):
            client.delete(f"/{number}")
        wait_for("it fits", lambda: post(ensemble[1], file.read_bytes(), "?overwrite=true")[0] == 200)
        self.assertLess(peak_kib(ensemble[1]), limit_kib)

    def test_the_log_keeps_room_to_delete_all_znodes(self):
        client = self.begin([16], **AUTOPURGE).client()
        client.create("/state", value := bytes(4000))
        filler = Filler(client, 0, 200, name="n" * 900)
        filler.fill()
        with self.assertRaises(BadArgumentsError):
            for _ in range(10_000):
                client.set("/state", value)
        wait_for("both steps are logged", lambda: len(self.ensemble.log_lines("WARN refusing")) > 1, patience=10)

        self.assertEqual(zebu("cli", "-s", self.ensemble[1].address, "deleteall", "/fill").returncode, 0)
        wait_for("writes go on", lambda: not is_refusing(self.ensemble[1]))
        client.set("/state", value)

    def test_snapshots_on_their_own_disk_always_free_the_log(self):
        self.ensemble = Ensemble(self._testMethodName, size=1, dataLogDir=lambda one: one.folder / "log", **AUTOPURGE)
        mount_disk(self, self.ensemble[1].folder / "version-2", 18)
        mount_disk(self, self.ensemble[1].folder / "log/version-2", 10)
        self.addCleanup(self.ensemble.close)
        self.fill_and_recover(Filler(self.ensemble.start().client(), 0, 200, name="n" * 900))

    def test_values_fill_the_memory(self):
        limit_kib = 160 << 10
        ensemble = self.begin([None, None, None], memoryLimitInKb=limit_kib, forceSync="no")
        self.fill_and_recover(Filler(ensemble.client(), 100_000, 20))

        self.assertTrue(ensemble.log_lines("is short of memory"))
        for server in ensemble.servers.values():
            self.assertLess(peak_kib(server), limit_kib)

    def test_a_huge_update_is_refused_if_its_copies_do_not_fit(self):
        settings = {"memoryLimitInKb": 256 << 10, "jute.maxbuffer": 16 << 20, "forceSync": "no"}
        ensemble = self.begin([None], **settings)
        client, value = ensemble.client(), os.urandom(15_000_000)
        client.create("/huge", value)
        filler = Filler(client, 100_000, 20)
        filler.fill()

        self.assertRaises(BadArgumentsError, client.set, "/huge", value)
        self.assertTrue(ensemble.log_lines("refusing a write of 14 MiB"))

        def is_taken():
            with contextlib.suppress(BadArgumentsError):
                return client.set("/huge", value)

        filler.delete_most()
        wait_for("it fits again", is_taken)

    def test_a_slow_download_of_large_values_takes_little_memory(self):
        server = self.begin([None], forceSync="no", **OPERATED, **{"jute.maxbuffer": 8 << 20})[1]
        client = self.ensemble.client()
        for number in range(30):
            client.create(f"/{number}", os.urandom(4_000_000))
        before = peak_kib(server)

        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", admin_port(server))) as connection:
            connection.request("GET", "/commands/snapshot", headers={"Authorization": "ip"})
            response, size = connection.getresponse(), 0
            while piece := response.read(1 << 20):
                size += len(piece)
                time.sleep(0.02)
        self.assertGreater(size, 120_000_000)
        self.assertLess(peak_kib(server) - before, 30 << 10)

    def test_a_recording_gives_way_when_the_memory_fills(self):
        limit_kib, recording = 256 << 10, {"recording.dir": lambda server: server.folder / "recording"}
        ensemble = self.begin([None], memoryLimitInKb=limit_kib, forceSync="no", **recording)
        filler = Filler(ensemble.client(), 25_000, 20)
        filler.fill()
        ensemble[1].wait_for_log("no room for a copy of its tree")
        self.assertLess(peak_kib(ensemble[1]), limit_kib * 0.92)

        ensemble[1].stop()
        client = ensemble.start().client()
        self.assertEqual(filler.lost(client), set())
        self.assertLess(peak_kib(ensemble[1]), limit_kib * 0.92)

        begun = len(ensemble.log_lines("recording inputs to"))
        for path in filler.created:
            client.delete(path)
        wait_for("it records again", lambda: len(ensemble.log_lines("recording inputs to")) > begun)

    def test_what_stays_from_batches_of_many_sizes_does_not_fill_the_memory(self):
        limit_kib = 256 << 10
        server = self.begin([None], memoryLimitInKb=limit_kib, forceSync="no", snapCount=1_000_000)[1]
        client = self.ensemble.client()
        for size in 12_000, 16_000, 20_000, 28_000, 40_000, 48_000, 64_000, 80_000, 120_000, 160_000:
            filler = Filler(client, size, 3_000_000 // size, name=f"{size}-")
            self.assertFalse(any(filler.write_some() for _ in range(10)), f"refused with values of {size} bytes")
            for request in [client.delete_async(path) for number, path in enumerate(filler.created) if number % 10]:
                request.get(timeout=PATIENCE)

        server.kill()
        self.ensemble.start()
        self.assertLess(peak_kib(server), limit_kib * 0.95, "the log leaves the same gaps")
        self.assertEqual(self.ensemble.client().get(filler.created[0])[0], filler.value)

    def test_a_queue_that_has_filled_the_memory_is_listed_and_deleted(self):
        limit_kib = 160 << 10
        server = self.begin([None], memoryLimitInKb=limit_kib, forceSync="no")[1]
        client = self.ensemble.client()
        client.create("/queue")
        while not is_refusing(server):
            multi = client.transaction()
            for _ in range(200):
                multi.create("/queue/" + "n" * 2000, sequence=True)
            with contextlib.suppress(BadArgumentsError):
                multi.commit()

        server.kill()
        client = self.ensemble.start().client()
        self.assertEqual(len(client.get_children("/queue")), client.exists("/queue").numChildren)
        self.assertEqual(zebu("cli", "-s", server.address, "deleteall", "/queue").returncode, 0)
        Filler(client, 1000, 1).await_room()

    def test_lists_that_do_not_fit_are_refused_whole(self):
        limit_kib = 160 << 10
        server = self.begin([None], memoryLimitInKb=limit_kib, forceSync="no", **OPERATED)[1]
        client = self.ensemble.client()

        def add_watched_ephemerals():
            requests = [client.create_async("/" + "n" * 4000, ephemeral=True, sequence=True) for _ in range(50)]
            for request in requests:
                with contextlib.suppress(BadArgumentsError):
                    client.exists_async(request.get(timeout=PATIENCE), watch=id)

        def answers():
            client.exists("/")
            words = ["dump", "wchc", "wchp"]
            over_http = [ask_http(server.admin_port, f"/commands/{word}")[2].decode() for word in words]
            return [server.four_letters(word) for word in words] + over_http

        add_watched_ephemerals()
        self.assertEqual([answer.count("n" * 4000) for answer in answers()], [50] * 6)

        while not is_refusing(server):
            add_watched_ephemerals()
        self.assertEqual(["The list is too long" in answer for answer in answers()], [True] * 6)
        self.assertLess(peak_kib(server), limit_kib)

    def test_the_gaps_that_updates_leave_are_closed_also_after_a_start(self):
        limit_kib, rng = 160 << 10, random.Random(1)
        server = self.begin([None], memoryLimitInKb=limit_kib, forceSync="no", snapCount=1_000_000)[1]
        filler = Filler(self.ensemble.client(), 12_000, 50)
        filler.fill()

        for path in rng.sample(filler.created, len(filler.created) * 2 // 3):
            filler.client.set(path, filler.value[: rng.randrange(6000, 10_000)])
        wait_for("the gaps are closed", lambda: server.resident_kib() < limit_kib * 0.78)

        server.kill()
        self.ensemble.start()
        wait_for("they are closed again", lambda: server.resident_kib() < limit_kib * 0.78)
        self.assertLess(peak_kib(server), limit_kib)

    def test_pipelined_multis_of_deletes_stay_below_the_memory_limit(self):
        limit_kib, batches = 256 << 10, [range(first, first + 2000) for first in range(0, 200_000, 2000)]
        server = self.begin([None], memoryLimitInKb=limit_kib, maxSessionTimeout=600_000)[1]
        client = self.enterContext(contextlib.closing(RawClient(server.client_port, timeout_ms=600_000)))
        for batch in batches:
            client.request(1, MULTI, multi_of(CREATE, [create_record(f"/{number}", 0) for number in batch]))
        filler = Filler(self.ensemble.client(), 100_000, 5)
        filler.fill()

        deletes = [multi_of(DELETE, [string(f"/{number}") + ANY_VERSION for number in batch]) for batch in batches]
        with ThreadPoolExecutor(1) as pool:
            answers = pool.submit(lambda: [client.read_answer() for _ in deletes])
            for xid, body in enumerate(deletes, start=1):
                client.send(xid, MULTI, body)
            answers.result()

        self.assertCountEqual(filler.client.get_children("/"), ["fill", "zookeeper"])
        self.assertLess(peak_kib(server), limit_kib * 0.95)

    def test_many_long_multi_reads_at_once_stay_below_the_memory_limit(self):
        limit_kib = 256 << 10
        server = self.begin([None], memoryLimitInKb=limit_kib, forceSync="no", maxClientCnxns=0)[1]
        Filler(self.ensemble.client(), 100_000, 5).fill()
        body = multi_of(GET_DATA, [string("/fill") + b"\0"] * 40_000)

        def read(_):
            client = RawClient(server.client_port, timeout_ms=40_000)
            # The server closes the connections for which it has no memory.
            with contextlib.suppress(OSError, EOFError), contextlib.closing(client):
                return client.request(1, MULTI_READ, body)

        with ThreadPoolExecutor(40) as pool:
            list(pool.map(read, range(80)))
        self.assertLess(peak_kib(server), limit_kib)
        wait_for("one alone is answered", lambda: read(0) == 0)

    def test_small_acls_do_not_fill_the_memory(self):
        self.begin([None], memoryLimitInKb=128 << 10, forceSync="no")
        client = self.ensemble.client()
        filler = Filler(client, 100_000, 1)

        # The server may take more after a defragmentation.
        with self.assertRaises(BadArgumentsError):
            for attempt in range(10):
                filler.fill()
                # The data must never shrink. Even a few bytes can end the refusal, and the next one has a new reserve.
                # Each ACL is small, but takes more of the reserve than its znode has added to it.
                for path in filler.created:
                    users = [make_acl("digest", f"{attempt}{path}-{user}:hash", read=True) for user in range(40)]
                    client.set_acls(path, [*OPEN_ACL_UNSAFE, *users])

        client.set_acls(filler.created[0], OPEN_ACL_UNSAFE)

    def test_a_server_that_is_full_of_acls_loads_its_snapshot(self):
        limit_kib = 256 << 10
        settings = OPERATED | {"admin.checkEveryAcl": "false"}
        ensemble = self.begin([None], memoryLimitInKb=limit_kib, forceSync="no", **settings)
        client = ensemble.client()
        with contextlib.suppress(BadArgumentsError):
            for number in range(100_000):
                acl = [make_acl("digest", f"{number}-{user}:{'h' * 28}", read=True) for user in range(300)]
                client.create(f"/{number}", acl=acl)
        ask_http(admin_port(ensemble[1]), "/commands/snapshot?streaming=false", "GET", {"Authorization": "ip"})
        self.assertEqual(len(list(ensemble[1].folder.glob("version-2/snapshot.*"))), 2)

        ensemble[1].stop()
        self.assertEqual(len(ensemble.start().client().get_children("/")), number + 1)
        self.assertLess(peak_kib(ensemble[1]), limit_kib * 0.92)

    def test_a_follower_replaces_a_tree_that_fills_its_memory(self):
        limit_kib = 256 << 10
        ensemble = self.begin([None, None, None], memoryLimitInKb=limit_kib, forceSync="no")
        client, follower = ensemble.client(ensemble.leader()), ensemble.followers()[0]
        old = Filler(client, 100_000, 20)
        old.fill()
        follower.stop()

        for request in [client.delete_async(path) for path in old.created]:
            request.get(timeout=PATIENCE)
        new = Filler(client, 300_000, 10, name="new")
        new.await_room()
        new.fill()

        ensemble.start()
        self.assertEqual(new.lost(ensemble.client(follower)), set())
        self.assertLess(peak_kib(follower), limit_kib * 0.92)

    def test_fast_updates_stay_below_the_memory_limit_and_deletes_make_room(self):
        limit_kib = 256 << 10
        server = self.begin([None], memoryLimitInKb=limit_kib, forceSync="no")[1]
        filler = Filler(self.ensemble.client(), 300_000, 1)
        filler.fill()

        for request in [filler.client.set_async(path, filler.value) for path in filler.created[::2]]:
            request.get(timeout=PATIENCE)
        self.assertLess(peak_kib(server), limit_kib)

        filler.delete_most()
        filler.await_room()

    def test_many_large_writes_at_once_stay_below_the_memory_limit(self):
        limit_kib = 256 << 10
        server = self.begin([None], memoryLimitInKb=limit_kib, forceSync="no", maxClientCnxns=0)[1]
        filler = Filler(self.ensemble.client(), 900_000, 1)
        for _ in range(170):
            filler.write_some()
        update = string(filler.created[0]) + frame(filler.value) + ANY_VERSION

        def write(_):
            # The server closes the connections for which it has no memory.
            with contextlib.suppress(OSError, EOFError), contextlib.closing(RawClient(server.client_port)) as client:
                client.request(1, SET_DATA, update)

        with ThreadPoolExecutor(150) as pool:
            list(pool.map(write, range(1200)))
        self.assertLess(peak_kib(server), limit_kib)

    def test_a_full_server_starts_well_below_the_memory_limit(self):
        limit_kib = 256 << 10
        server = self.begin([None], memoryLimitInKb=limit_kib, forceSync="no", snapCount=1_000_000)[1]
        large = Filler(self.ensemble.client(), 900_000, 1, name="large")
        for _ in range(120):
            large.write_some()
        for path in large.created:
            large.client.delete(path)
        Filler(large.client, 10_000, 50).fill()

        server.kill()
        self.ensemble.start()
        self.assertLess(peak_kib(server), limit_kib * 0.95)

    def test_memory_is_returned_after_deletes_during_a_snapshot(self):
        limit_kib, slow_snapshots = 256 << 10, {"snapshot.compression.method": "gz", "snapCount": 1000}
        server = self.begin([None], memoryLimitInKb=limit_kib, forceSync="no", **slow_snapshots)[1]
        filler = Filler(self.ensemble.client(), 12_000, 50)
        filler.fill()

        random.Random(1).shuffle(filler.created)
        for request in [filler.client.delete_async(path) for path in filler.created]:
            request.get(timeout=PATIENCE)

        wait_for("the memory is returned", lambda: server.resident_kib() < limit_kib * 0.6)
        filler.await_room()
        self.assertEqual(self.ensemble.log_lines("ERROR"), [])

    def test_a_start_does_not_copy_the_znodes_that_the_log_deletes(self):
        ensemble = self.begin([None], forceSync="no")
        server, client, value = ensemble[1], ensemble.client(), os.urandom(500_000)
        for number in range(200):
            client.create(f"/{number}", value)
        for number in range(200):
            client.delete(f"/{number}")
        before = peak_kib(server)

        server.stop()
        ensemble.start()
        self.assertLess(peak_kib(server), before + (50 << 10))

    def test_a_paused_follower_does_not_take_the_memory_of_its_leader(self):
        ensemble = self.begin([None, None, None], memoryLimitInKb=128 << 10, forceSync="no", syncLimit=100)
        client, value = ensemble.client(ensemble.leader()), os.urandom(100_000)
        client.create("/state")
        leader = ensemble.leader()
        ensemble.followers()[0].pause()

        for _ in range(400):
            client.set("/state", value)
        client.create("/more", value)
        leader.wait_for_log("the other server is not reading")
        self.assertEqual(ensemble.log_lines("is short of memory"), [])

    def test_a_follower_that_is_behind_makes_room_while_it_catches_up(self):
        ensemble = self.begin([32, None, None], syncLimit=100, **{"snapshot.compression.method": "gz"}, **AUTOPURGE)
        ensemble[1].stop()
        ensemble.leader()
        ensemble.start()
        client, value = ensemble.client(ensemble.leader()), os.urandom(500_000)
        for path in "/state", "/a", "/b":
            client.create(path, value)

        ensemble[1].pause()
        for _ in range(100):
            client.set("/state", value)
        ensemble[1].process.send_signal(signal.SIGCONT)

        self.assertEqual(synced(ensemble.client(ensemble[1])).exists("/state").version, 100)

    def test_a_repair_leaves_room_for_updates(self):
        ensemble = self.begin([80, None, None], **AUTOPURGE)
        client, value, server = ensemble.client(ensemble.leader()), os.urandom(200_000), ensemble[1]
        folder = server.folder / "version-2"
        for number in range(45):
            client.create(f"/{number}", value)

        def update(times):
            for _ in range(times):
                client.set("/0", value)
                synced(watcher)

        watcher = ensemble.client(server)
        update(300)
        watcher.stop()
        server.stop()
        manifests.change(folder, "state", "repairing a log is damaged")
        watcher = ensemble.start().client(server)
        update(200)

        (kept,) = folder.glob("replaced-by.*")
        self.assertEqual(zebu("backup", server.folder / "rescued", "--from", kept).returncode, 0)
        self.assertGreater(int(server.monitored()["zk_datadir_replaced_data_bytes"]), 9_000_000)
        self.assertEqual(zebu("purge", "--replaced", server.config).returncode, 0)
        self.assertEqual(list(folder.glob("replaced-by.*")), [])

    def test_a_server_measures_how_well_the_data_compresses(self):
        ensemble = self.begin([64], **{"snapshot.compression.method": "snappy"}, **AUTOPURGE)
        client = ensemble.client()
        for number in range(120):
            client.create(f"/{number}", bytes(100_000))

        wait_for("the estimate falls", lambda: int(ensemble[1].monitored()["zk_next_snapshot_bytes"]) < 6_000_000)

    def with_data_that_stops_compressing(self, count, name_length, size):
        """Overwrites zeros with random bytes until that is refused. Returns a client and the paths."""
        client = self.begin([32], **{"snapshot.compression.method": "gz"}, **AUTOPURGE).client()
        paths = [f"/{number}".ljust(name_length, "x") for number in range(count)]

        def has_created(path):
            with contextlib.suppress(BadArgumentsError):
                return client.create(path, bytes(size))

        for path in paths:
            wait_for("there is room", lambda path=path: has_created(path))
        with self.assertRaises(BadArgumentsError):
            for path in paths * 10:
                client.set(path, os.urandom(size))
        return client, paths

    def test_the_estimate_follows_updates(self):
        self.with_data_that_stops_compressing(500, 10, 50_000)
        wait_for("it rises", lambda: int(self.ensemble[1].monitored()["zk_next_snapshot_bytes"]) > 3_000_000, 10)

    def test_the_log_keeps_room_to_delete_long_names_that_compress(self):
        client, paths = self.with_data_that_stops_compressing(7000, 3000, 4000)
        for path in paths:
            client.delete(path)
        wait_for("writes go on", lambda: not is_refusing(self.ensemble[1]), patience=10)

    def test_the_log_keeps_room_to_close_all_sessions(self):
        ensemble = self.begin([16], **{"snapshot.compression.method": "snappy"}, **AUTOPURGE)
        clients, name = [ensemble.client() for _ in range(10)], "/" + "x" * 10_000
        for number in range(2000):
            with contextlib.suppress(BadArgumentsError):
                clients[number % 10].create(name, ephemeral=True, sequence=True)

        for client in clients:
            client.stop()
        wait_for("the znodes are gone", lambda: ensemble[1].monitored()["zk_ephemerals_count"] == "0")
        self.assertEqual(ensemble.log_lines("ERROR"), [])

    def test_a_restart_refuses_nothing_if_the_log_has_data_that_compresses(self):
        ensemble = self.begin([None], **{"snapshot.compression.method": "gz"}, **AUTOPURGE)
        filler = Filler(ensemble.client(), 500_000, 1)
        filler.value = bytes(500_000)
        for _ in range(120):
            filler.write_some()
        ensemble[1].stop()

        # On a small disk, an early snapshot would have measured the data.
        folder = ensemble[1].folder / "version-2"
        files = folder.rename(folder.with_name("large-disk"))
        mount_disk(self, folder, 128)
        shutil.copytree(files, folder, dirs_exist_ok=True)
        ensemble.start().client().create("/again")
        self.assertEqual(ensemble.log_lines("refusing"), [])

    def test_compression_ends_a_shortage(self):
        ensemble = self.begin([64], **AUTOPURGE)
        filler = Filler(ensemble.client(), 100_000, 1)
        filler.value = bytes(100_000)
        filler.fill()

        ensemble[1].stop()
        ensemble.configure(ensemble[1], {"snapshot.compression.method": "snappy", **AUTOPURGE})
        Filler(ensemble.start().client(), 100, 1, name="again").await_room()

    def test_the_disk_is_measured_while_a_purge_reads_compressed_snapshots(self):
        ensemble = self.begin([96], **{"snapshot.compression.method": "gz"}, **AUTOPURGE)
        client, value = ensemble.client(), os.urandom(200_000)
        for number in range(70):
            client.create(f"/{number}", value)

        def has_purged_twice():
            for request in [client.set_async(f"/{number}", value) for number in range(20)]:
                with contextlib.suppress(BadArgumentsError):
                    request.get(timeout=PATIENCE)
            return len(ensemble.log_lines("autopurge kept")) >= 2

        wait_for("the log is purged", has_purged_twice)

    def test_a_small_tree_is_updated_without_end(self):
        client = self.begin([40], **AUTOPURGE).client()
        client.create("/state", value := os.urandom(100_000))
        for _ in range(1500):
            client.set("/state", value)

        self.assertGreaterEqual(len(list(self.ensemble[1].folder.glob("version-2/snapshot.*"))), 3)
        (warning,) = self.ensemble.log_lines("WARN")
        self.assertIn("purge earlier than its settings say", warning)

    def test_a_fast_writer_is_slowed_down_while_snapshots_make_room(self):
        client, value = self.begin([100], **AUTOPURGE).client(), os.urandom(500_000)
        for number in range(28):
            client.create(f"/{number}", value)

        for _ in range(10):
            for request in [client.set_async(f"/{number}", value) for number in range(28)]:
                request.get(timeout=PATIENCE)
        self.assertNotEqual(self.ensemble[1].monitored()["zk_early_snapshot_count"], "0")

    def test_more_is_in_flight_than_the_disks_can_hold(self):
        ensemble, value = self.begin([32, 32, 32], **AUTOPURGE), os.urandom(1_000_000)
        clients = [ensemble.client(server) for server in ensemble.servers.values()]
        clients[0].create("/state")
        for request in [client.set_async("/state", value) for client in clients for _ in range(15)]:
            request.wait(PATIENCE)

        wait_for("writes go on", lambda: not any(map(is_refusing, ensemble.servers.values())))
        self.assertTrue(all(server.alive() for server in ensemble.servers.values()))

    def test_without_autopurge_nothing_is_removed_until_the_operator_purges(self):
        server = self.begin([24], snapCount=40)[1]
        client = self.ensemble.client()
        client.create("/state", value := os.urandom(100_000))
        with self.assertRaises(BadArgumentsError):
            for _ in range(1000):
                client.set("/state", value)

        server.wait_for_log("run `zebu purge ZOO_CFG`")
        self.assertTrue((server.folder / "version-2/snapshot.0").exists())
        self.assertEqual(server.monitored()["zk_early_snapshot_count"], "0")
        self.assertEqual(zebu("purge", server.config).returncode, 0)
        wait_for("writes go on", lambda: not is_refusing(server))
        client.set("/state", value)

    def test_the_writes_that_go_on_leave_the_room_for_deletes(self):
        server, client = self.begin([16], **AUTOPURGE)[1], self.ensemble.client()
        filler = Filler(client, 400, 200, name="n" * 60)
        filler.fill()

        with self.assertRaises(ConnectionLoss):
            for _ in range(20_000):
                with contextlib.suppress(NoNodeError):
                    client.delete("/" + "m" * 3000)
        server.wait_for_log("the reserve for them is used up")

        self.assertEqual(zebu("cli", "-s", server.address, "deleteall", "/fill").returncode, 0)
        wait_for("writes go on", lambda: not is_refusing(server))

    def test_only_growth_is_refused_and_refusals_are_not_logged(self):
        server = self.begin([40], **AUTOPURGE)[1]
        client = self.ensemble.client()
        client.create("/small", b"12345")
        Filler(client, 100_000, 1).fill()

        large = bytes(5000)

        def multi():
            transaction = client.transaction()
            transaction.delete("/small")
            transaction.create("/new", large)
            return transaction.commit()

        long_acl = [make_acl("ip", f"10.0.0.{host}", all=True) for host in range(100)]
        before = server.zxid()
        for refused in [
            lambda: client.create("/new", large),
            lambda: client.create("/small", large, sequence=True),
            lambda: client.create("/new", large, ephemeral=True),
            lambda: client.set("/small", large),
            lambda: client.set_acls("/small", long_acl),
            multi,
        ]:
            self.assertRaises(BadArgumentsError, refused)
        self.assertEqual(server.zxid(), before)

        self.assertIn("short of disk or memory", zebu("cli", "-s", server.address, "create", "/new", "x" * 5000).stderr)
        self.assertRaises(NodeExistsError, client.create, "/small")
        requests = [client.set_async("/small", data) for data in (b"abcde", large, b"abc")]
        self.assertEqual(requests[2].get(timeout=PATIENCE).version, 2)
        self.assertEqual([request.successful() for request in requests], [True, False, True])
        client.set_acls("/small", [make_acl("world", "anyone", read=True)])
        client.delete("/small")

    def test_recipes_live_through_a_client_that_writes_without_end(self):
        ensemble = self.begin([16, 16, 16], **AUTOPURGE)
        Filler(ensemble.client(), 1000, 200).fill()

        for server in ensemble.servers.values():
            client = ensemble.client(server)
            with client.Lock(f"/locks/{server.id}"):
                client.Party("/party", str(server.id)).join()
        self.assertEqual(sorted(synced(client).Party("/party")), ["1", "2", "3"])
        self.assertTrue(all(map(is_refusing, ensemble.servers.values())))
