extension PageFiles {
  /// The script at `/page.js`, which polls the node and shows its answers.
  static let script = #"""
    "use strict";
    const limits = { rows: 25, changes: 100, pulses: 40, circle: 10, trafficSeconds: 120 };
    const timeoutMilliseconds = 4000;
    const shapes = {
      live: "M-9 0A9 9 0 0 0 9 0 9 9 0 0 0-9 0", suspected: "M0-10 11 9H-11z",
      leaving: "M0-11 11 0 0 11-11 0z",
      down: "M-6-10 0-4 6-10 10-6 4 0 10 6 6 10 0 4-6 10-10 6-4 0-10-6z", left: "M-9-3H9V3H-9z",
    };
    const troubleFirst = ["suspected", "down", "leaving", "live", "left"];
    const kinds = {
      joined: ["live", "joined"], suspected: ["suspected", "is suspected"],
      down: ["down", "is down"],
      refuted: ["live", "is no longer suspected"], up: ["live", "is live again"],
      leaving: ["leaving", "is leaving"], left: ["left", "left"], expired: ["left", "has expired"],
      replaced: ["leaving", "was replaced by a new instance"],
      nameConflict: ["down", "is also the name of another process"],
    };
    const ways = {
      exit: ": its process has ended", silence: ": it stayed silent",
      report: ": another node reported it",
    };
    const endings = { left: "has left", nameTaken: "stopped: its name is taken", closed: "closed" };
    const columns = [
      { id: "name", title: "Name", rank: () => 0 },
      { id: "state", title: "State", rank: member => troubleFirst.indexOf(member.state) },
      { id: "role", title: "Shard role", rank: member => member.role },
      { id: "address", title: "Address", rank: member => member.address },
      { id: "keys", title: "Keys", rank: member => member.keyCount, sign: -1 },
      { id: "age", title: "Age", rank: member => member.ageSeconds },
      { id: "trip", title: "Round trip", rank: member => member.roundTripMilliseconds, sign: -1 },
      { id: "lag", title: "Lag", rank: member => member.lagVersions, sign: -1,
        hint: "Changes of the member that this node lacks" },
    ];
    const view = { state: null, role: null, column: columns[1], sign: 1, page: 0, member: null };
    const feeds = { memberFeed: [], keyFeed: [] };
    let members = [], traffic = [], counters = null, cursor = null, answeredAt = null;
    let membersAt = -Infinity, timer = null, isPolling = false;

    // Text. What members publish reaches the page through `write` alone.

    const unseen = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu;
    const visible = text => String(text).replace(unseen, character =>
      character === "\n" ? "\\n" : `\\u{${character.codePointAt(0).toString(16)}}`);
    // Names often differ only at their end, so the middle goes.
    const cut = (text, count) => [...text].length <= count ? text
      : [...text].slice(0, (count - 1) >> 1).join("") + "…"
        + [...text].slice(-(count >> 1)).join("");
    const number = new Intl.NumberFormat("en").format;
    const rounded = new Intl.NumberFormat("en", { maximumSignificantDigits: 3 }).format;
    const clock = new Intl.DateTimeFormat("en-GB", { timeStyle: "medium" }).format;
    const collate = new Intl.Collator("en", { numeric: true }).compare;
    const counted = (count, noun) => `${number(count)} ${noun}${count === 1 ? "" : "s"}`;
    const trip = milliseconds => milliseconds == null ? "–" : `${rounded(milliseconds)} ms`;
    const size = bytes => bytes < 1024 ? `${Math.round(bytes)} B`
      : bytes < 2 ** 20 ? `${rounded(bytes / 1024)} KiB` : `${rounded(bytes / 2 ** 20)} MiB`;
    const valueOf = entry =>
      (entry.hex ? `0x${entry.hex}` : entry.value) + (entry.truncated ? "…" : "");
    const preview = member => member.keys.map(entry => `${entry.key}=${valueOf(entry)}`).join(", ");
    const linkTo = name => `#member=${encodeURIComponent(name)}`;
    function age(seconds) {
      const units = [[86400, "d"], [3600, "h"], [60, "min"]];
      const [length, unit] = units.find(([length]) => seconds >= 2 * length) ?? [1, "s"];
      return seconds == null ? "–" : `${Math.floor(seconds / length)} ${unit}`;
    }

    // Elements. Only what differs is touched, so that focus, selection and scrolling survive.

    const $ = id => document.getElementById(id);
    function write(element, text) {
      const shown = visible(text);
      if (element.textContent !== shown) element.textContent = shown;
      return element;
    }
    function set(element, attributes = {}, ...children) {
      for (const [name, value] of Object.entries(attributes)) {
        if (element.getAttribute(name) !== String(value)) element.setAttribute(name, value);
      }
      if (children.length) element.append(...children);
      return element;
    }
    const html = (tag, ...rest) => set(document.createElement(tag), ...rest);
    const svg = (tag, ...rest) =>
      set(document.createElementNS($("map").namespaceURI, tag), ...rest);
    const icon = state => svg("svg", { class: `icon ${state}`, viewBox: "-10 -10 20 20" },
      svg("path", { d: shapes[state] }));
    const isSelected = element =>
      getSelection().type === "Range" && getSelection().containsNode(element, true);
    const isInUse = element => element.querySelector(":focus-visible") || isSelected(element);

    // Gives `parent` one child for each item. Moving a child would take its focus and selection,
    // so the others move around one that is in use.
    function showList(parent, items, keyOf, create, update) {
      const old = parent.byKey ?? new Map(), held = new Set();
      if (isInUse(parent)) for (const child of parent.children) if (isInUse(child)) held.add(child);
      parent.byKey =
        new Map(items.map(item => [keyOf(item), old.get(keyOf(item)) ?? create(item)]));
      for (const [key, child] of old) if (!parent.byKey.has(key)) child.remove();
      let next = parent.firstChild;
      items.forEach((item, index) => {
        const child = parent.byKey.get(keyOf(item));
        if (child === next || held.has(child)) next = child.nextSibling;
        else parent.insertBefore(child, next);
        update?.(child, item, index);
      });
    }
    function showTerms(list, terms) {
      showList(list, terms, term => term[0],
        term => html("div", {}, ...term.map((_, index) => html(index ? "dd" : "dt"))),
        (row, term) => term.forEach((text, index) => write(row.children[index], text)));
    }

    // The node.

    function showStatus(status) {
      const readiness = endings[status.status] ?? (status.ready ? "ready" : "not ready");
      document.title = `${visible(status.name)} · Grapevine`;
      write($("name"), status.name);
      set(write($("ready"), readiness), { class: readiness === "ready" ? "live" : "suspected" });
      const facts = [
        status.address, status.label && `cluster ${status.label}`,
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
        + (status.encrypted ? " The new node also needs the cluster's encryption key." : ""));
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

    // The members.

    function showMembers() {
      const query = $("search").value.trim().toLowerCase();
      const matching = members.filter(member =>
        ["state", "role"].every(field => !view[field] || view[field] === member[field]) && (!query
          || `${member.name} ${member.address} ${preview(member)}`.toLowerCase().includes(query)));
      showFilters("state", Object.keys(shapes));
      showFilters("role", ["participant", "terminating", "viewer"]);
      showMap(new Set(matching));
      showTable(matching);
      showRoundTrips();
    }
    function changeView(changes) {
      Object.assign(view, { page: 0 }, changes);
      if (isInUse($("rows"))) getSelection().removeAllRanges();
      showMembers();
    }
    function showFilters(field, values) {
      showList($(field), values, value => value, value => {
        const button = html("button", {}, field === "state" ? icon(value) : "", html("b"), value);
        button.onclick = () => changeView({ [field]: view[field] === value ? null : value });
        return button;
      }, (button, value) => {
        const count = members.filter(member => member[field] === value).length;
        write(button.querySelector("b"), number(count));
        set(button, { "aria-pressed": view[field] === value, class: count ? "" : "quiet" });
      });
    }

    // A few members stand in a circle; many stand in rows, in the order of their names.
    function circleLayout(width) {
      const own = Math.max(0, members.findIndex(member => member.self));
      const reach = Math.min(210, width / 2 - 46), rise = members.length > 1 ? 96 : 0;
      const places = members.map((_, index) => 2 * Math.PI * (index - own) / members.length)
        .map(angle => [width / 2 + reach * Math.sin(angle), 126 - rise * Math.cos(angle)]);
      const spokes = places.map(place => `M${places[own]}L${place}`).join("");
      return { places, spokes, height: 270, scale: 1.6, letters: width < 500 ? 11 : 20 };
    }
    function rowLayout(width) {
      const count = Math.ceil(width / Math.max(11, Math.sqrt(width * 260 / members.length)));
      const step = width / count, rise = Math.min(step, 80), letters = step > 50 ? step / 7 | 0 : 0;
      const offset = letters ? 0.35 : 0.5;
      const places = members.map((_, index) =>
        [(index % count + 0.5) * step, (Math.floor(index / count) + offset) * rise]);
      const height = Math.ceil(members.length / count) * rise;
      return { places, spokes: "", height, scale: rise / (letters ? 50 : 26), letters };
    }
    function showMap(matching) {
      const layout = members.length <= limits.circle ? circleLayout : rowLayout;
      const { places, spokes, height, scale, letters } = layout($("map").clientWidth || 300);
      set($("map"), { height, class: letters ? "" : "crowd" });
      set($("spokes"), { d: spokes });
      showList($("marks"), members, member => member.name, ({ name }) => {
        const shape = svg("g", {}, svg("circle", { r: 12 }), svg("path"));
        const mark = svg("g", {}, svg("title"), shape, svg("text"));
        mark.onclick = () => location.replace(linkTo(name));
        return mark;
      }, (mark, member, index) => {
        const [title, shape, label] = mark.children;
        const classes = [member.state, member.self && "self", !matching.has(member) && "dimmed"];
        set(mark, { class: classes.filter(Boolean).join(" ") });
        set(mark, { transform: `translate(${places[index]})` });
        set(shape, { transform: `scale(${scale})` });
        set(shape.lastChild, { d: shapes[member.state] });
        write(title, `${member.name}: ${member.state}`);
        write(label, letters ? cut(visible(member.name), letters) : "");
        set(label, { y: 12 * scale + 14 });
      });
    }
    function pulse(changes) {
      if (matchMedia("(prefers-reduced-motion: reduce)").matches) return;
      for (const name of [...new Set(changes.map(change => change.member))].slice(-limits.pulses)) {
        $("marks").byKey.get(name)?.querySelector("path")
          .animate({ transform: "scale(1.6)", opacity: 1, offset: 0.25 }, 500);
      }
    }

    // Ten bins for each power of ten, from 0.03 ms to 3 s.
    function showRoundTrips() {
      const times = members
        .filter(member => !member.self && !["down", "left"].includes(member.state))
        .flatMap(member => member.roundTripMilliseconds ?? []).sort((a, b) => a - b);
      const bins = Array(50).fill(0);
      const binOf = time => Math.max(0, Math.min(49, Math.floor(10 * Math.log10(time)) + 15));
      for (const time of times) bins[binOf(time)] += 1;
      const bar = (count, x) => `M${x} 50v${-Math.max(2, 48 * count / Math.max(...bins))}h.8V50z`;
      set($("bins"), { d: bins.map((count, x) => count ? bar(count, x) : "").join("") });
      const median = (times[(times.length - 1) >> 1] + times[times.length >> 1]) / 2;
      write($("trips"),
        times.length ? `median ${trip(median)}, slowest ${trip(times.at(-1))}` : "none measured");
    }
    function compareMembers(first, second) {
      const a = view.column.rank(first), b = view.column.rank(second);
      if (a == null || b == null) return (a == null) - (b == null);
      const order = typeof a === "string" ? collate(a, b) : a - b;
      return view.sign * (order || collate(first.name, second.name));
    }
    function showTable(matching) {
      const lastPage = Math.max(0, Math.ceil(matching.length / limits.rows) - 1);
      view.page = Math.max(0, Math.min(view.page, lastPage));
      const start = view.page * limits.rows;
      const shown = matching.sort(compareMembers).slice(start, start + limits.rows);
      const filters = [view.state, view.role].filter(Boolean).join(", ");
      const range = `${start + 1}–${start + shown.length} of ${number(matching.length)}`;
      write($("range"),
        (shown.length ? range : "No member matches") + (filters && ` (${filters})`));
      set($("previous"), { "aria-disabled": view.page === 0 }).hidden = !lastPage;
      set($("next"), { "aria-disabled": view.page === lastPage }).hidden = !lastPage;
      const order = view.sign > 0 ? "ascending" : "descending";
      showList($("columns"), columns, column => column.id, createHeading, (heading, column) =>
        set(heading, { "aria-sort": column === view.column ? order : "none" }));
      // A row that is in use stays, even if its member now belongs on another page.
      const held = members.filter(member => $("rows").byKey?.has(member.name)
        && !shown.includes(member)
        && (member.name === view.member || isInUse($("rows").byKey.get(member.name))));
      showList($("rows"), [...shown, ...held], member => member.name, createRow, updateRow);
    }
    function createHeading(column) {
      const button = html("button", { title: column.hint ?? "" }, column.title);
      button.onclick = () =>
        changeView({ column, sign: view.column === column ? -view.sign : column.sign ?? 1 });
      return html("th", { class: column.id, scope: "col" }, button);
    }
    function createRow({ name }) {
      const row = html("tr", {}, ...columns.map(column => html("td", { class: column.id })));
      row.firstChild.append(write(html("a", { href: linkTo(name) }), name));
      row.onclick = event => {
        if (!event.target.href && getSelection().isCollapsed) location.replace(linkTo(name));
      };
      return row;
    }
    function updateRow(row, member) {
      const [, state, ...cells] = row.children;
      if (state.className !== member.state) {
        set(state, { class: member.state }).replaceChildren(icon(member.state), member.state);
      }
      const texts = [
        member.role, member.address,
        member.keyCount ? `${number(member.keyCount)} · ${preview(member)}` : "–",
        age(member.ageSeconds), member.self ? "this node" : trip(member.roundTripMilliseconds),
        number(member.lagVersions),
      ];
      cells.forEach((cell, index) => write(cell, texts[index]));
    }

    // Changes. Those of keys have their own list, or a busy key would push every suspicion away.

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
      // The keyboard reaches members in the table, and need not pass two hundred links first.
      const link = change.note ? ""
        : write(html("a", { href: linkTo(change.member), tabindex: -1 }), cut(change.member, 24));
      const time = html("time", { title: new Date(change.time) }, clock(change.time));
      const words = write(html("span"), text + (ways[change.by] ?? ""));
      return html("li", {}, time, state ? icon(state) : "", link, " ", words);
    }

    // One member. Its name is in the address, so that a link to it can be passed on.

    function followAddress() {
      view.member = new URLSearchParams(location.hash.slice(1)).get("member");
      if (view.member === null) return $("details").close();
      write($("member"), view.member);
      write($("problem"), "");
      write($("keyCount"), "");
      for (const id of ["facts", "keys"]) showTerms($(id), []);
      const known = members.find(member => member.name === view.member);
      if (known) showDetails(known);
      if (!$("details").open) $("details").showModal();
    }
    function showDetails(member) {
      showTerms($("facts"), [
        ["State", member.state + (member.self ? " (this node)" : "")],
        member.suspectedBy.length && ["Suspected by", member.suspectedBy.join(", ")],
        ["Shard role", member.role + (member.weight == null ? "" : `, weight ${member.weight}`)],
        ["Address", member.address], ["Age", age(member.ageSeconds)],
        ["Generation", member.generation], ["Version", number(member.version)],
        ...member.self ? [] : [
          ["Round trip", trip(member.roundTripMilliseconds)],
          ["Lag", `${counted(member.lagVersions, "change")} that this node lacks`],
          ["Not confirmed", `${counted(member.unconfirmedVersions, "change")} of this node`],
          ["Came back", counted(member.flaps, "time")],
        ],
      ].filter(Boolean));
      const part = member.keys.length < member.keyCount ? `${number(member.keys.length)} of ` : "";
      write($("keyCount"), part + counted(member.keyCount, "key"));
      showTerms($("keys"), member.keys.map(entry =>
        [entry.key, valueOf(entry), `${size(entry.size)}, version ${number(entry.version)}`]));
    }

    // Asking. One loop makes all requests, one after the other.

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
      // A long list is asked for less often, unless a member's state has changed.
      const isDue = hasRestarted || now - membersAt > 5 * members.length
        || log.changes.some(change => change.kind in kinds);
      if (isDue) {
        members = (await ask("members")).members.sort((a, b) => collate(a.name, b.name));
        membersAt = now;
        $("main").hidden = false;
        showMembers();
      }
      if (hasRestarted) {
        [counters, traffic] = [null, []];
        showChanges([{ note: "This node restarted.", time: log.changes[0]?.time ?? Date.now() }]);
      } else if (cursor) {
        pulse(log.changes);
      }
      showStatus(status);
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
    $("previous").onclick = () => changeView({ page: view.page - 1 });
    $("next").onclick = () => changeView({ page: view.page + 1 });
    $("close").onclick = () => $("details").close();
    $("details").onclose = () => {
      view.member = null;
      history.replaceState(null, "", location.href.split("#")[0]);
    };
    addEventListener("hashchange", () => { followAddress(); poll(); });
    addEventListener("resize", showMembers);
    document.addEventListener("visibilitychange", poll);
    followAddress();
    poll();
    """#
}
