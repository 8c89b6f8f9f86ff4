extension PageFiles {
  /// The script at `/page.js`.
  static let script = [
    basicsScript, nodeScript, membersScript, locksScript, doctorScript, pollingScript,
  ]
  .joined(separator: "\n\n")

  /// The part of the script that polls the node and initializes the page.
  private static let pollingScript = #"""
    // Polling. A single loop makes all requests, one at a time.

    async function ask(path) {
      const signal = AbortSignal.timeout(timeoutMilliseconds);
      const response = await fetch(path, { signal, cache: "no-store" });
      const body = await response.json();
      if (!response.ok) throw Object.assign(new Error(body.error), { status: response.status });
      return body;
    }
    async function refreshCluster() {
      let log = await ask(cursor ? `changes?after=${cursor.last}` : "changes");
      const hasRestarted = cursor && cursor.instance !== log.instance;
      if (hasRestarted) log = await ask("changes");
      const status = await ask("status"), now = performance.now();
      // Fetch a long member list less often, unless a member's state has changed.
      const isDue = hasRestarted || now - membersAt > 5 * members.length
        || log.changes.some(change => change.kind in kinds);
      if (isDue) {
        members = (await ask("members")).members.sort((a, b) => collate(a.name, b.name));
        membersAt = now;
        $("main").hidden = false;
        showMembers();
      }
      await refreshLocks(now);
      showTopics((await ask("topics")).topics);
      if (hasRestarted) {
        [counters, traffic] = [null, []];
        showChanges([{ note: "This node restarted.", time: log.changes[0]?.time ?? Date.now() }]);
      } else if (cursor) {
        pulse(log.changes);
      }
      showStatus(status);
      showWarnings(status);
      showSetups(status.setups);
      showTraffic(status, now / 1000);
      showChanges(log.changes);
      if (cursor && !hasRestarted && log.missed) {
        const note = `This page missed ${counted(log.missed, "change")} of keys or members.`;
        showChanges([{ note, time: Date.now(), feed: "keyFeed" }]);
      }
      cursor = { instance: log.instance, last: log.last };
    }
    async function refreshDetails(name) {
      const member = await ask(`members/?name=${encodeURIComponent(name)}`).catch(error => {
        if (error.status !== 404) throw error;
      });
      if (name !== view.member) return;
      write($("problem"), member ? "" : "This node knows no member of this name.");
      if (member) showDetails(member);
    }
    function showFailure(error) {
      const text =
        (error.status ? `The node refuses: “${error.message}”` : "The node does not answer.")
        + (answeredAt ? ` What you see is from ${clock(answeredAt)}.` : "") + " Trying again…";
      for (const id of ["notice", "problem"]) write($(id), text);
      set(write($("ready"), "no answer"), { class: "down" });
      set($("main"), { class: "stale" });
      document.title = "No answer · Grapevine";
      membersAt = -Infinity;
    }
    async function poll() {
      clearTimeout(timer);
      if (isPolling || document.hidden) return;
      isPolling = true;
      try {
        await refreshCluster();
        if (view.member !== null) await refreshDetails(view.member);
        answeredAt = Date.now();
        write($("notice"), "");
        set($("main"), { class: "" });
      } catch (error) {
        console.error(error);
        showFailure(error);
      }
      isPolling = false;
      timer = setTimeout(poll, Math.min(5000, 500 + 1.5 * members.length));
    }

    $("search").oninput = () => changeView();
    $("close").onclick = () => $("details").close();
    $("details").onclose = () => {
      view.member = null;
      history.replaceState(null, "", location.href.split("#")[0]);
    };
    addEventListener("hashchange", () => { followAddress(); poll(); });
    document.addEventListener("visibilitychange", poll);
    followAddress();
    poll();
    """#
}
