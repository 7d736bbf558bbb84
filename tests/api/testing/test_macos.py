"""Laptops are Macs: an API server with hollow nodes asks for nothing that only Linux has."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import tests.support.macos

USE = """
from navarch.testing import Cluster

POD = "apiVersion: v1\\nkind: Pod\\nmetadata: {name: a}\\nspec: {containers: [{name: a, image: b}]}"
for subprocess in (False, True):
    with Cluster(nodes=1, subprocess=subprocess) as cluster:
        cluster.client.apply(POD)
        cluster.client.wait(lambda: cluster.client.get("pod", "a").get("status", {}).get("phase") == "Running")
print("ran")
"""
SERVE = """
import os, pathlib, signal, threading, time
from navarch.cli.apiserver import command

home = pathlib.Path(__file__).parent


def stop_when_ready():
    while not (home / "admin.kubeconfig").exists():
        time.sleep(0.1)
    os.kill(os.getpid(), signal.SIGTERM)


threading.Thread(target=stop_when_ready, daemon=True).start()
command.main(["--secure-port", "0", "--data-dir", str(home), "--controllers", "--scheduler", "--nodes", "1"])
"""
LEARN = """
import asyncio, os, tempfile, threading, time, uvloop
from navarch.learn import simulated, simulator
from navarch.learn.course import Course
from navarch.learn.exercise import judge

with tempfile.TemporaryDirectory() as home:
    os.environ.update(XDG_STATE_HOME=home, KUBECONFIG=f"{home}/kubeconfig")
    course = Course()
    course.home.mkdir(parents=True)
    serving = threading.Thread(target=lambda: uvloop.run(simulator.serve(course.home, asyncio.Event())), daemon=True)
    serving.start()  # here, since a process of its own would have all of Linux
    while not (course.home / simulated.SOCKET).exists():
        assert serving.is_alive()
        time.sleep(0.05)
    course.start("nodes", 0)
    while "no node takes it" not in (said := str(judge(course.current()[1], course.place()))):
        time.sleep(0.05)
    print(said)
    course.stop()
    serving.join()
"""


def run_as_on_macos(script: str, directory: Path) -> str:
    path = directory / "script.py"
    path.write_text(script)
    words = [sys.executable, tests.support.macos.__file__, str(path)]
    done = subprocess.run(words, capture_output=True, text=True, timeout=120, check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout


def test_clusters_for_tests_run(tmp_path: Path) -> None:
    assert run_as_on_macos(USE, tmp_path) == "ran\n"


def test_the_api_server_runs(tmp_path: Path) -> None:
    assert "API server ready" in run_as_on_macos(SERVE, tmp_path)


def test_a_lesson_runs(tmp_path: Path) -> None:
    assert "no node takes it" in run_as_on_macos(LEARN, tmp_path)
