import GrapevineSimulation
import GrapevineCore

// The fault phase: generates the random workload and process faults for each step.
extension SwarmRun {
  /// Performs the random writes and faults of one step.
  mutating func performRandomActions() {
    let work = options.work
    let faults = options.faults
    if work.writeChance.sample(&random) { write() }
    if work.replicationWaitChance.sample(&random) { waitForReplication() }
    if faults.crash.sample(&random) { crash() }
    if faults.restart.sample(&random) { restart() }
    if faults.pause.sample(&random) { pause() }
    if faults.resume.sample(&random) { resume() }
    if faults.join.sample(&random) { join() }
    if faults.leave.sample(&random) { leave() }
    if faults.nameConflict.sample(&random) { startDuplicate() }
    updatePartitions()
    if faults.link.sample(&random), let fault = startRandomLinkFault() { linkFaults.append(fault) }
    if faults.link.sample(&random), !linkFaults.isEmpty { restoreLink(linkFaults.removeFirst()) }
    if faults.middlebox.sample(&random) { injectMiddleboxFault() }
    if faults.networkChange.sample(&random) { changeConditions() }
    advanceEpisode()
  }

  private mutating func write() {
    guard let node = pickActive() else { return }
    var changes: [Change] = []
    let deletesMost = random.chance(1, outOf: 4)
    for _ in 0...random.below(options.work.batchSize) {
      let key = randomKey()
      let deletes =
        deletesMost ? random.chance(9, outOf: 10) : options.work.deletion.sample(&random)
      if deletes {
        changes.append(.delete(key: key))
      } else {
        changes.append(randomSetChange(key))
      }
    }
    write(changes, node)
  }

  mutating func writeOneKey() {
    guard let node = pickActive() else { return }
    write([randomSetChange(randomKey())], node)
  }

  func write(_ changes: [Change], _ node: Int) {
    do {
      try simulation.update(node, changes)
      recorder.coverage.writes += 1
    } catch .nameTaken {
      // A node that lost its name correctly rejects all writes.
    } catch {
      if case .keyTooLong = error { recorder.coverage.refusedKeys += 1 }
      recorder.coverage.refusedWrites += 1
    }
  }

  private mutating func randomKey() -> String {
    let number = random.below(options.work.keyCount)
    let key = "key-\(number)"
    guard number % 4 == 3 else { return key }
    return key + String(repeating: "-", count: max(0, options.work.longKeySize - key.utf8.count))
  }

  private mutating func randomSetChange(_ key: String) -> Change {
    let work = options.work
    let isBig = work.bigValue.sample(&random)
    let size = random.index((isBig ? work.bigValueSizeLimit : work.valueSizeLimit) + 1)
    let byte = UInt8(truncatingIfNeeded: random.next())
    let limit = UInt64(work.timeToLiveLimit / .milliseconds(1))
    let timeToLive: Duration? =
      work.timeToLive.sample(&random) ? .milliseconds(Int64(1 + random.below(limit))) : nil
    return .set(
      key: key,
      value: [UInt8](repeating: byte, count: size),
      timeToLive: timeToLive
    )
  }

  private mutating func waitForReplication() {
    guard let node = pickActive() else { return }
    let duration = Duration.milliseconds(Int64(100 + random.below(5_000)))
    // Sometimes start many waits together, so that all of their requests go out in one burst.
    let count = random.chance(1, outOf: 4) ? 1 + random.index(64) : 1
    simulation.mutate(node) { engine, now in
      let version = engine.version(of: engine.localID.name) ?? 0
      for _ in 0..<count {
        _ = engine.beginReplicationWait(upTo: version, deadline: now + duration, now: now)
      }
    }
  }

  private mutating func changeConditions() {
    recorder.coverage.conditionChanges += 1
    simulation.conditions = Swarm.randomConditions(&random)
  }
}

// MARK: Processes
extension SwarmRun {
  private mutating func crash() {
    guard simulation.liveNodes.count > 2, let node = pick(where: { $0.state(of: $1).isAlive })
    else { return }
    crash(node)
  }

  mutating func crash(_ node: Int) {
    let isHost = random.chance(1, outOf: 2)
    recorder.coverage.crashes += 1
    recorder.coverage.hostCrashes += isHost ? 1 : 0
    simulation.crash(node, isHost ? .host : .process)
  }

  private mutating func restart() {
    guard let node = pick(where: { !$0.state(of: $1).isAlive }) else { return }
    restart(node)
  }

  private mutating func pause() {
    guard let node = pick(where: { $0.state(of: $1) == .running }) else { return }
    recorder.coverage.pauses += 1
    simulation.pause(node)
  }

  private mutating func resume() {
    guard let node = pick(where: { $0.state(of: $1) == .paused }) else { return }
    simulation.resume(node)
  }

  mutating func join() {
    guard nameCount < options.nameLimit else { return }
    recorder.coverage.newMembers += 1
    connect(addNode())
  }

  /// Starts a second process with a live node's name, as a misconfiguration would.
  private mutating func startDuplicate() {
    // Allow only a few duplicates, since each may force a node to give up its name.
    guard duplicates.count < 3, let node = pick(where: { $0.state(of: $1).isAlive }) else { return }
    let id = simulation.engine(at: node).localID
    let generation =
      switch random.below(4) {
      case 0: id.generation
      case 1: id.generation - min(id.generation, 1 + random.below(500))
      default: id.generation + 1 + random.below(1_000)
      }
    recorder.coverage.duplicates += 1
    let duplicate = start(id.name, generation: generation)
    duplicates.append(duplicate)
    connect(duplicate)
  }

  private mutating func leave() {
    guard simulation.liveNodes.count > 2, let node = pickActive() else { return }
    if random.chance(1, outOf: 2) {
      // Only announce the leave; the node may actually leave later, or never.
      _ = try? simulation.mutate(node) { engine, now in try engine.beginLeaving(now: now) }
      return
    }
    // Sometimes isolate the node first, so that no member hears that it has left.
    if random.chance(1, outOf: 4) { linkFaults.append(.cut(simulation.isolate([node]))) }
    recorder.coverage.leaves += 1
    simulation.leave(node)
  }
}

// MARK: One fault at a time
extension SwarmRun {
  private mutating func advanceEpisode() {
    if let (time, end) = repair {
      guard simulation.now >= time else { return }
      repair = nil
      endEpisode(end)
    } else if options.faults.episode.sample(&random), let node = pickActive(),
      simulation.liveNodes.count > 2
    {
      let interval = options.configuration.interval
      let end = startEpisode(node)
      var length = interval * Int(1 + random.below(60))
      if case .resume = end, random.chance(1, outOf: 2) {
        // A pause this short doesn't excuse a false positive.
        length = interval * Int(FalsePositiveCheck.pauseIntervals) - .milliseconds(100)
      }
      repair = (simulation.now + length, end)
    }
  }

  private mutating func startEpisode(_ node: Int) -> Repair {
    switch random.below(9) {
    case 0, 1:
      crash(node)
      return .restart(node)
    case 2:
      recorder.coverage.pauses += 1
      simulation.pause(node)
      return .resume(node)
    case 3:
      guard let other = pickOther(than: node) else { return .nothing }
      return .restoreLink(cut(from: node, to: other))
    case 4: return .restoreLink(blackHole(node))
    case 5:
      recorder.coverage.partitions += 1
      return .heal(simulation.isolate([node]))
    case 6: return .heal(startRandomPartition())
    case 7:
      join()
      return .nothing
    default:
      recorder.coverage.leaves += 1
      simulation.leave(node)
      return .nothing
    }
  }

  private mutating func endEpisode(_ end: Repair) {
    switch end {
    case .restart(let node): restart(node)
    case .resume(let node): simulation.resume(node)
    case .heal(let id): simulation.heal(id)
    case .restoreLink(let fault): restoreLink(fault)
    case .nothing: break
    }
  }
}
