#!/usr/bin/env bash
# script/up from nothing on Debian 12 and 13 (or the releases named): their containerd, crun, nftables, Python. Ten minutes each, as root.
# Each in a folder with its packages and namespaces of its own. Packages come as this machine gets them; the cluster then runs
# in a network that leads nowhere.
set -euo pipefail
[ $# -gt 0 ] || set -- bookworm trixie
if [ $# -gt 1 ]; then
  for release in "$@"; do bash "$0" "$release"; done
  exit
fi
export release=$1 name=$1-$$
given=$(mktemp -d); trap 'rm -rf "$given"' EXIT
git clone -q . "$given/navarch"
cat >"$given/packages" <<'END'
set -euo pipefail
cd navarch; script/setup node
exec .venv/bin/python -c 'from tests.support.harness import build_archives; build_archives()'
END
cat >"$given/offline" <<'END'
set -euo pipefail
cd navarch
trap '.venv/bin/navarch down --name "$name"' EXIT
script/up --name "$name"
before=$(pgrep -f "navarch.cli.main (agent|controlplane)"); script/up --name "$name" >/dev/null
[ "$before" = "$(pgrep -f 'navarch.cli.main (agent|controlplane)')" ]                # again, and nothing happens
navarch() { .venv/bin/navarch kubectl --name "$name" "$@"; }
address=$(navarch get service ngx -o 'jsonpath={.spec.clusterIP}')
.venv/bin/python -c "import urllib.request as u; assert b'nginx' in u.urlopen('http://$address/', timeout=60).read()"
navarch run box --image=busybox --restart=Never --command -- sh -c 'wget -qO- http://ngx.default.svc.cluster.local | grep -c nginx'
navarch wait --for=jsonpath='{.status.phase}'=Succeeded pod/box --timeout=120s
case $(dpkg-query -W -f '${Version}' containerd) in
  1.*) ;;
  *) navarch run apart --image=busybox --restart=Never --overrides='{"spec":{"hostUsers":false}}' --command -- cat /proc/self/uid_map
     navarch wait --for=jsonpath='{.status.phase}'=Succeeded pod/apart --timeout=120s
     navarch logs apart | grep -q ' 65536 *65536$' ;;
esac
navarch get nodes,pods -A -o wide
navarch get --raw /navarch/dashboard/packages/preact.js >/dev/null                  # it is there, though npm is not
navarch delete pod box
.venv/bin/python tests/suites/first_minutes.py README.md "$name"
{
  printf -- '- %s: script/up twice, a Service by address and by name, the first minutes of the README: passed. ' "$release"
  dpkg-query -W -f '${Package} ${Version}, ' containerd crun nftables python3; echo
} | sed 's/, $//' >&3
END
bash tests/suites/inside_debian "$release" "$given" 3>>"$RESULT"
