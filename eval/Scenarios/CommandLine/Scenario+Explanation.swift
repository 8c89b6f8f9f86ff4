/// Contains the long help text of each scenario.
extension Scenario {
  private static let sets =
    ComparisonSet.allCases.map { "\($0.rawValue) (\($0.variedOption.summary))" }.joined(
      separator: "; "
    )

  /// The description of what each scenario measures, and how.
  static let explanations: [Scenario: String] = [
    .propagate: """
    Starts a cluster and waits until it is idle. In each run a random node sets one key, and the \
    result is the time until each node has that version. Bytes and packets are what the cluster \
    sends above its idle rate, from the update until 1 s after the last node has it. The idle \
    rate is measured before the first run. On loopback, each run also times the floor: one bare \
    packet for each other node, along a tree of sockets on one event loop. With --writers, random \
    nodes write in the background as in load, with values of \(Workload.defaultValueSize) bytes. \
    Hops and traffic per update are then left out, because the updates share them.
    """,
    .discover: """
    Starts a cluster and waits until it is idle. In each run a new node joins through a random \
    member, and the result is the time until each member knows it. Then the node leaves.
    """,
    .bootstrap: """
    In each run new nodes all join the first one at the same moment, and the result is the time \
    until each of them knows all others.
    """,
    .detect: """
    Starts a cluster and kills a random node in each run. The result is the time until each \
    survivor reports it as down; then a new node replaces it. Several --victims die at the same \
    moment: then each run has its own cluster, and a survivor counts once it reports all of them \
    as down. Push packets and the packet peak are those of the survivors, from the kill until 1 \
    s after the last report. With --writers, random nodes write in the background as in load, from \
    2 s before each kill until 1 s after the last report. Their push packets count, too.
    """,
    .idle: """
    Watches a cluster in which nothing changes. Each packet counts with 28 bytes of IP and UDP \
    headers. Processor time and memory are this process's, divided by the number of nodes, so \
    they are measured on loopback only. No node dies, so a run fails if any member is reported \
    as down. It also fails if streams carry more than 1 % as many bytes as packets do, except \
    with --loss, --tcp-only or --grpc.
    """,
    .sync: """
    In each run a new node joins a member that has many keys with random values, and the result \
    is the time until it has them all. With --live, the keys are set on one node of a running \
    cluster, and the result is the time until all nodes have them.
    """,
    .partition: """
    In each run a cluster is split into random sides, which all continue to write. The result is \
    the time from the end of the partition until all nodes have the same state and see each \
    other as live. Victims die silently as the partition begins; the member lists are checked \
    again when the victims should have expired 10 intervals ago. A run fails if a member is \
    reported as down by its own side. On loopback, streams that are open when the partition \
    begins are not cut.
    """,
    .load: """
    Random nodes overwrite their keys in turn for --duration; the writes are spread evenly in \
    time. Traffic is what the nodes send meanwhile, even if a link drops it. A packet counts with \
    28 bytes of IP and UDP headers, and a stream without headers. The staleness of a write at a \
    node is the time until the node has that write or a later value of the key. It is measured to \
    within 1 % at up to \(Staleness.observerLimit) random observers, on loopback by watchers on 4. \
    An update is an entry that is new to its receiver; its bytes are those of key and value. \
    Processor time is this process's, so it is measured on loopback only. After the last write \
    the nodes have --duration plus 60 intervals (at least 30 s) to agree. A run fails if they \
    don't, if a live member is declared down, or if the writers reach less than 90 % of --rate.
    """,
    .simulate: """
    Runs the production engine in a simulator. The seed determines the number of nodes, the \
    network, all limits, the workload and the faults, and every invariant is checked throughout. \
    For --duration nodes write, join, crash, pause, leave and are cut off. Then the faults end \
    for a core of the nodes, which must converge in bounded time. The seed may be a commit hash. \
    Exit status: 0 success; 1 the core didn't converge; 2 wrong arguments; 3 an invariant was \
    violated; 4 a rare path was never taken in 200 or more seeds. A trap ends the process with \
    its signal. Each failure prints the command that replays it.
    """,
    .shard: """
    Places keys on nodes with each algorithm. Balance compares a node's share of the keys with \
    the share that its weight calls for. Then one node is added, or one removed: moved is the \
    share of keys that change owner, exact for a ring and counted among the keys otherwise; \
    ideal is the share of that one node. A run fails if keys move between two nodes that stay. \
    Times are medians on this machine. Replacing sets all nodes anew, sorted by name or not.
    """,
    .messages: """
    One node broadcasts, on loopback only; simulate-messages uses the simulator. The result is the \
    time from the call until the last member's handler has the message. Buffers are sampled \
    during the whole run; packets and memory are those without the probes. A run fails if a \
    message is missing or damaged, or arrives twice or out of order, if the node reaches less than \
    90 % of --rate, or if a live member is reported as down.
    """,
    .survey: """
    Draws one cluster for each seed, starting at --seed: its size, distances, jitter, regions, \
    zones, loss, writes, broadcasts, and perhaps one member in trouble. No link is full. 19 of 20 \
    writes must reach all healthy members within three one-way trips plus 30 ms, or twice that \
    under loss. Within a zone, that zone's trips count. A node \
    may send 300 packets and 70 kB a second, and more for zones, large values or over \
    640 writes a second. The survey fails if over 1 % of the clusters are late or over that \
    budget. It also fails if one takes three times its limit, if a healthy node takes its link for \
    full (a detachment), or if a member never catches up. The worst clusters are printed with the \
    command that repeats each. With --bad-days, the limit is six trips plus 200 ms, and the \
    budget doubles. Two members then write a large value, and every member must catch up while \
    the faults last.
    """,
    .leases: """
    Runs three idle clusters: without locks, with a ring of 3, and with a ring of up to 256 \
    members. It reports the bytes that a node sends, with the headers of IP and UDP. Then a \
    holder's process is killed, and the next holder's host dies.
    """,
    .zones: """
    Runs a quiet and a busy cluster on a network with several zones. Each runs twice: once the \
    nodes know their zones, and once they don't. It reports the time in which 19 of 20 writes \
    reach the writer's zone and all members, and the bytes that cross between zones. Changes are \
    pushes, hints, deltas and streams, with the headers of IP and UDP. At the end of each quiet \
    run, one zone is cut off. The run fails if the others don't all declare that zone down \
    within a minute, or if they declare another member down.
    """,
    .simulateMessages: """
    Runs the production engine in a simulator, with one seed per run, starting at --seed. Nodes \
    broadcast and ask while they pause, crash, restart and are cut off. A run fails if a message \
    arrives twice or out of order, or is missing without being counted as missed. In half of the \
    runs all faults end within the retention, and nothing may be missed. Each seed also runs a \
    load with slow members or a thin link. That fails if a healthy member waits over 0.4 s, or if \
    a flood takes over twice the time or 1.5 times the bytes of its payload. The counts are sums \
    over the runs that passed. Each failure prints the command that repeats it.
    """,
    .simulateMaps: """
    Runs the production engine and map in a simulator, with one seed per run, starting at --seed. \
    Members set and delete keys while they are killed, replaced, paused and cut off, some for long \
    enough that the others drop tombstones. Their wall clocks differ by weeks. A run fails if the \
    members don't agree in the end, if a newcomer or any other member lacks an acknowledged write, \
    or if a deleted key returns. Each failure prints the command that repeats it.
    """,
    .calls: """
    Times each call on three real nodes in one process, in turns with its floor. The floor of a \
    local call is a dictionary behind a mutex. That of the others is the same bytes over bare TCP, \
    with a task at each end. The floor of the command is its start. Its rows need the program \
    grapevine in the same folder as eval.
    """,
    .simulateLocks: """
    Runs the production engine and hand-over in a simulator, with one seed per run, starting at \
    --seed. Workers serve the keys of a ring; their work is quick, slow, stuck or throws. They \
    join, leave, crash, pause and are cut off, and so are nodes outside the ring. A run fails if \
    it breaks one of five promises: exclusion, fencing, stability, progress or economy. \
    docs/guides/locks.md states them. \
    Clocks also drift, single links fail, and members are replaced behind cuts. If the voters lose \
    too many hosts, the operator gives those up. Each failure prints the command that repeats it.
    """,
    .surveyServices: """
    Simulates one random service for each seed, starting at --seed. Services differ in their \
    handlers, timeouts, pools, loads, bursts, database trouble and rollouts. Each runs twice: as \
    in production, and with all protection off. A service is healthy if it fails no request \
    without the protection. It must then fail none with it. docs/internals/requests.md states \
    the other checks. With --bank, each service is a bank with default settings. It runs through \
    joins, stops, rollouts and slow writes, and then with fencing through kills, cuts and pauses \
    too. Each failure prints the command that repeats it.
    """,
    .ring: """
    Runs real nodes in one process, which serve the keys of one lock ring; up to 4,096 keys are \
    shared evenly. All start, then one joins, then one leaves. A step lasts until the last work \
    has started, which for a new node includes its grace period of 2 s. Processor time, traffic \
    and memory are those of all nodes together. A gap is the time that a key had no holder.
    """,
    .reads: """
    Times the reads of a real node that knows --nodes members. Then two real nodes work on --keys \
    keys, while a thread keeps reading one key of each. A wait counts only as far as the process \
    has used a processor meanwhile. The table has the median of each run's longest wait.
    """,
    .bench: """
    Repeats each operation on data made in advance. Callgrind counts the instructions: it runs \
    this program twice, once with more operations, and the difference counts. Allocations and \
    bytes are what the operation requests from malloc. These three are the same in each run, \
    except for benchmarks with threads, sockets or views. The time is the median on this \
    machine; --check ignores it. The families are \
    shard.key, shard.owner, shard.three-owners, shard.replace, wire.heartbeat, wire.digest, \
    wire.sums, wire.delta, wire.push, wire.ping, wire.ping-request, wire.ack, wire.request, \
    wire.lock-request, wire.reply, wire.lock-reply, wire.frame, wire.hello, table.update-10000, \
    table.digest-100000, table.rings, engine.heartbeat, engine.delta, engine.digest, \
    engine.push, engine.set, engine.members-1000, engine.exchange, engine.idle-64, \
    engine.round, node.set, node.members-1000, sockets.volley-27, sockets.volley-1400, \
    view.look-up, view.update, read.key, read.members, read.peers, read.view, read.owners, \
    read.after-write, slice.repack-100000, slice.expire-100000.
    """,
    .exits: """
    Runs each node in a process of its own, on 127.0.0.1; all stand for one election. Each run \
    ends four processes, and replaces each: it kills a follower, the leader, and a process that \
    has filled 1 GiB, and lets one trap. The result is the time from the signal until the last \
    member reports it, or until the next leader's closure runs. SWIFT_BACKTRACE is passed on. \
    Then as many Erlang nodes form a full mesh, and one is killed in each run. A run fails if a \
    live member is reported as down.
    """,
    .peers: """
    Runs the same steps with each system, with one process per node on loopback, and prints a \
    Markdown table. All nodes join one seed at once, settle for --duration, and are idle for as \
    long again. For each run, it times 5 updates, 5 more while all nodes write once a second, a \
    join that brings 10,000 keys, a process that gets SIGKILL, and one that gets SIGSTOP and so \
    is silent like a dead host. Traffic is all that the loopback device carries, so use a quiet \
    machine. It compiles the programs in eval/Peers, and needs Debian's golang-go, \
    golang-github-hashicorp-memberlist-dev, erlang-base, redis-server and gcc. If one is \
    missing, it measures the other systems and then fails. It also fails if a live member is \
    reported as down.
    """,
    .compare: """
    Runs propagate, idle and detect with each configuration of a set, and prints one table. The \
    sets are \(sets). The default is push. The options apply to all configurations. \
    With N > 64 nodes there are 64 / N times as many runs as --runs says, but at least 5 if \
    --runs allows it.
    """,
    .report: """
    Measures all sets of compare, and real nodes on 127.0.0.1: their memory, their processor \
    time and how fast an update reaches them. It writes FILE.html (default: report.html), one \
    page without scripts or links, with figures of other systems from separate measurements. \
    --nodes limits the cluster sizes, \
    \(ComparisonSet.sizesCompared.map(String.init).joined(separator: ", ")); plots by anything \
    but size have at most 64 nodes. The same seed gives the same page, except for its header and \
    the figures that it marks as measured on real sockets.
    """,
    .scale: """
    Simulates clusters of \(ScaleSweep.sizes.map(String.init).joined(separator: ", ")) nodes, \
    as far as these are below --nodes, and one of --nodes. All nodes join through the first one \
    at once. Then follow as many updates as --runs says and \(ScaleSweep.crashCount) crashes, \
    one after another. Memory and seconds are this machine's; 4,000 nodes take about 4 GB. \
    Below each row stands what a model predicts from the configuration. The last \
    table is the memory of a member by its number of keys.
    """,
  ]
}
