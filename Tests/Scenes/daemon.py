"""Checks `grapevine` among other users, signals, stalled readers and unruly clients; needs root.

    daemon.py GRAPEVINE [SCENE]...
"""

import concurrent.futures
import json
import os
import pathlib
import signal
import socket
import subprocess
import time

from support.command import (NOBODY, children, connect, full_pipe, kill, node, program, run,
                             run_scenes, scene, start, text, wait_for)


@scene
def commands():
    first = node("--on", "echo", "cat", "--on", "talk", "seq 400000; touch done",
                 "--status-page=off")
    start("node", "--name=b", "--bind=:0", "--join=:7000")
    value = os.urandom(1 << 20)
    for key in ["a", "b", "c", "d", "two words\n"]:
        run("set", key, "-", input=value[:60_000])
    assert run("get", "a", key).stdout == value[:60_000]
    run("set", "z", "x" * 100)
    member, = json.loads(run("members", "--key=z", "--json").stdout)["members"]
    assert member["keys"][0]["value"] == "x" * 100
    run("delete", key)
    assert b"has no key" in run("delete", key, status=1).stderr
    assert run("ask", "--to=a", "echo", "-", input=value).stdout == value
    wait_for("b", lambda: run("reach", "b", status=None).returncode == 0)
    result = run("broadcast", "talk", input=b"ignored")
    assert b"reached 2 members" in result.stdout and b"put - after" in result.stderr
    wait_for("the end of a talkative handler", lambda: os.path.exists("done"))
    assert len(json.loads(run("members", "--json").stdout)["members"]) == 2
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda _: run("ask", "--join=:7000", "echo"), range(60)))
    run("leave")
    assert not os.path.exists("control") and first.wait(10) == 0


@scene
def socket_file():
    kill(node())
    assert b"no node listens" in run("members", status=1).stderr
    node()
    assert b"another process listens" in run("node", "--bind=:0", status=1).stderr
    assert b"isn't a socket" in run("node", "--control=log", status=1).stderr
    assert os.stat("control").st_mode & 0o777 == 0o600
    for mode in [0o600, 0o666]:
        os.chmod("control", mode)
        assert b"permission denied" in run("leave", before=NOBODY, status=1).stderr
    run("members")


@scene
def unruly_clients():
    process = node()
    start("watch", "--control=control", "--key=key", "--", "sh", "-c", "cat >list")
    deaf, loud = connect(), connect()
    deaf.sendall(b"prometheus\n" * 2000)
    loud.sendall(b"x" * (12 << 20) + b"\n!set zz\xff\n")
    assert b"more than 4194304 bytes" in loud.makefile("rb").readline()
    listener = connect()
    listener.sendall(b"answer version 42\n")
    listener.recv(1000)
    idle = [connect() for _ in range(200)]
    for client in idle[100:]:
        client.sendall(b"set half")
    run("set", "key", "value")
    wait_for("the list", lambda: text("list") == "value\n")
    assert b"dropped this idle client" in idle[0].makefile("rb").read()
    assert run("ask", "--to=a", "version").stdout == b"42"
    run("leave")
    assert process.wait(10) == 0


@scene
def full_socket():
    node()
    listeners = [connect() for _ in range(128)]
    for listener in listeners:
        listener.sendall(b"listen news\n")
        listener.recv(1000)
    start("watch", "--control=control", "--key=key", "--", "touch", "ran")
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        for result in pool.map(lambda _: run("members", status=1), range(8)):
            assert b"already serves" in result.stderr, result
    listeners.pop().close()
    wait_for("the watcher", lambda: os.path.exists("ran"))


@scene
def long_script():
    receiver = node(stdin=subprocess.PIPE, bufsize=0)
    receiver.stdin.write(b"listen t\n")
    sender = start("node", "--bind=:0", "--join=:7000", "--fail-on-error", stdin=subprocess.PIPE,
                   bufsize=0)
    sender.stdin.write(b"set ready yes\n")
    wait_for("both", lambda: "listening" in text("log") and "ready (3 B)" in text("log"))
    receiver.send_signal(signal.SIGSTOP)
    sender.stdin.write(b"".join(b"send a t %d\n" % number for number in range(2000)) + b"leave\n")
    time.sleep(0.5)
    receiver.send_signal(signal.SIGCONT)
    assert sender.wait(60) == 0
    wait_for("all messages, in order", lambda: list(range(2000)) == [
        int(line.split()[-1]) for line in text("log").splitlines() if " message " in line])


@scene
def niceness():
    node()
    assert run("lead", "job", "--", "nice", before=["nice", "-n", "40"]).stdout == b"19\n"


@scene
def old_kernel():
    run("node", "--check", "up=1", "ls -l /proc/$$/fd >files", input=b"leave\n", before=[
        "prlimit", "--nofile=4096", "strace", "-fqqo", "calls", "--trace=close,close_range",
        "--inject=close_range:error=ENOSYS"])
    assert text("calls").count(" close(") < 1000 and "socket" not in (text("files") or "socket")


@scene
def completion():
    for shell in ["bash", "zsh"]:
        pathlib.Path(shell).write_bytes(run("help", shell).stdout)
    os.rename("zsh", "_grapevine")
    for words, setup in [(["bash", "--norc"], ". ./bash"),
                         (["zsh", "-f"], "fpath+=($PWD); autoload compinit; compinit -u -D;"
                                         "zstyle '*' insert-tab false")]:
        keyboard, terminal = os.openpty()
        shell = subprocess.Popen(["setsid", "-c", *words, "-i"], stdin=terminal, stdout=terminal,
                                 stderr=terminal, env={"PATH": os.environ["PATH"], "TERM": "xterm"})
        os.write(keyboard, f"""{setup}; grapevine() {{ echo "$@" >typed; }}
            grapevine no\t--statu\tme\t--preset=w\t--key-f\t_gra\t\nexit\n""".encode())
        assert shell.wait(30) == 0
        assert text("typed").replace("=", " ").split() == [
            "node", "--status-page", "metrics", "--preset", "wan", "--key-file", "_grapevine"]
        os.remove("typed")


@scene
def stalled_log():
    pipe = full_pipe()
    process = node("--check", "up=1", "echo noise >&2", "--on", "t", "echo noise >&2",
                   "--fail-on-error", stdout=pipe, stderr=pipe, stdin=subprocess.PIPE, bufsize=0)
    run("ask", "t")
    start("watch", "--control=control", "--key=up", "--", "sh", "-c", "echo; echo >&2; cat >list",
          stdout=pipe, stderr=pipe)
    wait_for("the list", lambda: text("list"))
    assert run("get", "a", "up").stdout == b"1"
    assert start("lead", "job", "--", "sh", "-c", "exit 5", stderr=pipe).wait(30) == 5
    process.stdin.write(b"delete nothing\n")
    assert process.wait(30) == 1


@scene
def handlers_and_clients():
    process = node("--on", "drain", f"{program} leave && touch left",
                   stdout=subprocess.PIPE)
    process.stdout.close()
    client = connect()
    client.sendall(b"answer drain no\n")
    assert b"--on already answers" in client.recv(1000)
    run("broadcast", "drain", status=None)
    assert process.wait(30) == 0 and os.path.exists("left")


@scene
def scripts():
    os.mkfifo("pipe")
    start("node", "--on", "t", "cat >>got", before=["sh", "-c", 'exec "$@" <pipe', "-"])
    for count in [1, 2]:
        pathlib.Path("pipe").write_text("broadcast t x\n")
        wait_for("the message", lambda: text("got") == "x" * count)
    run("node", "--bind=:0", "--join=:7000", input=b"broadcast t y\nleave\n")
    wait_for("the script's message", lambda: text("got") == "xxy")


@scene
def service_manager():
    manager = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
    manager.bind("\0notify")
    manager.settimeout(30)
    process = start("node", before=[
        "env", "NOTIFY_SOCKET=@notify", "GRAPEVINE_NAME=a", "GRAPEVINE_CONTROL=control",
        "GRAPEVINE_JOIN=:7001", "GRAPEVINE_ON=env env", "GRAPEVINE_CHECK=up=1 sleep 0.5"])
    wait_for("a join", lambda: b"not ready" in run("status", status=None).stdout)
    start("node", "--name=b", "--bind=:7001")
    assert manager.recv(100) == b"READY=1"
    assert run("get", "a", "up").stdout == b"1" and run("get", "b")
    names = {line.split(b"=")[0] for line in run("ask", "--to=a", "env").stdout.split(b"\n")}
    assert b"GRAPEVINE_CONTROL" in names and not {b"GRAPEVINE_NAME", b"NOTIFY_SOCKET"} & names
    process.send_signal(signal.SIGHUP)
    time.sleep(0.5)
    run("set", "still", "here")
    process.terminate()
    assert manager.recv(100) == b"STOPPING=1" and process.wait(30) == 0


@scene
def lists():
    first = node()
    start("watch", "--control=control", "--key=k", "--", "sh", "-c",
          'list=$(cat); test -e failed || { touch failed; exit 1; }; printf "[%s]" "$list" >>runs')
    start("node", "--bind=:0", "--join=:7000", "--check-timeout=1s",
          "--check", "k=$(touch ran)\n", "test ! -e hang || sleep 600")
    wait_for("a repeated run", lambda: text("runs"))
    # This node has no seed, so it is alone until the other one finds it.
    kill(first)
    node()
    wait_for("the member", lambda: b"touch" in run("members").stdout)
    time.sleep(1)
    assert text("runs") == '["$(touch ran)\\n"]' and not os.path.exists("ran")
    pathlib.Path("hang").touch()
    wait_for("an empty list", lambda: text("runs").endswith("[]"))
    run("set", "k", "own")
    wait_for("the node's own value", lambda: text("runs").endswith("[own]"))
    run("leave")
    time.sleep(1)
    assert text("runs").endswith("[own]")


def lead(script, *options, user=(), **settings):
    """Starts a candidate, and waits until its job has written the file `up`."""
    pathlib.Path("up").unlink(missing_ok=True)
    process = start("lead", *options, "job", "--", *user, "sh", "-c", script, **settings)
    return process, int(wait_for("the job", lambda: text("up")))


@scene
def signals():
    node()
    pathlib.Path("worker").write_text(
        """trap 'trap "" TERM; sleep 1; echo clean >&7; exit' TERM; echo $$ >up; sleep 60 & wait""")
    process, _ = lead("trap 'echo usr1 >&7' USR1; timeout 60 sh worker & wait; wait",
                      before=["sh", "-c", 'exec "$@" 7>seven', "-"])
    process.send_signal(signal.SIGUSR1)
    wait_for("the signal", lambda: text("seven"))
    for _ in range(2):
        process.send_signal(signal.SIGHUP)
        time.sleep(0.3)
    assert process.wait(30) == 143 and text("seven") == "usr1\nclean\n"


@scene
def killed_helpers():
    node()
    for depth in [1, 2]:
        process, daemon = lead("setsid sleep 60 & echo $! >up; wait", user=NOBODY)
        helper = process.pid
        for _ in range(depth):
            helper, = children(helper)
        os.kill(helper, signal.SIGKILL)
        assert process.wait(30) == 137 and not os.path.exists(f"/proc/{daemon}")


@scene
def unkillable_job():
    node()
    process, job = lead("echo $$ >up; exec sleep 60", "--stop-timeout=0s", user=NOBODY,
                        before=["setpriv", "--bounding-set=-kill"])
    rival = start("lead", "job", "--", "true")
    process.terminate()
    wait_for("the warning", lambda: "can't be killed" in text("log"))
    process.terminate()
    time.sleep(5)
    assert process.poll() is None and rival.poll() is None
    os.kill(job, signal.SIGKILL)
    assert process.wait(30) and rival.wait(30) == 0


@scene
def containers():
    node()
    box, _ = lead("trap 'exit 9' TERM; echo $$ >up; sleep 60 & wait",
                  before=["unshare", "-pf", "--mount-proc"])
    first, = children(box.pid)
    subprocess.run(["nsenter", "-t", str(first), "-p", "sh", "-c", "sleep 0.1 &"], check=True)
    wait_for("the orphan to be reaped", lambda: len(children(first)) == 1)
    os.kill(first, signal.SIGTERM)
    assert box.wait(30) == 9
    # This namespace keeps the outer /proc.
    run("lead", "job", "--", "sh", "-c", "setsid sleep 600 & echo $! >up; sleep 0.2",
        before=["unshare", "-pf", "sh", "-c", '"$@" && ! kill -0 "$(cat up)"', "-"])


@scene
def without_proc():
    node()
    hidden = ["unshare", "-m", "sh", "-c", 'mount -t tmpfs none /proc && exec "$@"', "-"]
    # libdispatch looks at its threads only if work is waiting at that moment.
    for _ in range(8):
        result = run("lead", "job", "--", "true", before=hidden)
        assert b"/proc is not mounted" in result.stderr, result


@scene
def broadcast_to_deaf_member():
    node()
    start("node", "--name=deaf", "--bind=:7009", "--join=:7000")
    wait_for("the member", lambda: b"deaf" in run("members").stdout)
    run("broadcast", "topic")
    # The member stays live, because it can still send and dial.
    subprocess.run(["nft", "table inet deaf { chain input { type filter hook input priority 0; "
                    "udp dport 7009 drop; tcp dport 7009 tcp flags == syn drop; }; }"], check=True)
    # The sender stops waiting for it after 30 s.
    result = run("broadcast", "--timeout=40s", "topic", status=1)
    assert b"deaf did not acknowledge" in result.stderr, result


@scene
def page_of_lead():
    node()
    for port, options, status in [(7001, [], 0), (7002, ["--status-page=off"], 1)]:
        start("lead", f"--bind=:{port}", *options, f"job-{port}", "--",
              "sh", "-c", f"echo >{port}; sleep 60")
        wait_for("the job", lambda: text(str(port)))
        run("members", f":{port}", status=status)


run_scenes()
