"""The registry in a folder, behind the server that puts large bodies on the disk."""

from __future__ import annotations

import asyncio
import http.client
import json
import time
from pathlib import Path

from navarch.http.server import Limits
from navarch.http.spooling import IN_MEMORY, SpoolingServer
from navarch.images.registry.blobs import digest_of
from navarch.images.registry.folder import FolderRegistry
from navarch.images.registry.repository import UNUSED_SECONDS


async def test_a_layer_larger_than_the_servers_memory_is_kept_until_its_image_is_deleted(tmp_path: Path) -> None:
    images, layer = FolderRegistry(tmp_path / "images"), bytes(range(256)) * (IN_MEMORY // 64)
    limits = Limits(body_bytes=1 << 30, held_bytes=2 * IN_MEMORY)
    server = SpoolingServer(images.answer, limits, tmp_path, lambda connection, headers: "")
    await server.listen("127.0.0.1", 0)
    connection = http.client.HTTPConnection("127.0.0.1", server.port, timeout=60)

    async def ask(method: str, path: str, body: bytes = b"") -> tuple[int, bytes]:
        def send() -> tuple[int, bytes]:
            connection.request(method, f"/v2/{path}", body, {"Content-Type": "a/b"})
            with connection.getresponse() as response:
                return response.status, response.read()

        return await asyncio.to_thread(send)

    blob, manifest = f"a/b/blobs/{digest_of(layer)}", json.dumps({"layers": [{"digest": digest_of(layer)}]}).encode()
    try:
        assert (await ask("PUT", "a/b/manifests/1", manifest))[0] == 400
        assert (await ask("POST", f"a/b/blobs/uploads/?digest={digest_of(layer)}", layer))[0] == 201
        assert (await ask("PUT", "a/b/manifests/1", manifest))[0] == 201
        assert await ask("GET", "_catalog") == (200, b'{"repositories":["a/b"]}')
        for outside in ("a/b/manifests/..%2Ftags%2F1", "a/b/blobs/..%2Ftags%2F1"):
            assert (await ask("GET", outside))[0] == 404
        assert (await ask("DELETE", "a/b/manifests/..%2Ftags%2F1"))[0] == 404
        await images.collect_garbage(time.time() + 2 * UNUSED_SECONDS)
        assert await ask("GET", blob) == (200, layer)

        assert (await ask("DELETE", f"a/b/manifests/{digest_of(manifest)}"))[0] == 202
        assert await ask("GET", "a/b/tags/list") == (200, b'{"name":"a/b","tags":[]}')
        await images.collect_garbage(time.time() + 2 * UNUSED_SECONDS)
        assert (await ask("GET", blob))[0] == 404
    finally:
        connection.close()
        await server.close()


async def test_a_stranger_is_refused_before_their_body_takes_room_on_the_disk(tmp_path: Path) -> None:
    answer, limits = FolderRegistry(tmp_path).answer, Limits(body_bytes=1 << 30)
    server = SpoolingServer(answer, limits, tmp_path, lambda connection, headers: f"not for {headers['host']}")
    await server.listen("127.0.0.1", 0)
    reader, writer = await asyncio.open_connection("127.0.0.1", server.port)
    try:
        writer.write(b"POST /v2/ HTTP/1.1\r\nHost: you\r\nContent-Length: 999999999\r\n\r\n" + bytes(IN_MEMORY + 1))
        said = await asyncio.wait_for(reader.read(), 20)
        assert said.startswith(b"HTTP/1.1 403")
        assert b"not for you" in said
    finally:
        writer.close()
        await server.close()
