"""The images that are built from the distribution's packages can do what documents and courses do in those of the same name."""

from __future__ import annotations

import pytest
from tests.support.harness import Cluster

BUSYBOX = {
    "wget -qO- http://127.0.0.1:8080/": "hello",
    "wget -T 5 -qO- http://127.0.0.1:8080/": "hello",
    "wget -qT5 -O - http://127.0.0.1:8080/": "hello",
    "wget --spider --timeout=5 127.0.0.1:8080": "remote file exists",
    "wget --header 'Host: a b' --timeout 5 -q -O- http://127.0.0.1:8080/": "hello",
    "nc -l -p 9000 -e sleep 60 & until grep -q :2328 /proc/net/tcp*; do sleep 0.1; done; wget --spider --timeout=1 127.0.0.1:9000": "wget: download timed out",
    "nc -l -p 9001 -e echo served & until grep -q :2329 /proc/net/tcp*; do sleep 0.1; done; nc 127.0.0.1 9001 </dev/null": "served",
    "wget -q http://127.0.0.1:8081/": "wget: can't connect",
    "wget -T 5 -q http://127.0.0.1:8081/": "wget: can't connect",
    "nc 127.0.0.1 8081": "nc: can't connect",
    "nslookup": "Usage: nslookup ",
    "nc -zv -w 2 127.0.0.1 8080": "succeeded",
    "nc -z -w 2 127.0.0.1 8081 || echo closed": "closed",
    "nslookup kubernetes.default.svc.cluster.local": "Address",
    "nslookup kubernetes.default && echo found": "found",
    "nslookup nobody || echo missing": "missing",
    "nslookup 10.96.0.1": "10.in-addr.arpa",
    "ping -c 1 127.0.0.1": "1 packets received",
    "printenv MY_NODE_NAME; env | grep HOSTNAME": "HOSTNAME=busy",
    'i=0; while [ $i -lt 2 ]; do echo "$i: $(date)"; i=$((i+1)); sleep 0.1; done': "1: ",
    "[[ -e /www/index.html ]] && echo -en '\\n\\n' && tail -n+1 /www/index.html": "hello",
    "nohup rev /www/index.html": "olleh",
    "id -u; vi --help": "vi [",
}
"""Command in a shell -> what it prints."""
NGINX = {
    "curl -sS --max-time 5 http://localhost/": "Welcome to nginx!",
    "nginx -t": "test is successful",
    "echo ${BASH_VERSION%%.*}; id nginx": "uid=101",
    "apt-get --version || printenv HOSTNAME": "web",
}


@pytest.mark.parametrize(
    ("name", "image", "shell", "commands"), [("busy", "busybox", "sh", BUSYBOX), ("web", "nginx", "bash", NGINX)]
)
def test_the_usual_commands_work(
    cluster: Cluster, namespace: str, name: str, image: str, shell: str, commands: dict[str, str]
) -> None:
    serving = ("--", "sh", "-c", "mkdir /www; echo hello >/www/index.html; exec httpd -f -p 8080 -h /www")
    cluster.kubectl("run", name, "-n", namespace, f"--image={image}", *(serving if name == "busy" else ()))
    cluster.kubectl("wait", "-n", namespace, "--for=condition=Ready", f"pod/{name}", "--timeout=60s")
    script = "\n".join(f"echo '== {number}'; {{ {command}; }} 2>&1" for number, command in enumerate(commands))
    printed = cluster.kubectl("exec", "-n", namespace, name, "--", shell, "-c", script, check=False).stdout
    answers = [part.partition("\n")[2] for part in printed.split("== ")[1:]]
    failed = [f"{c}: {a}" for (c, expected), a in zip(commands.items(), answers, strict=True) if expected not in a]
    assert failed == []
