"""Runs scenes with processes of `grapevine`, each in a folder of its own."""

import fcntl
import os
import pathlib
import shutil
import socket
import subprocess
import sys

from support.lab import Lab, kill, wait_for

lab = Lab(0)
lab.folder.chmod(0o755)
program = shutil.copy(sys.argv[1], lab.folder / "grapevine")
NOBODY = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"]
scenes = {}


def scene(function):
    scenes[function.__name__] = function


def start(*words, before=(), **files):
    with open("log", "a") as log:
        return lab.start(None, [*before, program, *words], **{"stdout": log, "stderr": log, **files})


def run(*words, before=(), status=0, **options):
    result = subprocess.run([*before, program, *words], capture_output=True, timeout=60,
                            env={"PATH": os.environ["PATH"], "GRAPEVINE_CONTROL": "control"},
                            **options or {"stdin": subprocess.DEVNULL})
    assert status in [None, result.returncode], result
    return result


def node(*words, **options):
    process = start("node", "--name=a", "--control=control", *words, **options)
    wait_for("the node", lambda: b'"ready": true' in run("status", "--json", status=None).stdout)
    return process


def text(path):
    return pathlib.Path(path).read_text() if os.path.exists(path) else ""


def children(process):
    tasks = pathlib.Path(f"/proc/{process}/task").iterdir()
    return [int(child) for task in tasks for child in text(task / "children").split()]


def full_pipe():
    _, writer = os.pipe()
    fcntl.fcntl(writer, fcntl.F_SETPIPE_SZ, 4096)
    os.write(writer, b"x" * 4096)
    return writer


def connect():
    client = socket.socket(socket.AF_UNIX)
    client.connect("control")
    return client


def run_scenes():
    for name in sys.argv[2:] or scenes:
        place = lab.folder / name
        place.mkdir()
        place.chmod(0o777)
        os.chdir(place)
        scenes[name]()
        for started in lab.processes:
            kill(started)
        print(name, "passed")
