"""Follows `docs/first-session.md` with a real demo. Only the ports and the leader's pid are replaced."""

import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import threading
import unittest
import urllib.request

from ensemble import PATIENCE, wait_for
from test_demo import Demo, runs_of_ports

ROOT = pathlib.Path(__file__).resolve().parents[3]
PAGES = {"en": ROOT / "docs/first-session.md", "zh": ROOT / "docs/first-session.zh-CN.md"}
LEADS = r"server \d \(pid (\d+)\) leads"


def blocks(language, page="en"):
    return re.findall(rf"```{language}\n(.*?)```", PAGES[page].read_text(encoding="utf-8"), re.DOTALL)


def general(line):
    """Any server may be the leader."""
    return re.sub(
        r"(?<=127\.0\.0\.1:)\d+|\d \(pid \d+\)|(?<=\[server )\d|(?<=missing: server )\d", "N", " ".join(line.split())
    )


def lacking(shown, printed):
    """The lines that the page shows, but that were not printed. A line may end in "…"."""
    printed, missing = [general(line) for line in printed], []
    for line in filter(None, map(general, shown)):
        pattern = re.escape(line).replace("…", ".*")
        found = next((one for one in printed if re.fullmatch(pattern, one)), None)
        if found is None:
            missing.append(line)
        elif line != "…":
            printed.remove(found)
    return missing


class FirstSession(unittest.TestCase):
    def open_terminal(self, folder):
        programs = folder / "bin"
        programs.mkdir()
        (programs / "zebu").symlink_to(os.path.abspath(os.environ["ZEBU"]))
        path = os.pathsep.join([str(programs), os.path.dirname(sys.executable), os.environ["PATH"]])

        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
        shell = self.enterContext(
            subprocess.Popen(["sh"], cwd=folder, env=os.environ | {"PATH": path}, text=True, **pipes)
        )
        self.addCleanup(shell.stdin.close)
        lines = []
        threading.Thread(target=lambda: lines.extend(shell.stdout), daemon=True).start()
        return shell, lines

    def expect(self, shown, printed):
        try:
            wait_for("the output", lambda: not lacking(shown, list(printed)))
        except AssertionError:
            self.fail(f"{lacking(shown, printed)} is not in {printed}")

    def test_each_step_prints_what_the_page_shows(self):
        folder = pathlib.Path(tempfile.mkdtemp(prefix="first-session-", dir=os.environ.get("ZEBU_TEST_DIR")))
        self.addCleanup(shutil.rmtree, folder, ignore_errors=True)
        demo = Demo(folder / "demo-data", runs_of_ports())
        self.addCleanup(demo.end)
        self.expect(blocks("text")[0].splitlines(), demo.lines)
        pid = re.search(LEADS, "".join(demo.lines))[1]

        def localised(text):
            text = re.sub(r"zebu cli (?!-s)", "zebu cli -s 127.0.0.1:2181 ", text).replace("-9 4711", f"-9 {pid}")
            return re.sub(r":218(\d)", lambda port: f":{demo.client_ports + int(port[1]) - 1}", text)

        (folder / "worker.py").write_text(localised(blocks("python")[0]))
        shell, printed = self.open_terminal(folder)
        for step in "".join(blocks("console")).split("$ ")[1:]:
            command, *shown = step.splitlines()
            printed.clear()
            print(f"{localised(command)}\necho done", file=shell.stdin, flush=True)
            self.expect([*shown, "done"], printed)

        wait_for("the demo reports the new leader", lambda: "epoch 2" in "".join(demo.lines))
        with urllib.request.urlopen(f"http://127.0.0.1:{demo.http}/", timeout=PATIENCE) as lab:
            self.assertEqual(lab.status, 200)

    def test_the_lab_has_the_buttons_that_the_pages_name(self):
        for language, page in PAGES.items():
            files = (ROOT / "static/texts" / language).glob("*.json")
            texts = [text for file in files for text in json.loads(file.read_text(encoding="utf-8")).values()]
            names = re.findall(r"\*\*(.+?)\*\*", page.read_text(encoding="utf-8"))
            self.assertEqual((len(names), [name for name in names if name not in texts]), (3, []))

    def test_the_chinese_page_has_the_same_steps(self):
        self.assertEqual(blocks(r"\w+", "zh"), blocks(r"\w+"))
