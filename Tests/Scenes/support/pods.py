"""Runs a manifest in a new namespace of Kubernetes, and collects what its pods print."""

import collections
import http.client
import json
import os
import signal
import socket
import subprocess
import tempfile
import threading
import time


class Cluster:
    """Reaches the API through one `kubectl proxy`, because each kubectl costs much processor time."""

    def __init__(self, kubectl):
        self.kubectl = kubectl
        self.folder = tempfile.TemporaryDirectory()
        self.path = f"{self.folder.name}/api"
        self.proxy = subprocess.Popen(
            [*kubectl, "proxy", "--unix-socket", self.path], stdout=subprocess.PIPE, start_new_session=True)
        assert self.proxy.stdout.readline(), "kubectl proxy has failed"

    def close(self):
        os.killpg(self.proxy.pid, signal.SIGTERM)

    def run(self, *arguments):
        return subprocess.run(
            [*self.kubectl, *arguments], check=True, stdout=subprocess.PIPE, text=True).stdout

    def open(self, path):
        connection = http.client.HTTPConnection("localhost")
        connection.sock = socket.socket(socket.AF_UNIX)
        connection.sock.connect(self.path)
        connection.request("GET", path, headers={"Connection": "close"})
        return connection.getresponse()


class Workload:
    def __init__(self, cluster, manifest):
        self.cluster = cluster
        self.namespace = f"grapevine-{manifest}-{os.urandom(3).hex()}"
        self.path = f"/api/v1/namespaces/{self.namespace}/pods"
        # The lines of each pod, as (time, text). The times sort as text.
        self.logs = collections.defaultdict(list)
        self.pods = {}
        cluster.run("create", "namespace", self.namespace)
        self.run("create", "secret", "generic", "grapevine",
                 f"--from-literal=cluster.key={os.urandom(32).hex()}")
        self.name = self.run("apply", "-o", "name", "-f", f"docs/kubernetes/{manifest}.yaml").split()[-1]

    def run(self, *arguments):
        return self.cluster.run("-n", self.namespace, *arguments)

    def close(self):
        self.cluster.run("delete", "namespace", self.namespace, "--wait=false")

    def refresh(self):
        """Finds out which pods exist and which of them are ready, and follows new logs."""
        self.pods = {}
        for pod in json.load(self.cluster.open(self.path))["items"]:
            about, status = pod["metadata"], pod["status"].get("containerStatuses", [{}])[0]
            key, is_ending = (about["name"], about["uid"]), "deletionTimestamp" in about
            assert is_ending or not status.get("restartCount"), f"{key[0]} has restarted"
            self.pods[key] = bool(status.get("ready")) and not is_ending
            if "running" in status.get("state", {}) and key not in self.logs:
                log = self.cluster.open(f"{self.path}/{key[0]}/log?follow=true&timestamps=true")
                if log.status == 200:
                    threading.Thread(target=self.follow, args=(log, self.logs[key]), daemon=True).start()

    @staticmethod
    def follow(log, lines):
        for line in log:
            lines.append(line.decode().rstrip().partition(" ")[::2])

    def wait(self, what, is_done, limit=240):
        end = time.monotonic() + limit
        while self.refresh() or not is_done():
            assert time.monotonic() < end, f"gave up on {what}: {self.pods}"
            time.sleep(0.5)

    def lines(self, start=""):
        """Returns (time, pod, text) for the lines with this start, oldest first."""
        return sorted((when, pod, text) for pod, lines in self.logs.items()
                      for when, text in lines if text.startswith(start))
