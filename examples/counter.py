"""counter.c in Python, with ctypes: python3 counter.py ID DIR MEMBERS

It uses the same commands and saved states, so the two programs can be members of the same
group. If the library is not found, add its directory to LD_LIBRARY_PATH."""

import ctypes as c
import os
import signal
import sys
from typing import Any


# These mirror the structs in <etcdraft/member.h>. We leave out the last fields if we do
# not need them.
class Command(c.Structure):
    _fields_ = [("data", c.c_void_p), ("len", c.c_size_t), ("index", c.c_uint64), ("answer", c.c_void_p)]


class Result(c.Structure):
    _fields_ = [("error", c.c_int), ("why", c.c_char_p), ("data", c.POINTER(c.c_int64))]


Apply = c.CFUNCTYPE(None, c.c_void_p, c.POINTER(Command))
Copy = c.CFUNCTYPE(c.c_int, c.c_void_p, c.c_void_p)
Done = c.CFUNCTYPE(None, c.c_void_p, c.POINTER(Result))


class Options(c.Structure):
    _fields_ = [
        ("id", c.c_uint64),
        ("dir", c.c_char_p),
        ("members", c.c_char_p),
        ("address", c.c_char_p),
        ("ctx", c.c_void_p),
        ("apply", Apply),
        ("save", Copy),
        ("load", Copy),
    ]


lib = c.CDLL("libetcdraft-member.so.0")
lib.etcdraft_member_options_size.restype = c.c_size_t
lib.etcdraft_member_open.restype = c.c_void_p
lib.etcdraft_member_why.restype = c.c_char_p
for function in lib.etcdraft_member_put, lib.etcdraft_member_get:
    function.argtypes = [c.c_void_p, c.c_void_p, c.c_size_t]
lib.etcdraft_member_write.argtypes = [c.c_void_p, c.c_char_p, c.c_size_t, Done, c.c_void_p]

count = c.c_int64()


def apply(_: int, command: Any) -> None:
    try:
        count.value += c.string_at(command[0].data, command[0].len)[0]
        lib.etcdraft_member_put(command[0].answer, c.byref(count), c.sizeof(count))
    except BaseException as e:
        # ctypes would ignore the exception, and our state would differ from the others.
        lib.etcdraft_member_fail(None, repr(e).encode())


def done(_: int, result: Any) -> None:
    print(result[0].why.decode() if result[0].error else result[0].data[0], flush=True)


def main() -> None:
    if len(sys.argv) != 4:
        sys.exit("usage: counter.py ID DIR MEMBERS")
    # Let Ctrl-C kill the process. Otherwise a KeyboardInterrupt could be raised in
    # apply() before its `try`, and we would skip a command.
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    # The real struct has more options than we declared, so we allocate it all as zeros.
    o = Options.from_buffer(bytearray(lib.etcdraft_member_options_size()))
    o.id, o.dir, o.members = int(sys.argv[1]), os.fsencode(sys.argv[2]), sys.argv[3].encode()
    # `o` and `on_done` keep the callbacks alive until the member is closed.
    o.apply = Apply(apply)
    o.save = Copy(lambda _, to: lib.etcdraft_member_put(to, c.byref(count), c.sizeof(count)))
    o.load = Copy(lambda _, at: lib.etcdraft_member_get(at, c.byref(count), c.sizeof(count)))
    on_done = Done(done)

    m = c.c_void_p(lib.etcdraft_member_open(c.byref(o)))
    while lib.etcdraft_member_run(m, 1000) == 0:
        lib.etcdraft_member_write(m, b"\1", 1, on_done, None)
    why = lib.etcdraft_member_why(m).decode()
    lib.etcdraft_member_close(m)
    sys.exit(why)


main()
