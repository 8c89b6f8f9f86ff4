extension PageFiles {
  /// The part of the script that renders the node's status, its traffic and the latest changes.
  static let nodeScript = #"""
    // Node status.

    function showStatus(status) {
      const readiness = endings[status.status] ?? (status.ready ? "ready" : "not ready");
      document.title = `${visible(status.name)} · Grapevine`;
      write($("name"), status.name);
      set(write($("ready"), readiness), { class: readiness === "ready" ? "live" : "suspected" });
      const facts = [
        status.address, status.zone && `zone ${status.zone}`,
        status.label && `cluster ${status.label}`,
        status.encrypted ? "gossip encrypted" : "gossip not encrypted",
        `${size(status.stateBytes)} of state`, `running for ${age(status.uptimeSeconds)}`,
      ].filter(Boolean);
      showList($("about"), [...facts.keys()], index => index, () => html("span"),
        (span, index) => write(span, (index ? " · " : "") + facts[index]));
      const word = text => /^[\w.:-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
      $("alone").hidden = members.length > 1 || status.status !== "active";
      write($("command"), `swift run grapevine node --bind :0 --join ${word(status.address)}`
        + (status.intervalMilliseconds === 500
          ? "" : ` --interval ${status.intervalMilliseconds}ms`)
        + (status.tcpOnly ? " --tcp-only" : "")
        + (status.label ? ` --label ${word(status.label)}` : ""));
      write($("sameAs"), "Run this in Grapevine's folder."
        + (status.encryption ? " The new node also needs the cluster's encryption key." : ""));
    }
    function showWarnings({ connectivity, majorities = [], problems = [] }) {
      const lines = connectivity === "minority"
        ? ["This node is in a minority: most members don't answer."]
        : [];
      if (connectivity === "searching") lines.push("This node still looks for its cluster.");
      // The problems of locks have lines with the current votes.
      const ofLocks = ["minority", "majority", "voters", "spread"];
      lines.push(...problems.filter(({ kind }) => !ofLocks.includes(kind))
        .map(problem => `${describe(problem)}; ${problem.fix}.`));
      for (const majority of majorities) {
        const { ring, election, state, voters, votes, needed, mistakes, warnings } = majority;
        const name = election == null ? `Ring ${ring}` : `Election ${election}`;
        if (state !== "reached") {
          lines.push(`${name}: this node has no majority${state === "starting" ? " yet" : ""} `
            + `(${votes} of ${voters} votes, ${needed} needed).`);
        }
        lines.push(...[...mistakes, ...warnings]
          .map(({ reason, fix }) => `${name}: ${reason}; ${fix}.`));
      }
      $("warnings").hidden = !lines.length;
      showList($("warnings"), [...lines.keys()], index => index, () => html("p"),
        (line, index) => write(line, lines[index]));
    }
    function showTraffic(status, time) {
      const rate = name => Math.max(0, status[name] - counters[name]) / (time - counters.time);
      if (counters && time - counters.time < 0.9) return;
      if (counters) traffic.push({ time, in: rate("bytesIn"), out: rate("bytesOut") });
      if (traffic.length === 1) traffic.unshift({ ...traffic[0], time: counters.time });
      counters = { ...status, time };
      traffic = traffic.filter(sample => time - sample.time <= limits.trafficSeconds);
      const span = Math.max(10, time - (traffic[0]?.time ?? time));
      const peak = Math.max(0, ...traffic.flatMap(sample => [sample.in, sample.out]));
      const x = sample => 120 - 120 * (time - sample.time) / span;
      const points = way =>
        traffic.map(sample => `${x(sample)},${50 - 48 * sample[way] / (peak || 1)}`).join(" ");
      set($("areaIn"), { points: `${x(traffic[0] ?? counters)},50 ${points("in")} 120,50` });
      set($("lineOut"), { points: points("out") });
      for (const way of ["in", "out"]) {
        write($(way), `${way} ${traffic.length ? size(traffic.at(-1)[way]) + "/s" : "–"}`);
      }
      write($("since"), `${age(span)} ago`);
      write($("peak"), `peak ${size(peak)}/s`);
    }

    // Change feeds. Keys have their own feed, so that a busy key can't push out member events.

    function showChanges(changes) {
      for (const change of changes) {
        feeds[change.feed ?? ("key" in change ? "keyFeed" : "memberFeed")].unshift(change);
      }
      for (const [id, feed] of Object.entries(feeds)) {
        feed.splice(limits.changes);
        const isBeingRead = $(id).scrollTop > 0 || isSelected($(id));
        $(id).classList.toggle("paused", isBeingRead);
        if (!isBeingRead) showList($(id), feed, change => change, createChange);
      }
    }
    function createChange(change) {
      const [state, text] = kinds[change.kind] ?? [null, change.note ?? (change.kind === "keySet"
        ? `set ${change.key} = ${valueOf(change)}` : `deleted ${change.key}`)];
      // These links are out of the tab order: there can be 200, and the table links to members too.
      const link = change.note ? ""
        : write(html("a", { href: linkTo(change.member), tabindex: -1 }), cut(change.member, 24));
      const time = html("time", { title: new Date(change.time) }, clock(change.time));
      const words = write(html("span"), text + (ways[change.by] ?? ""));
      return html("li", {}, time, state ? icon(state) : "", link, " ", words);
    }
    """#
}
