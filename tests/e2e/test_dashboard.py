"""The tabs of an object's page that take real containers: logs, shell, port-forward and usage, through `navarch dashboard`."""

from __future__ import annotations

import re
import socket
import subprocess
from collections.abc import Callable, Generator
from contextlib import contextmanager
from functools import partial

import pytest
from playwright.sync_api import Locator, Page, expect
from tests.support.browser import HOSTILE, barriers, chromium, go, viewing
from tests.support.harness import BIN, Cluster
from tests.support.objects import deployment

SERVES = rf"""
[ -e /kept/again ] || {{ touch /kept/again; echo last words; exit 1; }}
printf '\033[31mred\033[0m \033]0;title\007%s\n' '{HOSTILE}'
head -c 300000 /dev/zero >/kept/file
exec httpd -f -p 8080 -h /kept
"""


@contextmanager
def dashboard(cluster: Cluster) -> Generator[str]:
    words = [str(BIN / "navarch"), "dashboard", "--name", cluster.name, *cluster.places, "--port=0", "--no-open"]
    with subprocess.Popen(words, env=cluster.environment, stdout=subprocess.PIPE, text=True) as process:
        try:
            yield next(line.strip() for line in process.stdout or () if "http://" in line)
        finally:
            process.terminate()


def tab(page: Page, name: str) -> Locator:
    page.get_by_label("Views of this object").get_by_role("link", name=name).click()
    return page.get_by_role("region", name=name, exact=True)


def test_logs_shell_ports_and_usage_of_a_deployment(cluster: Cluster, namespace: str) -> None:
    web = deployment("web", 2, image="busybox")
    web["metadata"]["namespace"] = namespace
    spec = web["spec"]["template"]["spec"]
    spec |= {"terminationGracePeriodSeconds": 0, "volumes": [{"name": "kept", "emptyDir": {}}]}
    spec["containers"][0] |= {
        "command": ["sh", "-c", SERVES],
        "ports": [{"containerPort": 8080}],
        "volumeMounts": [{"name": "kept", "mountPath": "/kept"}],
    }
    cluster.apply(web)
    route = f"/object/deployments.apps/{namespace}/web"
    with dashboard(cluster) as url, chromium() as browser, viewing(browser, url, route) as page:
        _logs(page)
        _shell(page, partial(cluster.kubectl, "-n", namespace))
        _ports(page)
        _usage(page)
        go(page, f"/object/nodes/-/{cluster.get('nodes')['items'][0]['metadata']['name']}?tab=usage")
        expect(page.locator(".amount").last).to_contain_text(re.compile(r"\d[MG]i now. The node has"))


def _logs(page: Page) -> None:
    logs = tab(page, "Logs")
    lines = logs.get_by_role("log").locator("span")
    logs.get_by_label("Filter").fill("RED")
    expect(lines).to_have_text([f"red {HOSTILE}"] * 2)
    assert not barriers(page)
    logs.get_by_label("Filter").fill("")
    logs.get_by_label("Before the last restart").check()
    expect(lines).to_have_text(["last words"] * 2)


def _shell(page: Page, kubectl: Callable[..., object]) -> None:
    shell = tab(page, "Shell")
    shell.get_by_role("button", name="Open a shell").click()
    screen = shell.locator(".xterm-rows")

    def run(command: str) -> None:
        screen.click(force=True)
        page.keyboard.type(command)
        page.keyboard.press("Enter")

    expect(screen).to_contain_text("#")
    assert not barriers(page)
    run("while [ $(stty size | cut -d' ' -f2) -lt 80 ]; do sleep 0.1; done; echo wide$((1 + 1))")
    expect(screen).to_contain_text("wide2")
    page.set_viewport_size({"width": 390, "height": 800})
    run("while [ $(stty size | cut -d' ' -f2) -gt 60 ]; do sleep 0.1; done; echo narrow$((1 + 1))")
    expect(screen).to_contain_text("narrow2")
    page.set_viewport_size({"width": 1280, "height": 800})
    page.keyboard.press("Shift+Tab")
    expect(shell.get_by_role("button", name="Close the shell")).to_be_focused()

    # The shell lives on behind the logs, which are live and bounded. It writes to them once the test creates a file.
    run("cat /etc/hostname >/proc/1/fd/1; until [ -e /kept/go ]; do sleep 0.1; done; seq 5000 >/proc/1/fd/1")
    lines = tab(page, "Logs").get_by_role("log").locator("span")
    pod = lines.filter(has_text="web-").inner_text()
    kubectl("exec", pod, "--", "touch", "/kept/go")
    expect(lines.last).to_have_text("5000")
    expect(lines).to_have_count(2000)
    tab(page, "Shell")
    run("exit 3")
    expect(shell).to_contain_text("The shell has ended with exit code 3.")


def _ports(page: Page) -> None:
    ports = tab(page, "Ports")
    ports.get_by_role("button", name="Forward", exact=True).click()
    address = ports.get_by_role("link", name="127.0.0.1").inner_text()
    assert page.request.get(f"http://{address}/file").body() == bytes(300_000)
    assert not barriers(page)
    ports.get_by_role("button", name="Stop").click()
    expect(ports.get_by_role("link")).to_have_count(0)
    with pytest.raises(ConnectionRefusedError):
        socket.create_connection(("127.0.0.1", int(address.partition(":")[2])))

    ports.get_by_label("Port of the pod").fill("81")
    ports.get_by_role("button", name="Forward", exact=True).click()
    address = ports.get_by_role("link", name="127.0.0.1").inner_text()
    with socket.create_connection(("127.0.0.1", int(address.partition(":")[2]))) as connection:
        assert connection.recv(1) == b""
    expect(ports).to_contain_text("connection refused")


def _usage(page: Page) -> None:
    usage = tab(page, "Usage")
    expect(usage.locator("tbody tr")).to_have_text([re.compile(r"web-.*\dm.*\d[KM]i")] * 2)
    expect(usage.locator("canvas")).to_have_count(2)
    assert not barriers(page)
