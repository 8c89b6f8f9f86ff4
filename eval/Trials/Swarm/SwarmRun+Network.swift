import GrapevineSimulation
import GrapevineCore

// Injects random network faults: partitions, degraded links, firewalls and proxies.
extension SwarmRun {
  /// Starts and heals partitions, keeping a minimum duration for each and a delay between them.
  mutating func updatePartitions() {
    let faults = options.faults
    advanceSwizzle()
    if faults.partition.sample(&random), simulation.now >= noPartitionUntil, partitions.count < 3,
      simulation.nodeIndices.count > 1
    {
      let healableAt = simulation.now + faults.partitionStability
      partitions.append((startRandomPartition(), healableAt))
    }
    if faults.partition.sample(&random),
      let index = partitions.firstIndex(where: { $0.healableAt <= simulation.now })
    {
      simulation.heal(partitions.remove(at: index).id)
      noPartitionUntil = simulation.now + faults.partitionStability
    }
    if faults.swizzle.sample(&random), swizzle == nil { beginSwizzle() }
  }

  /// Splits the nodes at a random point or isolates one node, in one or both directions.
  mutating func startRandomPartition() -> PartitionID {
    var nodes = Array(simulation.nodeIndices)
    random.shuffle(&nodes)
    let isSingle = random.chance(1, outOf: 4)
    let count = isSingle ? 1 : 1 + random.index(nodes.count - 1)
    var (some, others) = (Array(nodes[..<count]), Array(nodes[count...]))
    if random.chance(1, outOf: 2) { swap(&some, &others) }
    let isOneWay = options.faults.oneWay.sample(&random)
    recorder.coverage.partitions += 1
    recorder.coverage.oneWayPartitions += isOneWay ? 1 : 0
    return isOneWay
      ? simulation.partitionOneWay(from: some, to: others)
      : simulation.partition(some, from: others)
  }

  private mutating func beginSwizzle() {
    var nodes = Array(simulation.nodeIndices)
    guard nodes.count > 2 else { return }
    random.shuffle(&nodes)
    recorder.coverage.swizzles += 1
    swizzle = Swizzle(
      waiting: Array(nodes.prefix(2 + random.index(nodes.count - 1))),
      stepInterval: .milliseconds(Int64(random.logUniform(in: 50...2_000))),
      dueAt: simulation.now
    )
  }

  /// Cuts off the next node or, once all are cut off, reconnects one in random order.
  private mutating func advanceSwizzle() {
    guard var current = swizzle, simulation.now >= current.dueAt else { return }
    current.dueAt = simulation.now + current.stepInterval
    if let node = current.waiting.popLast() {
      current.partitions.append(simulation.isolate([node]))
      if current.waiting.isEmpty { random.shuffle(&current.partitions) }
    } else if let id = current.partitions.popLast() {
      simulation.heal(id)
    }
    let isOver = current.waiting.isEmpty && current.partitions.isEmpty
    swizzle = isOver ? nil : current
  }
}

// MARK: Links
extension SwarmRun {
  mutating func startRandomLinkFault() -> LinkFault? {
    let source = random.index(simulation.nodeIndices.count)
    guard let target = pickOther(than: source) else { return nil }
    switch random.below(3) {
    case 0: return cut(from: source, to: target)
    case 1:
      recorder.coverage.linkRules += 1
      simulation.setLink(from: source, to: target, randomRule())
      return .rule(source: source, target: target)
    default:
      return blackHole(source)
    }
  }

  func cut(from source: Int, to target: Int) -> LinkFault {
    recorder.coverage.cuts += 1
    return .cut(simulation.partitionOneWay(from: [source], to: [target]))
  }

  func blackHole(_ node: Int) -> LinkFault {
    recorder.coverage.blackHoles += 1
    simulation.setLinks(of: node, LinkRule(datagramSizeLimit: 0))
    return .blackHole(node)
  }

  private mutating func randomRule() -> LinkRule {
    var rule = LinkRule()
    if random.chance(1, outOf: 2) {
      rule.latency = .fixed(.milliseconds(Int64(random.below(300))))
    }
    if random.chance(1, outOf: 2) { rule.loss = .percent(random.below(101)) }
    if random.chance(1, outOf: 3) { rule.datagramSizeLimit = random.index(1_500) }
    if random.chance(1, outOf: 3) {
      let minimumRate = simulation.conditions.lineQueueLimit / Swarm.queueDelayLimit
      rule.bandwidth = max(minimumRate, 5_000 + random.below(1_000_000))
    }
    return rule
  }

  func restoreLink(_ fault: LinkFault) {
    switch fault {
    case .cut(let id): simulation.heal(id)
    case .rule(let source, let target): simulation.setLink(from: source, to: target, nil)
    case .blackHole(let node): simulation.setLinks(of: node, nil)
    }
  }
}

// Firewalls and proxies, which can make a running process appear to have exited.
extension SwarmRun {
  mutating func injectMiddleboxFault() {
    guard firewalledNode == nil else { return removeRejectRule() }
    guard let node = pick(where: { $0.state(of: $1).isAlive }) else { return }
    if random.chance(1, outOf: 2) {
      recorder.coverage.resets += 1
      simulation.resetStreams(of: node)
    } else {
      recorder.coverage.proxies += 1
      simulation.restartProxy(of: node)
    }
    guard random.chance(1, outOf: 2) else { return }
    recorder.coverage.rejections += 1
    firewalledNode = node
    let sizeLimit = random.chance(1, outOf: 2) ? 0 : nil
    simulation.setLinks(of: node, LinkRule(datagramSizeLimit: sizeLimit, rejectsStreams: true))
  }

  mutating func removeRejectRule() {
    if let node = firewalledNode.take() { simulation.setLinks(of: node, nil) }
  }
}
