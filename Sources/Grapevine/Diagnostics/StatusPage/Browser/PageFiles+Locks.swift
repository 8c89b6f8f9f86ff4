extension PageFiles {
  /// The part of the script that renders elections, lock rings and topics.
  static let locksScript = #"""
    // Locks. Each ring has one bar per member and a table of keys, most recently moved first.

    const keyStates = ["unheld", "moving", "held"];
    let locksAt = -Infinity, lockCount = 0, lockTime = 0;
    const nameOf = (item, field) => item[field] ?? `#${item.id}`;
    const holderOf = key => (key.holder ?? "nobody") + (key.next == null ? "" : ` → ${key.next}`);
    const sinceOf = key => key.since == null ? "–"
      : `${clock(key.since)} (${age((lockTime - key.since) / 1000)})`;

    async function refreshLocks(now) {
      // Poll less often when there are many keys.
      if (now - locksAt < lockCount / 10) return;
      const { rings, time } = await ask("locks");
      [locksAt, lockTime] = [now, time];
      lockCount = rings.reduce((sum, ring) => sum + ring.keys.length, 0);
      rings.sort((a, b) => collate(nameOf(a, "name"), nameOf(b, "name")));
      showElections(rings.filter(ring => ring.election != null));
      showList($("rings"), rings.filter(ring => ring.election == null), ring => ring.id,
        createRing, showRing);
    }
    function showElections(rings) {
      const lockOf = ring => ring.keys.find(key => key.key != null) ?? {};
      $("elections").hidden = !rings.length;
      showRows($("elections").querySelector("table"), rings, ring => ring.id, ring => [
        ring.election, holderOf(lockOf(ring)), sinceOf(lockOf(ring)),
        ring.members.map(member => member.name).sort(collate).join(", "),
      ], ring => lockOf(ring).state);
    }
    function createRing() {
      const card = $("ring").content.firstElementChild.cloneNode(true);
      card.view = { page: 0 };
      card.querySelector("input").oninput = () => {
        card.view.page = 0;
        showKeys(card);
      };
      return card;
    }
    function showRing(card, ring) {
      card.ring = ring;
      const kind = ring.shardCount ? "Service" : "Ring";
      write(card.querySelector("h2"), `${kind} ${nameOf(ring, "name")}`);
      const words = { held: "held", moving: "moving", unheld: "without a holder" };
      for (const state of keyStates) {
        const count = ring.keys.filter(key => key.state === state).length;
        set(write(card.querySelector(`b.${state}`), `${number(count)} ${words[state]}`),
          { "data-count": count });
      }
      card.querySelector(".outside").hidden = ring.isMember || ring.shardCount > 0;
      showShares(card.querySelector(".shares"), ring);
      showKeys(card);
    }
    function showShares(list, ring) {
      const shares = new Map(ring.members.sort((a, b) => collate(a.name, b.name))
        .map(member => [member.name, { ...member, held: 0, moving: 0, arriving: 0 }]));
      for (const key of ring.keys) {
        if (key.holder != null) shares.get(key.holder)[key.state] += 1;
        if (key.next != null) shares.get(key.next).arriving += 1;
      }
      const parts = ["held", "moving", "arriving"], rows = [...shares.values()];
      const most = Math.max(1, ...rows.map(row => row.held + row.moving + row.arriving));
      showList(list, rows, row => row.name, ({ name }) => html("div", {},
        write(html("a", { href: linkTo(name), title: visible(name) }), name),
        html("p", {}, ...parts.map(part => html("i", { class: part }))), html("span"),
      ), (line, row) => {
        parts.forEach((part, index) => {
          line.children[1].children[index].style.width = `${100 * row[part] / most}%`;
        });
        write(line.lastChild, [
          number(row.lockCount) + (row.listsAll ? "" : " or more"),
          row.state !== "ready" ? row.state : row.moving && `−${number(row.moving)}`,
          row.arriving && `+${number(row.arriving)}`,
        ].filter(Boolean).join(" "));
      });
    }
    function showKeys(card) {
      const query = card.querySelector("input").value.trim().toLowerCase();
      // Keys that moved in the same five-second window are sorted by name.
      const recency = key => Math.floor((key.since ?? 0) / 5000);
      const keys = card.ring.keys
        .filter(key => `${nameOf(key, "key")} ${holderOf(key)}`.toLowerCase().includes(query))
        .sort((a, b) => keyStates.indexOf(a.state) - keyStates.indexOf(b.state)
          || recency(b) - recency(a) || collate(nameOf(a, "key"), nameOf(b, "key")));
      const shown = showPager(card.querySelector(".pager"), card.view, keys, () => showKeys(card));
      showRows(card.querySelector("table"), shown, key => key.id,
        key => [nameOf(key, "key"), holderOf(key), sinceOf(key)], key => key.state);
    }

    // Topics.

    const topicView = { page: 0 };
    function showTopics(topics) {
      const flow = (total, rate) => `${rounded(rate)}/s · ${number(total)}`;
      $("topics").hidden = !topics.length;
      topics.sort((a, b) => collate(a.topic ?? "", b.topic ?? ""));
      const shown = showPager($("topicPager"), topicView, topics, () => showTopics(topics));
      showRows($("topics").querySelector("table"), shown, topic => topic.topic, topic => [
        topic.topic ?? "(other topics)",
        [topic.listeners && "messages", topic.answers && "questions"].filter(Boolean).join(", "),
        flow(topic.sent, topic.sentPerSecond), flow(topic.received, topic.receivedPerSecond),
        number(topic.queued), number(topic.missed), number(topic.unheard),
      ], topic => topic.missed ? "lossy" : "");
    }
    """#
}
