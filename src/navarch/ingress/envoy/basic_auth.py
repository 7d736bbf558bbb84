"""Basic authentication: one fixed script for a route table, and the users as data of each route.

Envoy's own filter knows only SHA-1, which htpasswd does not use unless it is told to.
"""

from __future__ import annotations

from functools import cache
from importlib.resources import files

from navarch.ingress.envoy.messages import typed
from navarch.ingress.model import BasicAuth
from navarch.ingress.validation import password_hash_problem
from navarch.machinery.types import Obj

FILTER = "envoy.filters.http.lua"
_BLOWFISH_BITS = 32 * (18 + 4 * 256)


def route_metadata(auth: BasicAuth) -> Obj:
    """Returns what the script reads. A user whose hash it cannot check is left out, and so stays out."""
    realm = "".join(each for each in auth.realm if each.isprintable() and each not in '"\\')
    users = {f"user:{name}": hashed for name, hashed in reversed(auth.users) if not password_hash_problem(hashed)}
    return {"filter_metadata": {FILTER: {"challenge": f'Basic realm="{realm}"', **users}}}


@cache
def table_filters() -> Obj:
    """Returns the settings that turn the script on. In a listener it would cost an interpreter for each server name."""
    parts = [files("navarch.ingress.envoy").joinpath(name).read_text() for name in ("hashes.lua", "basic_auth.lua")]
    script = "\n".join([f'local PI = "{_fraction_of_pi(_BLOWFISH_BITS):x}"', *parts])
    return {FILTER: typed("filters.http.lua.v3.LuaPerRoute", source_code={"inline_string": script})}


def _fraction_of_pi(bits: int) -> int:
    """Returns the first bits after the point, which are the state that Blowfish starts with. The formula is Machin's."""
    spare = 32
    one = 1 << (bits + spare)
    return (16 * _arccot(5, one) - 4 * _arccot(239, one) - 3 * one) >> spare


def _arccot(x: int, one: int) -> int:
    total, power, divisor, sign = 0, one // x, 1, 1
    while power:
        total += sign * (power // divisor)
        power, divisor, sign = power // (x * x), divisor + 2, -sign
    return total
