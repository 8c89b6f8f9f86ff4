/// The files that a browser loads to show the status page.
///
/// They are string literals, so that a program needs no resource files. The content security policy
/// forbids inline scripts and styles, and anything from other hosts.
enum PageFiles {
  /// The HTML at `/`, which the script populates.
  static let html = #"""
    <!doctype html>
    <html lang="en">
    <meta charset="utf-8">
    <meta name="viewport" content="width=device-width, initial-scale=1">
    <title>Grapevine</title>
    <link rel="icon" href="data:,">
    <link rel="stylesheet" href="page.css">
    <script src="page.js" defer></script>
    <p id="notice" class="notice" role="alert"></p>
    <header>
      <p class="brand">Grapevine node</p>
      <div class="bar"><h1 id="name">Connecting…</h1><b id="ready" role="status"></b></div>
      <p id="about" class="quiet"></p>
      <noscript>This page needs JavaScript. The links below work without it.</noscript>
    </header>
    <main id="main" hidden>
      <section id="warnings" class="whole" role="status" hidden></section>
      <section id="doctor" class="whole">
        <div class="bar spread"><h2>Problems of the cluster</h2>
          <p id="verdict" class="quiet" role="status"></p>
          <button id="examine">Ask all members</button></div>
        <div id="findings"></div>
        <div id="setups" class="quiet"></div>
      </section>
      <section id="alone" class="whole" hidden>
        <h2>This node is alone</h2>
        <p>Start a second one in another terminal, and watch it appear here:</p>
        <code id="command"></code><p id="sameAs" class="quiet"></p>
      </section>
      <div class="whole bar spread">
        <div id="state" class="bar" role="group" aria-label="Filter by state"></div>
        <div class="bar"><span class="quiet">Sharding</span>
          <div id="role" class="bar" role="group" aria-label="Filter by sharding"></div></div>
      </div>
      <section class="whole">
        <h2>The cluster, as this node sees it</h2>
        <div id="map" role="img" aria-label="A map of the members in the table below"></div>
      </section>
      <section class="whole">
        <div class="bar spread">
          <h2>Members</h2>
          <input id="search" type="search" aria-label="Search members"
            placeholder="Search name, address, first keys">
          <div id="pager" class="bar"></div>
        </div>
        <table><thead><tr id="columns"></tr></thead><tbody id="rows"></tbody></table>
      </section>
      <section id="elections" class="whole" hidden>
        <h2>Elections</h2>
        <table class="plain"><thead><tr><th>Election<th class="holder">Leader<th>Since
          <th class="wide extra">Candidates<tbody></table>
      </section>
      <div id="rings"></div>
      <section id="topics" class="whole" hidden>
        <div class="bar spread"><h2>Topics on this node</h2>
          <div id="topicPager" class="bar"></div></div>
        <table class="plain"><thead><tr><th class="wide">Topic<th class="flow extra">Handles
          <th class="count flow">Sent<th class="count flow">Received<th class="count">Queued
          <th class="count missed">Missed
          <th class="count extra" title="Arrived while nobody listened">Unheard<tbody></table>
      </section>
      <section class="chart">
        <div class="bar spread"><h2>Traffic</h2><p><b id="in"></b> · <b id="out"></b></p></div>
        <svg viewBox="0 0 120 50" preserveAspectRatio="none" aria-hidden="true">
          <polygon id="areaIn"/><polyline id="lineOut"/></svg>
        <p class="bar spread quiet"><span id="since"></span><span id="peak"></span>now</p>
      </section>
      <section class="chart">
        <div class="bar spread"><h2>Round trips</h2><p id="trips" class="quiet"></p></div>
        <svg viewBox="0 0 50 50" preserveAspectRatio="none" aria-hidden="true">
          <path id="bins"/></svg>
        <p class="axis quiet"><span>0.1 ms</span><span>1 ms</span><span>10 ms</span>
          <span>100 ms</span><span>1 s</span></p>
      </section>
      <section class="half"><h2>Changes of members</h2>
        <ol id="memberFeed" aria-label="Changes of members" tabindex="0"></ol></section>
      <section class="half"><h2>Changes of keys</h2>
        <ol id="keyFeed" aria-label="Changes of keys" tabindex="0"></ol></section>
    </main>
    <template id="ring"><section class="whole ring">
      <div class="bar spread"><h2></h2>
        <p class="bar"><b class="held"></b><b class="moving"></b><b class="unheld"></b></p></div>
      <div class="shares"></div>
      <p class="bar quiet legend"><i class="held"></i>held <i class="moving"></i>handing over
        <i class="arriving"></i>waiting for</p>
      <div class="bar spread">
        <input type="search" aria-label="Search keys" placeholder="Search key or holder">
        <div class="bar pager"></div></div>
      <table class="plain"><thead><tr><th>Key<th class="holder">Holder<th>Since<tbody></table>
      <p class="quiet outside">This node isn't in the ring, so it knows keys only by their hashes.
        The page of a member has their names.</p>
    </section></template>
    <footer class="bar quiet">For programs:
      <a href="status">/status</a> <a href="members">/members</a>
      <a href="locks">/locks</a> <a href="topics">/topics</a>
      <a href="changes">/changes</a> <a href="metrics">/metrics</a> <a href="live">/live</a>
      <a href="ready">/ready</a></footer>
    <dialog id="details" aria-labelledby="member" closedby="any">
      <div class="bar"><h2 id="member"></h2><button id="close">Close</button></div>
      <p id="problem" class="notice" role="alert"></p>
      <dl id="facts"></dl><h3 id="keyCount"></h3><dl id="keys"></dl>
    </dialog>
    </html>
    """#
}
