extension PageFiles {
  /// The script's constants and state, and its helpers for formatting text and updating the DOM.
  static let basicsScript = #"""
    "use strict";
    const limits = { rows: 10, changes: 100, pulses: 40, labels: 100, trafficSeconds: 120 };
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
      { id: "role", title: "Sharding", rank: member => member.role },
      { id: "locks", title: "Locks", sign: -1,
        rank: member => member.lockCount + 1e9 * member.leads.length },
      { id: "address", title: "Address", rank: member => member.address },
      { id: "zone", title: "Zone", rank: member => member.zone },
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

    // Text formatting. Data that members publish reaches the page only through `write`.

    const unseen = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu;
    const visible = text => String(text).replace(unseen, character =>
      character === "\n" ? "\\n" : `\\u{${character.codePointAt(0).toString(16)}}`);
    // Truncates in the middle, because names often differ only at the end.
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
      (entry.hex ? `0x${entry.hex}` : entry.value ?? entry.preview) +
      (entry.truncated ? "…" : "");
    const preview = member => member.keys.map(entry => `${entry.key}=${valueOf(entry)}`).join(", ");
    const holdings = member => [
      ...member.leads.map(election => `leads ${election}`),
      ...member.lockCount ? [counted(member.lockCount, "lock")] : [],
    ].join(", ") || "–";
    const linkTo = name => `#member=${encodeURIComponent(name)}`;
    function age(seconds) {
      const units = [[86400, "d"], [3600, "h"], [60, "min"]];
      const [length, unit] = units.find(([length]) => seconds >= 2 * length) ?? [1, "s"];
      return seconds == null ? "–" : `${Math.floor(seconds / length)} ${unit}`;
    }

    // DOM helpers. They update only on change, to preserve focus, selection and scroll position.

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
      set(document.createElementNS($("bins").namespaceURI, tag), ...rest);
    const icon = state => svg("svg", { class: `icon ${state}`, viewBox: "-10 -10 20 20" },
      svg("path", { d: shapes[state] }));
    const isSelected = element =>
      getSelection().type === "Range" && getSelection().containsNode(element, true);
    const isInUse = element => element.querySelector(":focus-visible") || isSelected(element);

    // Renders one child of `parent` per item. Moving a child would lose its focus and selection,
    // so a child that is in use stays in place and the others move around it.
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
    // Renders the buttons that change `state.page`, and returns the items on that page.
    function showPager(pager, state, items, refresh, note = "") {
      if (!pager.firstChild) {
        pager.append(html("span", { class: "quiet" }),
          html("button", {}, "Previous"), html("button", {}, "Next"));
      }
      const [range, ...buttons] = pager.children;
      const lastPage = Math.max(0, Math.ceil(items.length / limits.rows) - 1);
      state.page = Math.max(0, Math.min(state.page, lastPage));
      const start = state.page * limits.rows, shown = items.slice(start, start + limits.rows);
      write(range, (shown.length
        ? `${number(start + 1)}–${number(start + shown.length)} of ${number(items.length)}`
        : "Nothing matches") + note);
      buttons.forEach((button, index) => {
        set(button, { "aria-disabled": state.page === index * lastPage }).hidden = !lastPage;
        button.onclick = () => {
          getSelection().removeAllRanges();
          state.page += index ? 1 : -1;
          refresh();
        };
      });
      return shown;
    }
    // Renders one table row of text cells per item.
    function showRows(table, items, keyOf, textsOf, classOf = () => "") {
      showList(table.tBodies[0], items, keyOf,
        () => html("tr", {}, ...[...table.rows[0].cells]
          .map(heading => html("td", { class: heading.className }))),
        (row, item) => {
          set(row, { class: classOf(item) });
          textsOf(item).forEach((text, index) =>
            set(write(row.cells[index], text), { title: visible(text) }));
        });
    }
    function showTerms(list, terms) {
      showList(list, terms, term => term[0],
        term => html("div", {}, ...term.map((_, index) => html(index ? "dd" : "dt"))),
        (row, term) => term.forEach((text, index) => write(row.children[index], text)));
    }
    """#
}
