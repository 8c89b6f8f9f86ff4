"""Drives a headless Chromium through its DevTools pipe, with the standard library alone."""

import base64
import json
import subprocess
import time


class Chromium:
    """One page of a browser; `problems` collects console errors, exceptions and dialogs."""

    def __init__(self, profile):
        # Chromium reads commands from descriptor 3 and answers on 4. Its sandbox refuses root.
        self.process = subprocess.Popen(
            ["sh", "-c", 'exec "$@" 3<&0 4>&1 </dev/null >/dev/null 2>&1', "sh", "chromium",
             "--headless", "--no-sandbox", "--disable-gpu", "--no-proxy-server",
             "--disable-background-networking", "--hide-scrollbars", "--remote-debugging-pipe",
             f"--user-data-dir={profile}"],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
        self.problems, self.unread, self.number, self.session = [], b"", 0, {}
        target = self.call("Target.createTarget", url="about:blank")
        self.session = self.call("Target.attachToTarget", flatten=True, **target)
        for domain in ("Page", "Runtime", "Log"):
            self.call(f"{domain}.enable")

    def call(self, method, **params):
        self.number += 1
        message = {"id": self.number, "method": method, "params": params, **self.session}
        self.process.stdin.write(json.dumps(message).encode() + b"\0")
        while (answer := self.read()).get("id") != self.number:
            self.record(answer.get("method"), answer.get("params"))
        assert "error" not in answer, answer
        return answer["result"]

    def read(self):
        while b"\0" not in self.unread:
            more = self.process.stdout.read(1 << 20)
            assert more, "Chromium has ended"
            self.unread += more
        message, self.unread = self.unread.split(b"\0", 1)
        return json.loads(message)

    def record(self, event, params):
        if event in ("Runtime.exceptionThrown", "Runtime.consoleAPICalled"):
            self.problems.append(params)
        if event == "Log.entryAdded" and params["entry"]["level"] in ("warning", "error"):
            self.problems.append(params)
        assert event != "Page.javascriptDialogOpening", "a member's text ran as a script"

    def open(self, url):
        self.call("Page.navigate", url=url)

    def evaluate(self, expression):
        answer = self.call("Runtime.evaluate", expression=expression, returnByValue=True)
        assert "exceptionDetails" not in answer, answer
        return answer["result"].get("value")

    def text(self, selector):
        """The visible text of all elements that match, with single spaces."""
        texts = self.evaluate(
            f"[...document.querySelectorAll({json.dumps(selector)})]"
            ".filter(element => element.checkVisibility()).map(element => element.innerText)")
        return " ".join(" ".join(texts).split())

    def wait(self, selector, part):
        end = time.monotonic() + 120
        while part not in (text := self.text(selector)):
            assert time.monotonic() < end, f"{selector} lacks {part!r}: {text!r} {self.problems}"
            time.sleep(0.1)
        print(f"{selector} shows {part!r}", flush=True)

    def look(self, width=1280, height=800, scheme="light"):
        self.call("Emulation.setDeviceMetricsOverride",
                  width=width, height=height, deviceScaleFactor=1, mobile=False)
        self.call("Emulation.setEmulatedMedia",
                  features=[{"name": "prefers-color-scheme", "value": scheme}])

    def save(self, path, selector="html", height=None):
        size = self.evaluate(
            f"box = document.querySelector({json.dumps(selector)}).getBoundingClientRect();"
            "({x: box.x + scrollX, y: box.y + scrollY, width: box.width, height: box.height})")
        size["height"] = height or size["height"]
        picture = self.call(
            "Page.captureScreenshot", captureBeyondViewport=True, clip={**size, "scale": 1})
        path.write_bytes(base64.b64decode(picture["data"]))
