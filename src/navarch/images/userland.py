"""The commands of a small image: busybox from the distribution, and what its build leaves out of the image of that name.

Kubernetes' documents and courses use `wget --timeout`, `nc -z`, `nslookup kubernetes.default`, `printenv` and their like in
busybox containers. Debian's busybox has no timeouts (`wget -T` even crashes), half of nc, and an nslookup that finds no name with a
dot below the search domains. Its shell prefers its own applets to any file, so these get another name inside the binary, and scripts
the usual one. An applet signs its errors with its name, so the scripts call a second, unchanged binary: `busybox.plain`.
"""

from __future__ import annotations

from collections.abc import Mapping

PACKAGES = ("busybox-static", "coreutils", "util-linux", "netcat-openbsd", "libc6", "libbsd0", "libmd0")
MORE = ("printenv", "nohup", "nice", "split", "comm", "base32", "flock")
"""Programs that the usual busybox has as applets, and that need the C library only."""
HIDDEN = {"nc": "nb", "nslookup": "nslookuP", "wget": "wgeT"}
"""Applet -> its name in the patched binary: as long, and at the same place in the order of names."""

WGET = b"""\
#!/bin/sh
# The applet, with the timeout that this build of it lacks: -T SEC, --timeout=SEC (of the whole download).
seconds= left=$#
while [ "$left" -gt 0 ]; do
  word=$1; shift; left=$((left - 1))
  case $word in
    --timeout=*) seconds=${word#*=} ;;
    -T | --timeout) seconds=$1; shift; left=$((left - 1)) ;;
    -T* | -[cqS]T* | -[cqS][cqS]T*)
      seconds=${word#*T}; word=${word%%T*}
      [ "$word" = - ] || set -- "$@" "$word"
      [ -n "$seconds" ] || { seconds=$1; shift; left=$((left - 1)); } ;;
    -O | -o | -P | -U | -Y | --header | --post-data | --post-file | -[cqS]O)
      set -- "$@" "$word" "$1"; shift; left=$((left - 1)) ;;
    *) set -- "$@" "$word" ;;
  esac
done
[ -n "$seconds" ] || exec "${0%/*}/busybox.plain" wget "$@"
exec 3>&2 2>/dev/null # or sh says "Terminated"
(exec timeout "$seconds" "${0%/*}/busybox.plain" wget "$@" 2>&3 3>&-)
code=$?
[ "$code" != 143 ] || { echo "wget: download timed out" >&3; code=1; }
exit "$code"
"""
NC = b"""\
#!/bin/sh
# The applet, or OpenBSD's nc for options that this build of it lacks (-z, -v, -u, -k, -n).
for word; do
  case $word in
    -e) break ;;
    -[a-z]*) case $word in *[zvukn]*) exec nc.openbsd -N "$@" ;; esac ;;
  esac
done
exec "${0%/*}/busybox.plain" nc "$@"
"""
NSLOOKUP = b"""\
#!/bin/sh
# The applet, asked for one search domain after another until a name is found, as programs do it.
case ${1-} in
  '' | -* | *. | *:* | *.*.*.*.*) ;;
  *[!0-9.]*)
    for domain in $(sed -n 's/^search //p' /etc/resolv.conf); do
      found=$("${0%/*}/busybox.plain" nslookup "$1.$domain" ${2:+"$2"} 2>&1) && { echo "$found"; exit; }
    done ;;
esac
exec "${0%/*}/busybox.plain" nslookup "$@"
"""


def commands(available: Mapping[str, bytes | str], directory: str) -> tuple[dict[str, bytes], dict[str, str]]:
    """Files and links, by path, that put the commands into a directory of an image; libraries are not among them."""
    busybox = next(available[path] for path in ("usr/bin/busybox", "bin/busybox") if path in available)
    assert isinstance(busybox, bytes)
    scripts = {"wget": WGET, "nc": NC, "nslookup": NSLOOKUP}
    binaries = {"busybox": with_hidden(busybox), "busybox.plain": busybox}
    files = {f"{directory}/{name}": content for name, content in (binaries | scripts).items()}
    links = {f"{directory}/{applet}": "busybox" for applet in applets(busybox) if f"{directory}/{applet}" not in files}
    return files, links


def programs(available: Mapping[str, bytes | str]) -> list[str]:
    """Paths of the programs that come beside busybox."""
    return [next(p for p in (f"usr/bin/{name}", f"bin/{name}") if p in available) for name in (*MORE, "nc.openbsd")]


def with_hidden(busybox: bytes) -> bytes:
    """The binary with the HIDDEN applets under other names."""
    start, end = _table(busybox)
    table = busybox[start:end]
    for name, other in HIDDEN.items():
        table = table.replace(b"\0%s\0" % name.encode(), b"\0%s\0" % other.encode())
    return busybox[:start] + table + busybox[end:]


def applets(busybox: bytes) -> list[str]:
    """The applets' names."""
    start, end = _table(busybox)
    return [name.decode() for name in busybox[start:end].split(b"\0")]


def _table(busybox: bytes) -> tuple[int, int]:
    """Returns where the names are inside the binary: sorted, NUL-separated, starting with `[`."""
    start = busybox.index(b"[\0[[\0")
    return start, busybox.index(b"\0\0", start)
