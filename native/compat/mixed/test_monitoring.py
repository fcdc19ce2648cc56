"""The dashboard and the alert rules use only metrics that the servers have."""

import json
import pathlib
import re

# First, because it adds the folder of `test_operator` to the path.
from mixed import MixedTest

# isort: split
from test_operator import OPERATED, monitor, scrape

FOLDER = pathlib.Path(__file__).resolve().parents[3] / "packaging/monitoring"
ALERTS = FOLDER / "alerts.yml"
PANELS = json.loads((FOLDER / "dashboard.json").read_text())["panels"]
QUERIES = [target["expr"].replace("$__rate_interval", "1m") for panel in PANELS for target in panel["targets"]]

ONLY_WITH_TLS = {"zebu_certificate_expiry_timestamp_seconds", "zebu_revocation_list_expiry_timestamp_seconds"}


class Names(MixedTest):
    def used(self):
        rules = re.findall(r"expr: \|\n((?: {10}.*\n)+)", ALERTS.read_text())
        return set(re.findall(r"\b[a-z]+_\w+\b(?!\()", " ".join(QUERIES + rules)))

    def test_zebu_has_every_metric(self):
        leader = self.of("zebu", "zebu", "zebu", **OPERATED).leader()
        names = {sample.partition("{")[0] for sample in scrape(leader)}
        self.assertEqual(self.used() - names, ONLY_WITH_TLS)

    def test_apache_has_every_metric(self):
        # Its Prometheus provider is not installed. That has the metrics of mntr, and adds those of the process.
        names = set(monitor(self.led_by_the_last("zebu", "apache", "apache").leader()))
        names |= {f"{name[4:]}_{part}" for name in names if name.startswith("cnt_") for part in ("count", "sum")}
        used = {name.removesuffix("_total") for name in self.used() if not name.startswith("process_")}
        only_zebu = {"znode_counters_high", "znode_counter_max", "last_snapshot_age_seconds", "snapshot_pending"}
        only_zebu |= {"disk_free_bytes", "disk_total_bytes", *ONLY_WITH_TLS}
        self.assertEqual(used - names, only_zebu)
