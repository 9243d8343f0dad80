# SPDX-License-Identifier: MIT
"""The replacements for the methods of sockets."""

from __future__ import annotations

import errno
import io
import operator
import os
import socket
import stat
from collections.abc import Iterable
from selectors import EVENT_READ, EVENT_WRITE
from typing import Any, Callable, NoReturn
from weakref import WeakKeyDictionary

from .current import current_process, current_run
from .endpoint import ANY_HOST, LOCALHOST, Address, Endpoint, SocketState, os_error
from .network import outside_advice

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.

_real_close = socket.socket.close
_real_detach = socket.socket.detach
_real_getsockopt: Callable[..., Any] = socket.socket.getsockopt
_real_setsockopt: Callable[..., None] = socket.socket.setsockopt
_real_init = socket.socket.__init__
_real_socketpair = socket.socketpair
_real_sendfile: Callable[..., int] = os.sendfile

_SENDFILE_BYTES = 1 << 20

# The fields of the protocol, with their socket options and limits. macOS has TCP_KEEPALIVE.
_KEEP_ALIVE_OPTIONS = {
    "idle": (getattr(socket, "TCP_KEEPIDLE", 0x10), 32_767),
    "interval": (socket.TCP_KEEPINTVL, 32_767),
    "count": (socket.TCP_KEEPCNT, 127),
}
_SO_KEEPALIVE = (socket.SOL_SOCKET, socket.SO_KEEPALIVE)

# The real socket would report this machine's defaults, which must not affect a run.
_keep_alive_fields: WeakKeyDictionary[socket.socket, dict[str, int]] = WeakKeyDictionary()


def own_host() -> str:
    return current_run().network.host_of(current_process())


def _keep_alive(sock: socket.socket) -> dict[str, int] | None:
    return (
        dict(_keep_alive_fields.get(sock, {})) if _real_getsockopt(sock, *_SO_KEEPALIVE) else None
    )


def _attach(sock: socket.socket) -> Endpoint:
    endpoint = Endpoint(current_process(), sock.type != socket.SOCK_STREAM)
    return current_run().network.attach(sock, endpoint)


def _open(sock: socket.socket) -> Endpoint:
    """Also takes over a socket from before the run. Its first user becomes its process."""
    endpoint = _find(sock) or _attach(sock)
    if endpoint.state is SocketState.NEW:
        endpoint.process = current_process()
    return endpoint


def _resolve(sock: socket.socket, address: Any) -> Address:
    run = current_run()
    is_internet = sock.family in (socket.AF_INET, socket.AF_INET6)
    if not is_internet or sock.type not in (socket.SOCK_STREAM, socket.SOCK_DGRAM):
        run.scheduler.reject(f"used the real socket {address!r}", "Use TCP or UDP in this test.")
    if not 0 <= (port := operator.index(address[1])) <= 65535:
        raise OverflowError("port must be 0-65535.")
    return run.network.resolve(address[0], sock.family)[0], port


def _destination(sock: socket.socket, address: Any) -> Address | str:
    if sock.family != socket.AF_UNIX:
        return _resolve(sock, address)

    run, path = current_run(), os.path.abspath(os.fsdecode(address))
    if not run.network.outside.allows(path):
        run.scheduler.reject(f"used the real socket {address!r}", outside_advice(path))
    return path


def _reject_real_socket() -> NoReturn:
    action = "used a real socket, or one that was opened before this run"
    current_run().scheduler.reject(action, "Create clients and servers inside the test.")


def _find(sock: socket.socket) -> Endpoint | None:
    if sock.fileno() < 0:
        raise os_error(errno.EBADF)
    return current_run().network.descriptors.get(sock.fileno())


def _wait(sock: socket.socket, event: int, flags: int = 0) -> Endpoint:
    """Blocks for as long as the socket's timeout allows."""
    endpoint = _find(sock) or _reject_real_socket()
    if endpoint.events() & event:
        return endpoint
    if endpoint.state is SocketState.NEW and not endpoint.is_datagram:
        raise os_error(errno.ENOTCONN)
    if (timeout := sock.gettimeout()) == 0 or flags & socket.MSG_DONTWAIT:
        raise os_error(errno.EAGAIN)

    endpoint.readers += event == EVENT_READ
    try:
        if not current_run().scheduler.wait(lambda: endpoint.events() & event, timeout):
            raise socket.timeout("timed out")
    finally:
        endpoint.readers -= event == EVENT_READ
    return endpoint


def __init__(
    sock: socket.socket, family: int = -1, type: int = -1, proto: int = -1, fileno: Any = None
) -> None:
    _real_init(sock, family, type, proto, fileno)
    network = current_run().network
    if fileno is None:
        _attach(sock)
    elif (detached := network.descriptors.get(fileno)) and not detached.owner:
        network.attach(sock, detached)


def connect(sock: socket.socket, address: Any) -> None:
    destination = _destination(sock, address)
    endpoint = _open(sock)
    if endpoint.state is SocketState.FAILED:
        endpoint = _attach(sock)
    if endpoint.state is SocketState.CONNECTING:
        raise os_error(errno.EALREADY)
    if endpoint.state is not SocketState.NEW and not endpoint.is_datagram:
        raise os_error(errno.EISCONN)

    current_run().network.connect(endpoint, destination, _keep_alive(sock))
    if sock.gettimeout() == 0 and not endpoint.events():
        raise os_error(errno.EINPROGRESS)
    if code := _wait(sock, EVENT_WRITE).take_error():
        raise os_error(code)


def connect_ex(sock: socket.socket, address: Any) -> int:
    try:
        connect(sock, address)
    except socket.gaierror:
        raise
    except OSError as error:
        return error.errno or errno.EAGAIN
    return 0


def bind(sock: socket.socket, address: Any) -> None:
    current_run().network.bind(_open(sock), _resolve(sock, address))


def listen(sock: socket.socket, backlog: int = 0) -> None:
    if not _find(sock):
        _reject_real_socket()
    current_run().network.listen(_open(sock))


def accept(sock: socket.socket) -> tuple[socket.socket, Address | None]:
    endpoint = _wait(sock, EVENT_READ).backlog.popleft()
    endpoint.process = current_process()
    accepted = socket.socket(sock.family, sock.type, sock.proto)
    current_run().network.attach(accepted, endpoint)
    if (inherited := _keep_alive(sock)) is not None:
        _keep_alive_fields[accepted] = inherited
        setsockopt(accepted, *_SO_KEEPALIVE, 1)
    return accepted, endpoint.peer


def _send(sock: socket.socket, data: Any, flags: int, address: Any) -> int:
    destination = None
    if address and _open(sock).is_datagram:
        destination = _destination(sock, address)

    endpoint = _wait(sock, EVENT_WRITE, flags)
    if endpoint.process.is_dead and endpoint.is_foreign_to(current_process()):
        current_run().scheduler.reject(
            f"used a connection that {endpoint.process} opened before it died",
            "Functions share global variables. Create the client in the process's main function, "
            "or pass a script or a module to sim.process.",
        )
    if endpoint.error or endpoint.state is SocketState.FAILED or endpoint.has_output_ended:
        raise os_error(endpoint.take_error() or errno.EPIPE)
    if destination is None and endpoint.peer is None:
        raise os_error(errno.EDESTADDRREQ)
    if (data := bytes(memoryview(data))) or endpoint.is_datagram:
        current_run().network.send(endpoint, data, destination or endpoint.peer)
    return len(data)


def send(sock: socket.socket, data: Any, flags: int = 0) -> int:
    return _send(sock, data, flags, None)


def sendall(sock: socket.socket, data: Any, flags: int = 0) -> None:
    send(sock, data, flags)


def sendmsg(
    sock: socket.socket, buffers: Iterable[Any], _: Any = (), flags: int = 0, address: Any = None
) -> int:
    return _send(sock, b"".join(buffers), flags, address)


def sendto(sock: socket.socket, data: Any, *flags_and_address: Any) -> int:
    return _send(sock, data, 0, flags_and_address[-1])


def recvfrom(sock: socket.socket, size: int, flags: int = 0) -> tuple[bytes, Any]:
    endpoint = _wait(sock, EVENT_READ, flags)
    if not endpoint.input and (code := endpoint.take_error()):
        raise os_error(code)

    is_peek = flags and flags & socket.MSG_PEEK
    if endpoint.datagrams:
        data, sender = endpoint.datagrams[0] if is_peek else endpoint.datagrams.popleft()
        if sock.family == socket.AF_INET6:
            sender = ("::1" if sender[0] == LOCALHOST else sender[0], sender[1], 0, 0)
        return data[:size], sender

    data = bytes(endpoint.input[:size])
    if not is_peek:
        del endpoint.input[:size]
    if flags == socket.MSG_WAITALL and sock.gettimeout() is None:
        while len(data) < size and (more := recv(sock, size - len(data))):
            data += more
    return data, None


def recv(sock: socket.socket, size: int, flags: int = 0) -> bytes:
    return recvfrom(sock, size, flags)[0]


def recvfrom_into(
    sock: socket.socket, buffer: Any, nbytes: int = 0, flags: int = 0
) -> tuple[int, Any]:
    with memoryview(buffer) as whole, whole.cast("B") as view:
        data, sender = recvfrom(sock, nbytes or len(view), flags)
        view[: len(data)] = data
    return len(data), sender


def recv_into(sock: socket.socket, buffer: Any, nbytes: int = 0, flags: int = 0) -> int:
    return recvfrom_into(sock, buffer, nbytes, flags)[0]


def recvmsg(sock: socket.socket, size: int, _: int = 0, flags: int = 0) -> tuple[Any, ...]:
    data, sender = recvfrom(sock, size, flags)
    return data, [], 0, sender


def recvmsg_into(
    sock: socket.socket, buffers: Iterable[Any], _: int = 0, flags: int = 0
) -> tuple[Any, ...]:
    views = [memoryview(buffer).cast("B") for buffer in buffers]
    data, sender = recvfrom(sock, sum(map(len, views)), flags)
    return sum(map(io.BytesIO(data).readinto, views)), [], 0, sender


def shutdown(sock: socket.socket, how: int) -> None:
    endpoint = _find(sock)
    if endpoint is None or endpoint.state is not SocketState.CONNECTED:
        raise os_error(errno.ENOTCONN)
    if how != socket.SHUT_WR:
        current_run().network.end_input(endpoint)
    if how != socket.SHUT_RD:
        current_run().network.end_output(endpoint)


def close(sock: socket.socket) -> None:
    # The socket stays open for as long as a file from `makefile` uses it.
    descriptor = sock.fileno()
    _real_close(sock)
    if sock.fileno() < 0:
        current_run().network.close(descriptor)


def detach(sock: socket.socket) -> int:
    network = current_run().network
    if endpoint := network.descriptors.get(sock.fileno()):
        endpoint.owner = None
        if endpoint.partner:
            # multiprocessing goes on to use the descriptors as real files.
            network.close(sock.fileno())
    return _real_detach(sock)


def getsockname(sock: socket.socket) -> Address | str:
    endpoint = _find(sock)
    if sock.family == socket.AF_UNIX:
        return ""
    return current_run().network.local_address(endpoint) if endpoint else (ANY_HOST, 0)


def getpeername(sock: socket.socket) -> Any:
    endpoint = _find(sock)
    unconnected = (SocketState.CONNECTING, SocketState.FAILED)
    if endpoint is None or endpoint.peer is None or endpoint.state in unconnected:
        raise os_error(errno.ENOTCONN)
    return endpoint.peer


def getsockopt(sock: socket.socket, *option: int) -> Any:
    if option == (socket.SOL_SOCKET, socket.SO_ERROR) and (endpoint := _find(sock)):
        return endpoint.take_error()
    return _real_getsockopt(sock, *option)


def setsockopt(sock: socket.socket, level: int, option: int, *value: Any) -> None:
    _real_setsockopt(sock, level, option, *value)
    changed = {
        field: max(1, min(_real_getsockopt(sock, level, option), limit))
        for field, (known, limit) in _KEEP_ALIVE_OPTIONS.items()
        if (level, option) == (socket.IPPROTO_TCP, known)
    }
    if changed or (level, option) == _SO_KEEPALIVE:
        _keep_alive_fields.setdefault(sock, {}).update(changed)
        if endpoint := _find(sock):
            current_run().network.set_keep_alive(endpoint, _keep_alive(sock))


def _socketpair(*args: Any, **options: Any) -> tuple[socket.socket, socket.socket]:
    pair = _real_socketpair(*args, **options)
    first, second = map(_attach, pair)
    first.partner, second.partner = second, first
    first.state = second.state = SocketState.CONNECTED
    first.peer = second.peer = ""
    return pair


def _sendfile(out_fd: int, in_fd: int, offset: int | None, count: int) -> int:
    if not stat.S_ISSOCK(os.fstat(out_fd).st_mode):
        return _real_sendfile(out_fd, in_fd, offset, count)

    endpoint = current_run().network.descriptors.get(out_fd)
    if not (sock := endpoint and endpoint.owner and endpoint.owner()):
        _reject_real_socket()
    count = min(count, _SENDFILE_BYTES)
    return send(sock, os.read(in_fd, count) if offset is None else os.pread(in_fd, count, offset))


METHODS: list[Callable[..., Any]] = [
    *(__init__, connect, connect_ex, bind, listen, accept, shutdown, close, detach),
    *(send, sendall, sendmsg, sendto),
    *(recv, recv_into, recvfrom, recvfrom_into, recvmsg, recvmsg_into),
    *(getsockname, getpeername, getsockopt, setsockopt),
]

FUNCTIONS: dict[tuple[Any, str], Callable[..., Any]] = {
    (socket, "socketpair"): _socketpair,
    (os, "sendfile"): _sendfile,
}
