extension PageFiles {
  /// The style sheet at `/page.css`.
  static let style = #"""
    :root {
      color-scheme: light dark; --page: #f6f4f8; --card: #fff; --line: #e0dbe7; --text: #221b2c;
      --quiet: #675f75; --grape: #7139bd; --green: #1c7f4e; --amber: #a86200; --red: #cc2638;
      --blue: #1e6bbf; --mono: 13px/1.5 ui-monospace, Menlo, Consolas, monospace;
    }
    @media (prefers-color-scheme: dark) {
      :root {
        --page: #141118; --card: #1e1a25; --line: #383143; --text: #ece8f2; --quiet: #a69db5;
        --grape: #c29cf7; --green: #52c48b; --amber: #f7bb43; --red: #ff7581; --blue: #74b4f7;
      }
    }
    * { box-sizing: border-box; min-width: 0; margin: 0; }
    [hidden], .notice:empty, #ready:empty { display: none !important; }
    :focus-visible { outline: 2px solid var(--grape); outline-offset: -2px; }
    body { max-width: 1280px; margin: auto; padding: 20px; background: var(--page);
      color: var(--text); font: 14px/1.5 system-ui, sans-serif; font-variant-numeric: tabular-nums;
      overflow-wrap: anywhere; }
    h1 { font-size: 28px; line-height: 1.25; }
    h2, h3 { font-size: 15px; }
    a, .brand, #in { color: var(--grape); }
    a { text-decoration: none; unicode-bidi: isolate; }
    a:hover { text-decoration: underline; }
    code { display: block; margin: 8px 0; padding: 10px; background: var(--page); font: var(--mono);
      user-select: all; }
    button, input { padding: 6px 12px; border: 1px solid var(--line); border-radius: 8px;
      background: var(--card); color: inherit; font: inherit; }
    button { cursor: pointer; }
    button:hover, #alone { border-color: var(--grape); }
    button[aria-pressed=true] { box-shadow: 0 0 0 2px var(--grape); }
    button[aria-disabled=true] { opacity: .45; pointer-events: none; }
    button b { font-size: 18px; }
    input { flex: 0 1 290px; margin-right: auto; }

    main { display: grid; grid-template-columns: repeat(6, 1fr); gap: 12px; margin: 16px 0; }
    section, dialog { padding: 14px 16px; border: 1px solid var(--line); border-radius: 12px;
      background: var(--card); color: inherit; }
    .whole { grid-column: 1 / -1; }
    .half { grid-column: span 3; }
    .bar { display: flex; flex-wrap: wrap; align-items: center; gap: 8px 10px; }
    .spread { justify-content: space-between; }
    .brand { font-weight: 600; }
    .live { color: var(--green); }
    .suspected { color: var(--amber); }
    .down { color: var(--red); }
    .leaving, #out { color: var(--blue); }
    .left, .quiet, time, dt, th { color: var(--quiet); }
    .icon { width: 12px; height: 12px; margin: 0 6px -1px 0; }
    .notice { position: sticky; top: 8px; z-index: 1; margin-bottom: 12px; padding: 10px 16px;
      border-radius: 8px; background: var(--red); color: var(--card); font-weight: 600; }
    #warnings { border: 1px solid var(--red); color: var(--red); overflow-wrap: anywhere; }
    #warnings p + p, #findings p, #setups { margin-top: 8px; }
    #doctor { overflow-wrap: anywhere; }
    #findings b { color: var(--red); }
    #findings .quiet { display: block; }
    .stale { filter: grayscale(1); opacity: .7; }
    #ready { padding: 1px 10px; border: 1px solid; border-radius: 1em; }

    svg { fill: currentColor; overflow: visible; }
    #map { display: flex; flex-wrap: wrap; gap: 5px; margin-top: 8px; }
    #map a { display: flex; align-items: center; max-width: 100%; padding: 2px 8px;
      border: 1px solid var(--line); border-radius: 6px; font-size: 12px; text-decoration: none; }
    #map a:hover, #map .self { border-color: var(--grape); }
    #map .self { box-shadow: 0 0 0 1px var(--grape); }
    #map .icon { flex: none; margin-bottom: 0; }
    #map span { color: var(--text); }
    #map small:not(:empty) { flex: none; margin-left: 6px; color: var(--grape); font-weight: 600; }
    #map.crowd { gap: 0; }
    #map.crowd a { padding: 1px; border-color: transparent; }
    .crowd span, .crowd small { display: none; }
    .crowd .icon { margin: 0; }
    .crowd .live path { opacity: .5; }
    .dimmed { opacity: .18; }
    .chart { display: flex; flex-direction: column; justify-content: space-between; gap: 8px;
      grid-column: span 3; }
    .chart svg { flex: auto; width: 100%; height: 70px; border-bottom: 1px solid var(--line); }
    .axis { display: grid; grid-template-columns: repeat(5, 1fr); text-align: center; }
    #areaIn, #bins { fill: var(--grape); }
    #areaIn { opacity: .35; }
    #lineOut { fill: none; stroke: var(--blue); stroke-width: 2;
      vector-effect: non-scaling-stroke; }

    ol { height: 125px; margin-top: 6px; padding: 0; overflow-y: auto; line-height: 25px; }
    ol:empty::after { content: "None yet. They appear here as they happen."; color: var(--quiet); }
    h2:has(+ .paused)::after { content: " · paused while you read"; color: var(--amber); }
    li, td { overflow: hidden; text-overflow: ellipsis; white-space: nowrap; }
    time { margin-right: 10px; }
    table { width: 100%; margin-top: 8px; border-collapse: collapse; table-layout: fixed; }
    td, th button { padding: 6px 8px; }
    td { border-top: 1px solid var(--line); }
    th { width: 108px; padding: 0; text-align: left; }
    th button { width: 100%; border: 0; text-align: inherit; white-space: nowrap; }
    th[aria-sort=ascending] button::after { content: " ↑"; }
    th[aria-sort=descending] button::after { content: " ↓"; }
    th.name { width: 20%; }
    .zoneless .zone { display: none; }
    th.address, th.locks { width: 13%; }
    /* Names wrap, because those of pods differ only at the end. */
    td.name, td.zone, td.locks, td.keys, .plain td, .shares a { white-space: normal; }
    th.age, th.lag { width: 82px; }
    th.keys { width: auto; }
    tr .age, tr .trip, tr .lag { text-align: right; }
    #rows tr:hover { background: var(--page); cursor: pointer; }
    .plain th { width: auto; padding: 6px 8px; }
    .plain th.wide { width: 25%; }
    .plain th.flow { width: 16%; }
    .plain .count { text-align: right; }

    #rings { display: contents; }
    .ring { display: grid; gap: 10px; }
    .ring table { margin: 0; }
    .shares { columns: 340px; column-gap: 28px; }
    .shares div { display: grid; grid-template-columns: 30% 1fr 116px; align-items: center;
      gap: 8px; break-inside: avoid; white-space: nowrap; }
    .shares a, .shares span { overflow: hidden; text-overflow: ellipsis; }
    .shares p { display: flex; background: var(--page); }
    .ring i { width: 12px; height: 12px; background: currentColor; transition: width .5s; }
    .legend i { margin-right: -4px; }
    i.held { color: var(--grape); }
    i.moving, b.moving, .moving .holder { color: var(--amber); }
    b.unheld, .unheld .holder, .lossy .missed { color: var(--red); }
    .ring i.arriving { box-shadow: inset 0 0 0 2px var(--amber); background: none; }
    b[data-count="0"] { color: var(--quiet); font-weight: normal; }
    @media (prefers-reduced-motion: reduce) { .ring i { transition: none; } }

    dialog { width: 720px; max-width: calc(100% - 16px); max-height: 88vh; margin: 6vh auto auto;
      overscroll-behavior: contain; }
    dialog::backdrop { background: #0009; }
    #member { flex: 1; font-size: 20px; }
    dl { margin: 10px 0 16px; }
    dl div { display: grid; grid-template-columns: 1fr 2fr; gap: 0 12px; padding: 4px 0;
      border-top: 1px solid var(--line); overflow: hidden; }
    #keys { font: var(--mono); white-space: pre-wrap; }
    dd + dd { grid-column: 2; color: var(--quiet); font-size: 12px; }

    @media (max-width: 900px) {
      body, section { padding: 12px; }
      .chart, .half { grid-column: 1 / -1; }
      tr .role, tr .age, tr .keys { display: none; }
      th.name, th.address, th.locks { width: auto; }
    }
    @media (max-width: 600px) {
      tr .address, tr .zone, tr .lag, tr .trip, tr .extra { display: none; }
      .plain th, .plain th.wide, .plain th.flow { width: auto; padding: 9px 2px; }
      .plain { font-size: 12px; }
      td, th button { padding: 9px 2px; }
      th { width: 96px; }
      [role=group] button { padding: 6px; font-size: 12px; }
      button b { font-size: 14px; }
    }
    """#
}
