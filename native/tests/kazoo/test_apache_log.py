"""Apache 3.9 logs a warning for each unknown command, so `zebu lab` must not repeat Zebu's own."""

import collections
import http.server
import json
import os
import subprocess
import threading
import time

STATS = {"server_state": "standalone", "last_processed_zxid": 1, "num_alive_client_connections": 0}
LATENCY = {"min_latency": 0, "avg_latency": 0, "max_latency": 0}


class AdminServer(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        command = self.path.partition("?")[0].rpartition("/")[2]
        answer = {
            "configuration": {"server_id": 0, "client_port": -1},
            "voting_view": {"current_config": {}},
            "initial_configuration": {},
            "monitor": {},
            "server_stats": {"version": self.server.version, "node_count": 5, "server_stats": STATS | LATENCY},
        }.get(command)
        self.server.asked[command] += 1

        self.send_response(404 if answer is None else 200)
        self.end_headers()
        self.wfile.write(json.dumps({"error": f"Unknown command: {command}"} if answer is None else answer).encode())

    def log_message(self, *_):
        pass


def wait_until(condition):
    end = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < end
        time.sleep(0.05)


def test_unknown_commands_are_only_repeated_for_another_program():
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), AdminServer)
    server.version, server.asked = "3.9.5-abc, built on 2026-01-01", collections.Counter()
    threading.Thread(target=server.serve_forever, daemon=True).start()
    command = [os.environ["ZEBU"], "lab", "--http", "127.0.0.1:0", "-s", f"127.0.0.1:{server.server_port}"]

    with subprocess.Popen(command, stdout=subprocess.DEVNULL) as lab:
        try:
            wait_until(lambda: server.asked["server_stats"] >= 8)
            events = server.asked["events"]
            assert (events <= 2, server.asked["incidents"]) == (True, 0), server.asked

            server.version = "3.8.0-zebu-0.2.0, built on 2026-01-01"
            wait_until(lambda: server.asked["events"] > events and server.asked["incidents"] > 0)
        finally:
            lab.kill()
            server.shutdown()
