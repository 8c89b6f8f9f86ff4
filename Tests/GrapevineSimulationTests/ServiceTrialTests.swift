import GrapevineCore
import GrapevineSimulation
import GrapevineTrials
import TestSupport
import Testing

/// Runs the services that look most like overload or like a hanging load.
@Suite(.computing) struct ServiceTrialTests {
  private func run(_ adjust: (inout OrdinaryService) -> Void) throws -> ServiceTrial.Report {
    var service = OrdinaryService(plain: 1)
    adjust(&service)
    return try ServiceTrial(service).run()
  }

  @Test func `long polls beside writes fail no request`() throws {
    let report = try run {
      ($0.serverCount, $0.mix.poll, $0.queryTime) = (1, 33, .milliseconds(200))
    }
    #expect(report.failureCount == 0 && report.requestCount > 600)
  }

  @Test(.slow) func `both runs of a service are alike while no protection acts`() throws {
    var service = OrdinaryService(plain: 1)
    (service.largeLoadTime, service.lossPercent, service.hasRollout) = (.seconds(8), 1, true)
    let (protected, control) = try ServiceTrial.compare(service)
    #expect(protected == control)
  }

  @Test(.slow, arguments: [false, true]) func `a bank loses no deposit`(hasFaults: Bool) throws {
    let report = try ServiceTrial(OrdinaryService(bank: 1, hasFaults: hasFaults)).run()
    #expect(report.requestCount > 2 * report.failureCount)
  }

  @Test(.slow, arguments: [false, true])
  func `a bank loses deposits without order, or in faults without fencing`(hasFaults: Bool) {
    let violation = #expect(throws: Violation.self) {
      for seed in 1...20 as ClosedRange<UInt64> {
        var service = OrdinaryService(bank: seed, hasFaults: hasFaults)
        service.ordersKeys = hasFaults
        service.bank?.isFenced = false
        _ = try ServiceTrial(service).run()
      }
    }
    #expect(violation?.check == "deposits")
  }

  @Test(.slow) func `a thousand long polls can wait for one key`() throws {
    #expect(try run { ($0.rate, $0.mix.poll, $0.hotKeyPercent) = (60, 90, 100) }.failureCount == 0)
  }

  @Test(.slow) func `polls that time out delay no other request, and reload no shard`() throws {
    let report = try run { ($0.mix.poll, $0.pollTime, $0.declaresPolls) = (50, .seconds(90), true) }
    #expect(report.failureCount > 100 && report.reloadCount == 0)
    #expect(report.longestWait < .milliseconds(100))
  }

  @Test(.slow) func `a burst that fits its timeout loses nothing in a pool`() throws {
    let report = try run { ($0.serverCount, $0.poolSize, $0.trouble) = (1, 2, .burst(900)) }
    #expect(report.failureCount == 0 && report.longestWait > .seconds(8))
  }

  @Test(.slow) func `a burst beyond a key's share follows as answers make room`() throws {
    let report = try run {
      ($0.hotKeyPercent, $0.poolSize, $0.trouble) = (100, 50, .burst(20_000))
    }
    #expect(report.failureCount == 0)
  }

  @Test(.slow, arguments: [4, 7, 12])
  func `busy plain handlers go on answering when their database slows down`(factor: Int) throws {
    let report = try run {
      ($0.serverCount, $0.shardCount, $0.poolSize) = (1, nil, 1)
      ($0.rate, $0.timeout) = (100, .seconds(1))
      $0.trouble = .slowDatabase(factor: factor, length: .seconds(30))
    }
    // The pool answers about 230 requests before it slows down.
    #expect(report.requestCount - report.failureCount > 230 + 1_500 / factor / 2)
  }

  @Test(.slow, arguments: [nil, 16], [(50, 400), (20, 500), (12, 1_000)])
  func `long handlers recover from a stall or a burst`(shardCount: Int?, load: (Int, UInt64)) throws
  {
    let report = try run {
      ($0.serverCount, $0.shardCount, $0.timeout) = (1, shardCount, .seconds(2))
      ($0.rate, $0.queryTime, $0.hasEvenQueries) = (load.0 / 2, .milliseconds(load.1), true)
      $0.poolSize = shardCount == nil ? nil : 20
      $0.trouble = shardCount == nil ? .stalledDatabase(length: .seconds(6)) : .burst(150)
    }
    #expect(report.failureCount > 0 && report.lastFailure < .seconds(15))
  }

  @Test(.slow, arguments: [5, 80])
  func `quick requests don't hide an overloaded pool`(percent: Int) throws {
    let report = try run {
      ($0.serverCount, $0.poolSize, $0.trouble) = (1, 4, .overload)
      ($0.timeout, $0.queryTime) = (.seconds(2), .milliseconds(100))
      ($0.mix.memory, $0.memoryTime) = (percent, .milliseconds(5))
    }
    #expect(try #require(report.usefulPercent) >= 60)
  }

  @Test(.slow) func `a limit on handlers starts no request that has used up its time`() throws {
    let report = try ServiceTrial(OrdinaryService(seed: 3_170_128_581)).run()
    #expect(try #require(report.usefulPercent) >= 60)
  }

  @Test func `a large shard is loaded once`() throws {
    let report = try run { ($0.rate, $0.largeLoadTime) = (1, .seconds(22)) }
    #expect(report.loadCount == 16 && report.startupTime < .seconds(26))
  }

  @Test(.slow, arguments: [(299, 16), (310, 17)])
  func `a load without a faster rival gets five minutes`(seconds: UInt64, loads: Int) throws {
    let report = try run { ($0.serverCount, $0.largeLoadTime) = (1, .seconds(seconds)) }
    #expect(report.loadCount == loads)
  }

  @Test(.slow) func `all servers keep their shares through a stall of the database`() throws {
    let report = try run {
      ($0.shardCount, $0.trouble) = (24, .stalledDatabase(length: .seconds(50)))
    }
    #expect(report.shares == [8, 8, 8])
  }

  @Test(.slow, arguments: [false, true])
  func `shards move no faster than they load`(usesMajority: Bool) throws {
    let report = try run {
      ($0.shardCount, $0.loadTime, $0.loaderCount) = (300, .milliseconds(250), 2)
      ($0.rate, $0.hasRollout, $0.usesMajority) = (100, true, usesMajority)
    }
    #expect(report.failureCount == 0 && report.longestWait < .seconds(3))
  }

  @Test(.slow) func `short timeouts get their share of an overloaded server with a limit`() throws {
    let report = try run {
      ($0.serverCount, $0.poolSize, $0.concurrencyLimit) = (1, 1, 1)
      ($0.trouble, $0.impatientPercent) = (.overload, 50)
    }
    #expect(report.impatientAnswerCount * 100 > 40 * (report.requestCount - report.failureCount))
  }
}
