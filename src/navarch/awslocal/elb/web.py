"""A client's connection to an HTTP or HTTPS listener. Each request gets a connection of its own to its target."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Mapping
from contextlib import suppress

from navarch.awslocal.elb import rules
from navarch.awslocal.elb.model import Listener
from navarch.awslocal.elb.rules import Asked, Headers, Peer
from navarch.awslocal.elb.targets import Pool
from navarch.awslocal.elb.wire import Head, Idle, MalformedError, Messages, Stream, carry_body, end, packed, splice
from navarch.http.heads import BODILESS, REASONS
from navarch.machinery.clock import World
from navarch.machinery.types import Obj

LINGER_SECONDS = 5.0
CHUNKED = ("Transfer-Encoding", "chunked")
UPGRADE = [("Upgrade", "websocket"), ("Connection", "upgrade")]


class WebConnection:
    """`listener` returns the listener as it is now, so that a kept connection follows new rules."""

    def __init__(
        self,
        client: Stream,
        ends: tuple[Peer, Peer],
        listener: Callable[[], Listener],
        pools: Mapping[str, Pool],
        world: World,
    ) -> None:
        self._client, self._ends, self._listener = client, ends, listener
        self._pools, self._world = pools, world
        self._requests = Messages(client, requests=True)
        self._scheme = listener().protocol.lower()
        self._answering = False
        """Whether a part of the target's answer is out, so that no error can be told any more."""

    async def serve(self) -> None:
        """Raises OSError where the connection has to be broken off."""
        keep = True
        while keep:
            try:
                async with asyncio.timeout(self._listener().idle_seconds):
                    head = await self._requests.head()
            except MalformedError:
                await self._error(None, 400)
                break
            except OSError:
                return
            keep = await self._answer(head)
        await self._linger()

    async def _linger(self) -> None:
        """Reads what the client still sends: it would find its connection reset, and no answer."""
        writer = self._client.writer
        if writer.can_write_eof() and not writer.transport.is_closing():
            writer.write_eof()
            with suppress(OSError):
                async with asyncio.timeout(LINGER_SECONDS):
                    while await self._client.reader.read(1 << 16):
                        pass

    async def _answer(self, head: Head) -> bool:
        """Returns whether another request may follow."""
        listener = self._listener()
        if not head.url.startswith("/") or (head.upgrade and _has_body(head)):
            return await self._error(head, 400)
        if len(rules.values(head.headers, "host")) > 1:
            return await self._error(head, 400)
        asked = Asked(head.method, head.url, head.headers, self._ends[0], self._scheme, self._ends[1][1])
        action = rules.action_for(listener, asked)
        match action.get("Type"):
            case "forward":
                return await self._forward(listener, head, asked, action)
            case "redirect" if config := action.get("RedirectConfig"):
                status = 301 if config.get("StatusCode") == "HTTP_301" else 302
                return await self._reply(head, status, [("Location", rules.location(config, asked))], b"")
            case "fixed-response" if config := action.get("FixedResponseConfig"):
                media = [("Content-Type", f"{config.get('ContentType') or 'text/plain'}; charset=utf-8")]
                return await self._reply(head, int(config["StatusCode"]), media, config.get("MessageBody", "").encode())
            case _:  # such as a log-in, which must not be skipped
                return await self._error(head, 500)

    async def _forward(self, listener: Listener, head: Head, asked: Asked, action: Obj) -> bool:
        random = self._world.random()
        pool = self._pools.get(rules.group_for(action, random.random()))
        member = pool and pool.choose(asked.client[0])
        if not pool or not member:
            return await self._error(head, 503)
        headers = rules.forwarded(listener, asked, f"1-{int(self._world.now()):08x}-{random.getrandbits(96):024x}")
        headers += UPGRADE if _is_websocket(head) else [("Connection", "close")]
        headers += [CHUNKED] * head.chunked
        self._answering = False
        try:
            async with pool.connected(member, *self._ends) as target:
                await target.send(packed(f"{head.method} {head.url} HTTP/1.1", headers))
                return await self._exchange(head, target, listener.idle_seconds)
        except OSError as error:
            if self._answering:
                raise
            return await self._error(head, 504 if isinstance(error, TimeoutError) else 502)

    async def _exchange(self, head: Head, target: Stream, seconds: float) -> bool:
        """Carries the request's body and the answer at the same time: a target may answer before it has read all."""
        answers = Messages(target, requests=False)
        async with Idle(seconds) as idle:
            if rules.values(head.headers, "expect"):
                await self._client.send(b"HTTP/1.1 100 Continue\r\n\r\n")
            sending = asyncio.create_task(self._send_body(head, target, idle))
            try:
                while (answer := await answers.head()).status < 200 and answer.status != 101:
                    pass
                idle.touch()
                if answer.status != 101:
                    keep = _keeps(head) and (not _has_body(head) or (sending.done() and sending.result()))
                    await self._pass_on(head, answer, answers, keep, idle)
                    return keep
            finally:
                await end(sending)
        if not _is_websocket(head):
            raise MalformedError("an upgrade that nobody has asked for")
        self._answering = True
        await self._client.send(packed("HTTP/1.1 101 Switching Protocols", answer.headers) + answers.rest)
        await target.send(self._requests.rest)
        await splice(self._client, target, seconds)
        return False

    async def _send_body(self, head: Head, target: Stream, idle: Idle) -> bool:
        """Returns whether all of it was sent. A target must not wait for the rest of one that has broken off."""
        try:
            await carry_body(self._requests, target, head.chunked, idle.touch)
        except OSError:
            if not target.writer.transport.is_closing():
                target.abort()
            return False
        return True

    async def _pass_on(self, head: Head, answer: Head, answers: Messages, keep: bool, idle: Idle) -> None:
        has_body = head.method != "HEAD" and answer.status not in BODILESS
        chunked = has_body and answer.length is None and head.version == "1.1"
        headers = [each for each in answer.headers if each[0].lower() not in rules.HOP_BY_HOP]
        headers += [*[CHUNKED] * chunked, _connection(keep)]
        self._answering = True
        await self._client.send(packed(f"HTTP/1.1 {answer.status} {answer.url}", headers))
        if has_body:
            await carry_body(answers, self._client, chunked, idle.touch)

    async def _error(self, head: Head | None, status: int) -> bool:
        title = f"{status} {REASONS[status]}"
        page = f"<html><head><title>{title}</title></head><body><h1>{title}</h1></body></html>\n"
        return await self._reply(head, status, [("Content-Type", "text/html")], page.encode())

    async def _reply(self, head: Head | None, status: int, headers: Headers, body: bytes) -> bool:
        """Answers in the load balancer's own name."""
        keep = bool(head and _keeps(head) and not _has_body(head))
        length = [] if status in BODILESS else [("Content-Length", str(len(body)))]
        headers = [("Server", "awselb/2.0"), *headers, *length, _connection(keep)]
        if not length or (head and head.method == "HEAD"):
            body = b""
        async with asyncio.timeout(self._listener().idle_seconds):
            await self._client.send(packed(f"HTTP/1.1 {status} {REASONS.get(status, '')}", headers) + body)
        return keep


def _has_body(head: Head) -> bool:
    return head.chunked or bool(head.length)


def _keeps(head: Head) -> bool:
    return head.keep_alive and head.version == "1.1" and not head.upgrade


def _is_websocket(head: Head) -> bool:
    return head.upgrade and [each.lower() for each in rules.values(head.headers, "upgrade")] == ["websocket"]


def _connection(keep: bool) -> tuple[str, str]:
    return "Connection", "keep-alive" if keep else "close"
