"""Applying nftables transactions, through libnftables: a tenth of a millisecond where the nft command takes ten.

The library waits with select(), which ends the whole process where a descriptor's number is 1024 or more: a thousand
connections to any port of the node would do.
"""

from __future__ import annotations

import ctypes
import ctypes.util
import json
import os
from concurrent.futures import ThreadPoolExecutor
from functools import cache
from typing import Any

OUTPUT_JSON = 1 << 4
"""NFT_CTX_OUTPUT_JSON"""
CLONE_FILES = 0x400
FEW = 900
"""So many descriptors may be open without harm, and some more that come meanwhile."""


class NftError(Exception):
    """The kernel or the parser refused the transaction: nothing of it was applied. The message is nftables' own."""


@cache
def _library() -> Any:
    library = ctypes.CDLL(ctypes.util.find_library("nftables") or "libnftables.so.1")
    library.nft_ctx_new.restype = ctypes.c_void_p
    library.nft_ctx_new.argtypes = [ctypes.c_uint32]
    library.nft_ctx_free.argtypes = [ctypes.c_void_p]
    library.nft_ctx_get_error_buffer.restype = ctypes.c_char_p
    library.nft_ctx_get_output_buffer.restype = ctypes.c_char_p
    library.nft_ctx_output_set_flags.argtypes = [ctypes.c_void_p, ctypes.c_uint]
    for name in ("buffer_error", "buffer_output", "get_error_buffer", "get_output_buffer"):
        getattr(library, f"nft_ctx_{name}").argtypes = [ctypes.c_void_p]
    library.nft_run_cmd_from_buffer.argtypes = [ctypes.c_void_p, ctypes.c_char_p]
    return library


def apply(transaction: str) -> None:
    """Runs the commands as one transaction in this process's network namespace. Raises NftError."""
    _run(transaction, 0)


def ask(command: str) -> list[dict[str, Any]]:
    """Returns what a command that lists something finds, as nftables' JSON has it. Raises NftError."""
    return json.loads(_run(command, OUTPUT_JSON) or b"{}").get("nftables", [])


def _run(commands: str, flags: int) -> bytes:
    os.close(lowest := os.open(os.devnull, os.O_RDONLY))
    if lowest < FEW:
        return _run_here(commands, flags)
    with ThreadPoolExecutor(1, initializer=_forget_descriptors) as thread:
        return thread.submit(_run_here, commands, flags).result()


def _forget_descriptors() -> None:
    """Gives this thread a table of descriptors of its own, in which low numbers are free."""
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_FILES):
        raise OSError(ctypes.get_errno(), "unshare")
    os.closerange(3, os.sysconf("SC_OPEN_MAX"))


def _run_here(commands: str, flags: int) -> bytes:
    """A context is made for each call: a kept one caches chains and sets that other programs may have changed."""
    library = _library()
    context = library.nft_ctx_new(0)
    try:
        library.nft_ctx_output_set_flags(context, flags)
        library.nft_ctx_buffer_error(context)
        library.nft_ctx_buffer_output(context)
        if library.nft_run_cmd_from_buffer(context, commands.encode()):
            raise NftError(library.nft_ctx_get_error_buffer(context).decode(errors="replace").strip())
        return library.nft_ctx_get_output_buffer(context)
    finally:
        library.nft_ctx_free(context)
