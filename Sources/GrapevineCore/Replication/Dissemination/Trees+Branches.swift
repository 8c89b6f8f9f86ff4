// Builds the push tree: chooses the next receivers, and the arc that each of them forwards to.
//
// A node splits the members of its arc into `fanout` parts of equal size. The node itself is never
// inside a part, so each member is reached exactly once. A push to N members takes N − 1 packets
// and log(N) hops, where the base of the logarithm is the fanout.
extension Trees {
  package struct Branch: Hashable, Sendable {
    package var arc: Arc
    /// The slot in 32 bits, so that it shares a word with `isLocal`.
    private let shortSlot: UInt32
    /// Whether the receiver forwards only within its zone.
    let isLocal: Bool

    init(slot: Int, arc: Arc, isLocal: Bool = false) {
      (self.arc, shortSlot, self.isLocal) = (arc, UInt32(slot), isLocal)
    }

    package var slot: Int { Int(shortSlot) }

    func header(hops: UInt8) -> PushHeader { PushHeader(hops: hops, arc: arc, isLocal: isLocal) }
  }

  /// Splits `arc` into branches, none of which contains `own`.
  ///
  /// Each branch covers one part of the arc, and its receiver is a random member of that part.
  /// Suspected members and members in `avoided` are chosen only if a few retries find no
  /// alternative. With a `lane`, the receiver is in that lane if possible.
  ///
  /// During a mass failure (`lossAt` is set), suspected members are excluded, and members that sent
  /// a packet since `lossAt` are preferred.
  ///
  /// With `contacts`, each part begins at its receiver, which is a contact if possible.
  /// - Complexity: O(fanout × log(members)); O(members on the arc) if any may be excluded.
  package static func branches(
    of arc: Arc,
    among circle: Circle = .all,
    own: MemberKey,
    fanout: Int,
    avoiding avoided: [Int] = [],
    lossAt: Instant? = nil,
    leavingOut detached: DetachedMembers = DetachedMembers(),
    through contacts: [Int]? = nil,
    lane: Lane? = nil,
    in table: MemberTable,
    random: inout Xoshiro256
  ) -> [Branch] {
    var splitter = ArcSplitter(table: table, avoided: avoided, lossAt: lossAt, contacts: contacts)
    (splitter.lane, splitter.circle) = (lane, circle)
    guard lossAt != nil || !detached.isEmpty else {
      let slots = LiveSlots(on: arc, of: circle, in: table)
      splitter.split(slots, around: slots.index(of: own), own, arc, fanout, &random)
      return splitter.branches
    }
    let slots = table.liveSlots(on: arc).filter { slot in
      let key = table.key(inSlot: slot)
      guard circle.contains(key) else { return false }
      return key == own || !(detached.contains(key) || lossAt != nil && table.isSuspected(slot))
    }
    let position = slots.firstIndex { table.key(inSlot: $0) == own }
    splitter.split(slots, around: position, own, arc, fanout, &random)
    return splitter.branches
  }

  /// Returns how many of `fanout` parts go to the side with `count` of `total` members.
  ///
  /// The share is proportional, but each side that has members gets at least one part.
  private static func partCount(_ count: Int, of total: Int, _ fanout: Int) -> Int {
    guard count > 0 else { return 0 }
    guard count < total else { return fanout }
    let fair = (fanout * count + total / 2) / total
    return min(max(fair, 1), fanout - 1)
  }

  private struct ArcSplitter {
    let table: MemberTable
    let avoided: [Int]
    let lossAt: Instant?
    let contacts: [Int]?
    var lane: Lane?
    var circle: Circle = .all
    var branches: [Branch] = []

    /// Splits the members on both sides of `own` into parts.
    ///
    /// `position` is the index of `own` in `slots`, or nil if `own` is not among them.
    mutating func split<Slots: RandomAccessCollection<Int>>(
      _ slots: Slots,
      around position: Int?,
      _ own: MemberKey,
      _ arc: Arc,
      _ fanout: Int,
      _ random: inout Xoshiro256
    ) where Slots.Index == Int {
      let count = min(fanout, slots.count - (position == nil ? 0 : 1))
      if count > 1 { branches.reserveCapacity(count) }
      guard let position else { return split(slots[...], arc, fanout, &random) }
      let before = slots[..<position]
      let after = slots[(position + 1)...]
      let share = Trees.partCount(before.count, of: before.count + after.count, fanout)
      split(before, Arc(lower: arc.lower, upper: own.previous), share, &random)
      split(after, Arc(lower: own.next, upper: arc.upper), fanout - share, &random)
    }

    /// Splits members, given in circle order, into at most `partCount` parts that together cover
    /// `arc`.
    private mutating func split<Slots: RandomAccessCollection<Int>>(
      _ slots: Slots,
      _ arc: Arc,
      _ partCount: Int,
      _ random: inout Xoshiro256
    ) where Slots.Index == Int {
      let count = min(partCount, slots.count)
      guard count > 0 else { return }
      if let contacts { return split(slots, arc, count, at: contacts) }
      var start = slots.startIndex
      var lower = arc.lower
      for part in 1...count {
        let end = slots.startIndex + slots.count * part / count
        let upper = part == count ? arc.upper : table.key(inSlot: slots[end]).previous
        let chosen = chooseReceiver(at: start..<end, of: slots, &random)
        add(chosen, Arc(lower: lower, upper: upper))
        start = end
        lower = upper.next
      }
    }

    /// Splits members into at most `partCount` parts, which begin at the first one and at contacts.
    private mutating func split<Slots: RandomAccessCollection<Int>>(
      _ slots: Slots,
      _ arc: Arc,
      _ partCount: Int,
      at contacts: [Int]
    ) where Slots.Index == Int {
      func offset(_ slot: Int) -> UInt64 { table.key(inSlot: slot).rawValue &- arc.lower.rawValue }
      var heads = [slots.firstIndex(where: canForward) ?? slots.startIndex]
      for slot in contacts where arc.contains(table.key(inSlot: slot)) && canForward(slot) {
        let index = slots.partitionPoint { offset($0) >= offset(slot) }
        if index > heads[0], index < slots.endIndex, slots[index] == slot { heads.append(index) }
      }
      var bounds = heads.sorted() + [slots.endIndex]
      func mergedSize(_ index: Int) -> Int { bounds[index + 1] - bounds[index - 1] }
      while bounds.count > partCount + 1,
        let index = (1..<bounds.count - 1).min(by: { mergedSize($0) < mergedSize($1) })
      {
        bounds.remove(at: index)
      }
      var lower = arc.lower
      for (head, end) in zip(bounds, bounds.dropFirst()) {
        let upper = end == slots.endIndex ? arc.upper : table.key(inSlot: slots[end]).previous
        add(slots[head], Arc(lower: lower, upper: upper))
        lower = upper.next
      }
    }

    private mutating func add(_ slot: Int, _ arc: Arc) {
      var branch = Branch(slot: slot, arc: arc, isLocal: circle.zone != nil)
      if circle.isZoneless {
        // Such a member forwards to its whole arc, so the arc has as few others as possible.
        let part = LiveSlots(on: arc, of: circle, in: table)
        branch.arc.lower = table.key(inSlot: part[0])
        branch.arc.upper = table.key(inSlot: part[part.count - 1])
      }
      branches.append(branch)
    }

    private func canForward(_ slot: Int) -> Bool {
      !table.isSuspected(slot) && !avoided.contains(slot)
    }

    /// Chooses a member of a part; it takes indices, because a slice would copy the table.
    private func chooseReceiver<Slots: RandomAccessCollection<Int>>(
      at part: Range<Int>,
      of slots: Slots,
      _ random: inout Xoshiro256
    ) -> Int where Slots.Index == Int {
      let start = part.lowerBound + random.index(part.count)
      var chosen = slots[start]
      if let lossAt {
        let heard = slots[part].filter { table.heardAt($0) >= lossAt }
        return heard.isEmpty ? chosen : heard[random.index(heard.count)]
      }
      if let lane, part.count > 1 {
        var fallback: Int?
        for index in start..<start + part.count {
          let slot = slots[index < part.upperBound ? index : index - part.count]
          guard canForward(slot) else { continue }
          if lane.contains(slot, of: circle, in: table) { return slot }
          fallback = fallback ?? slot
        }
        return fallback ?? chosen
      }
      var attempts = 0
      while part.count > 1, attempts < 4, !canForward(chosen) {
        chosen = slots[part.lowerBound + random.index(part.count)]
        attempts += 1
      }
      return chosen
    }
  }
}
