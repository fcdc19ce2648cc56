"""Runs the examples of `docs/testing.md` as they are written."""

import os
import pathlib
import re
import subprocess
import sys

PAGE = (pathlib.Path(__file__).resolve().parents[3] / "docs/testing.md").read_text(encoding="utf-8")


def write_examples(language, folder, names):
    for name, code in zip(names, re.findall(rf"```{language}\n(.*?)```", PAGE, re.DOTALL), strict=True):
        (folder / name).write_text(code, encoding="utf-8")


def run(command, folder):
    """Runs a command with `zebu` on its PATH. No server may leave its data behind."""
    temporary = folder / "tmp"
    temporary.mkdir(exist_ok=True)
    path = f"{pathlib.Path(os.environ['ZEBU']).resolve().parent}{os.pathsep}{os.environ['PATH']}"
    environment = os.environ | {"PATH": path, "TMPDIR": str(temporary)}

    done = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, timeout=300)
    assert done.returncode == 0, done.stdout + done.stderr
    assert list(temporary.glob("zebu-*")) == []
    return done.stdout


def test_the_example_for_pytest_passes(tmp_path):
    write_examples("python", tmp_path, ["conftest.py", "test_failover.py"])
    assert "2 passed" in run([sys.executable, "-m", "pytest"], tmp_path)


def test_the_fixture_for_pytest_ends_after_a_test_has_forked(tmp_path):
    write_examples("python", tmp_path, ["conftest.py", "unused.py"])
    (tmp_path / "test_fork.py").write_text(
        "import multiprocessing, time\n"
        "def test_fork(zookeeper):\n"
        "    multiprocessing.get_context('fork').Process(target=time.sleep, args=(400,), daemon=True).start()\n"
    )
    assert "1 passed" in run([sys.executable, "-m", "pytest"], tmp_path)


def test_the_example_for_junit_passes(tmp_path):
    sources, class_path = ["ZebuExtension.java", "MajorityTest.java"], os.environ["JUNIT_CLASS_PATH"]
    write_examples("java", tmp_path, sources)
    # One of Debian's jars contains sources, which javac would compile into that jar.
    run(["javac", "-sourcepath", ".", "-d", ".", "-cp", class_path, *sources], tmp_path)

    launcher = ["org.junit.platform.console.ConsoleLauncher", "--select-class", "MajorityTest"]
    assert " 1 tests successful" in run(["java", "-cp", f"{class_path}:.", *launcher], tmp_path)
