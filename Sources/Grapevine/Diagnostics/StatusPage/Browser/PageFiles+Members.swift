extension PageFiles {
  /// The part of the script that renders the member map, table and details.
  static let membersScript = #"""
    // Members.

    const isLive = member => !["down", "left"].includes(member.state);
    // Only live members take part in sharding.
    const has = (member, field, value) =>
      member[field] === value && (field !== "role" || isLive(member));
    function showMembers() {
      const query = $("search").value.trim().toLowerCase();
      const matching = members.filter(member =>
        ["state", "role"].every(field => !view[field] || has(member, field, view[field]))
        && [member.name, member.address, member.zone, holdings(member), preview(member)].join(" ")
          .toLowerCase().includes(query));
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
        const button = html("button", {}, field === "state" ? icon(value) : "", html("b"),
          ` ${value}`);
        button.onclick = () => changeView({ [field]: view[field] === value ? null : value });
        return button;
      }, (button, value) => {
        const count = members.filter(member => has(member, field, value)).length;
        write(button.querySelector("b"), number(count));
        set(button, { "aria-pressed": view[field] === value, class: count ? "" : "quiet" });
      });
    }

    // Renders one tile per member, sorted by name. In a large cluster the names are hidden.
    function showMap(matching) {
      set($("map"), { class: members.length > limits.labels ? "crowd" : "" });
      showList($("map"), members, member => member.name,
        ({ name }) => html("a", { href: linkTo(name), tabindex: -1 },
          icon("live"), write(html("span"), name), html("small")),
        (tile, member) => {
          const classes = [member.state, member.self && "self", !matching.has(member) && "dimmed"];
          set(tile, { class: classes.filter(Boolean).join(" ") });
          set(tile, { title: `${visible(member.name)}: ${member.state}` });
          set(tile.firstChild, { class: "icon" });
          set(tile.querySelector("path"), { d: shapes[member.state] });
          write(tile.lastChild, member.leads.length ? "leader" : "");
        });
    }
    function pulse(changes) {
      if (matchMedia("(prefers-reduced-motion: reduce)").matches) return;
      for (const name of [...new Set(changes.map(change => change.member))].slice(-limits.pulses)) {
        $("map").byKey?.get(name)?.firstChild
          .animate({ transform: "scale(1.6)", opacity: 1, offset: 0.25 }, 500);
      }
    }

    // Renders a histogram of round-trip times: ten bins per decade, from 0.03 ms to 3 s.
    function showRoundTrips() {
      const times = members
        .filter(member => !member.self && isLive(member))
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
      const filters = [view.state, view.role].filter(Boolean).join(", ");
      const shown = showPager($("pager"), view, matching.sort(compareMembers), showMembers,
        filters && ` (${filters})`);
      $("main").classList.toggle("zoneless", !members.some(member => member.zone));
      const order = view.sign > 0 ? "ascending" : "descending";
      showList($("columns"), columns, column => column.id, createHeading, (heading, column) =>
        set(heading, { "aria-sort": column === view.column ? order : "none" }));
      // Keep a row that the user is interacting with, even if it now belongs on another page.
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
        member.role, holdings(member), member.address, member.zone ?? "–",
        member.keyCount ? `${number(member.keyCount)} · ${preview(member)}` : "–",
        age(member.ageSeconds), member.self ? "this node" : trip(member.roundTripMilliseconds),
        number(member.lagVersions),
      ];
      cells.forEach((cell, index) => write(cell, texts[index]));
    }

    // Member details. The member's name is in the URL fragment, so that the link can be shared.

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
        ["Sharding", member.role + (member.weight == null ? "" : `, weight ${member.weight}`)],
        ["Locks", holdings(member)], ["Address", member.address], ["Age", age(member.ageSeconds)],
        member.zone && ["Zone", member.zone],
        ["Release", member.release ?? "unknown"], ["Encryption", encryptionOf(member)],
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
    """#
}
