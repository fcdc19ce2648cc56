"""The dashboard and the alert rules are valid, and use only metrics that both kinds of server have.

Prometheus's promtool is named by the environment variable PROMTOOL.
"""

import json
import os
import pathlib
import re
import subprocess
import tempfile
import unittest

# First, because it adds the folder of `test_operator` to the path.
from mixed import PATIENCE, MixedTest

# isort: split
from test_operator import OPERATED, monitor, scrape

FOLDER = pathlib.Path(__file__).resolve().parents[3] / "packaging/monitoring"
ALERTS = FOLDER / "alerts.yml"
PANELS = json.loads((FOLDER / "dashboard.json").read_text())["panels"]
QUERIES = [target["expr"].replace("$__rate_interval", "1m") for panel in PANELS for target in panel["targets"]]

# The metrics of a leader over 20 minutes, in promtool's notation.
HEALTHY = {
    "up": "1x20",
    "quorum_size": "3x20",
    "leader_uptime": "0+60000x20",
    "synced_followers": "2x20",
    "looking_count": "1x20",
    "fsynctime_sum": "0+500x20",
    "fsynctime_count": "0+100x20",
    "outstanding_requests": "10x20",
    "open_file_descriptor_count": "100x20",
    "max_file_descriptor_count": "1000x20",
    "connection_rejected": "3x20",
    "digest_mismatches_count": "0x20",
}
GONE = "3x5 stale"
# The only alert that fires, and what differs from a healthy leader.
CASES = [
    (None, {}),
    (None, {"quorum_size": "_", "leader_uptime": "_", "synced_followers": "_"}),
    ("ServerDown", {"up": "0x20"}),
    ("NoLeader", {"quorum_size": GONE, "leader_uptime": GONE, "synced_followers": GONE}),
    ("FollowerMissing", {"synced_followers": "1x20"}),
    ("FrequentElections", {"looking_count": "0+1x20"}),
    ("FrequentElections", {"looking_count": "_", "looking_count_total": "0+1x20"}),
    ("FrequentElections", {"looking_count": "0+1x20", "looking_count_total": "0+1x20"}),
    ("SlowDisk", {"fsynctime_sum": "0+20000x20"}),
    (None, {"last_snapshot_age_seconds": "9000+60x20", "snapshot_pending": "0x20"}),
    ("SnapshotOld", {"last_snapshot_age_seconds": "9000+60x20", "snapshot_pending": "1x20"}),
    ("RequestsQueued", {"outstanding_requests": "900x20"}),
    ("FileDescriptorsLow", {"open_file_descriptor_count": "900x20"}),
    ("ConnectionsRefused", {"connection_rejected": "0+1x20"}),
    ("DigestMismatch", {"digest_mismatches_count": "0x15 1x5"}),
    ("ZnodeCounterHigh", {"znode_counters_high": "1x20"}),
    ("ZnodeCounterNearLimit", {"znode_counter_max": "2100000000x20"}),
]


class Rules(unittest.TestCase):
    def promtool(self, action, document):
        # JSON is also YAML.
        with tempfile.NamedTemporaryFile("w") as file:
            json.dump(document, file)
            file.flush()
            command = [os.environ["PROMTOOL"], action, "rules", file.name]
            done = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_each_alert_fires_only_for_its_cause(self):
        alerts = set(re.findall(r"alert: ZooKeeper(\w+)", ALERTS.read_text()))
        self.assertEqual(alerts, {alert for alert, _ in CASES if alert})
        tests = []
        for alert, changes in CASES:
            metrics = {**HEALTHY, **changes}.items()
            series = [{"series": f'{name}{{job="zebu",instance="zk1"}}', "values": values} for name, values in metrics]
            firing = {
                "expr": 'count by (alertname) (ALERTS{alertstate="firing"})',
                "eval_time": "20m",
                "exp_samples": [{"labels": f'{{alertname="ZooKeeper{alert}"}}', "value": 1}] if alert else [],
            }
            tests.append({"interval": "1m", "input_series": series, "promql_expr_test": [firing]})
        self.promtool("test", {"rule_files": [str(ALERTS)], "tests": tests})

    def test_the_queries_of_the_dashboard_are_valid(self):
        rules = [{"record": f"query{number}", "expr": query} for number, query in enumerate(QUERIES)]
        self.promtool("check", {"groups": [{"name": "dashboard", "rules": rules}]})


class Names(MixedTest):
    def used(self):
        rules = re.findall(r"expr: \|\n((?: {10}.*\n)+)", ALERTS.read_text())
        return set(re.findall(r"\b[a-z]+_\w+\b(?!\()", " ".join(QUERIES + rules)))

    def test_zebu_has_every_metric(self):
        leader = self.of("zebu", "zebu", "zebu", **OPERATED).leader()
        self.assertEqual(self.used() - set(scrape(leader)), set())

    def test_apache_has_every_metric(self):
        # Its Prometheus provider is not installed. That has the metrics of mntr, and adds those of the process.
        names = set(monitor(self.led_by_the_last("zebu", "apache", "apache").leader()))
        names |= {f"{name[4:]}_{part}" for name in names if name.startswith("cnt_") for part in ("count", "sum")}
        used = {name.removesuffix("_total") for name in self.used() if not name.startswith("process_")}
        only_zebu = {"znode_counters_high", "znode_counter_max", "last_snapshot_age_seconds", "snapshot_pending"}
        self.assertEqual(used - names, only_zebu)
