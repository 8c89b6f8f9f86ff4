internal import Glibc
package import GrapevineCore

/// A failure to resolve a host name.
package struct ResolutionError: Error, Hashable, Sendable {
  /// The name that was looked up.
  package let host: String
  package let reason: Reason

  package enum Reason: Hashable, Sendable {
    /// There is no such name, or it has no address.
    case unknownHost
    /// The name server did not answer; a retry may succeed.
    case temporary
    /// The resolver's queue is full.
    case tooManyRequests
    /// Any other failure, with the system's error message.
    case failed(String)
  }

  package init(host: String, reason: Reason) {
    self.host = host
    self.reason = reason
  }
}

extension ResolutionError: CustomStringConvertible {
  /// The error as a sentence that names the host.
  package var description: String {
    switch reason {
    case .unknownHost: "the host “\(host)” is not known"
    case .temporary: "the name server did not answer about “\(host)”"
    case .tooManyRequests: "too many other hosts are being looked up to ask for “\(host)”"
    case .failed(let text): "looking up “\(host)” failed: \(text)"
    }
  }
}

/// Resolves host names on a small thread pool, so that no event loop blocks on DNS.
package final class Resolver: Sendable {
  package typealias Answer = Result<[Endpoint], ResolutionError>

  /// The maximum number of queued requests.
  private static let queueLimit = 1_024

  private let threadLimit: Int
  private let lookUp: @Sendable (_ host: String, _ port: UInt16) -> Answer
  private let state = Locked(State())

  private struct State {
    var requests: [LookupRequest] = []
    var threadCount = 0
  }

  private struct LookupRequest {
    let host: String
    let port: UInt16
    let completion: @Sendable (Answer) -> Void
  }

  /// Creates a resolver whose threads start on demand and exit when the queue is empty.
  ///
  /// `lookUp` resolves one name on a resolver thread; the default calls getaddrinfo(3).
  package init(
    threadLimit: Int = 4,
    lookUp: @escaping @Sendable (_ host: String, _ port: UInt16) -> Answer = systemLookUp
  ) {
    precondition(threadLimit > 0)
    self.threadLimit = threadLimit
    self.lookUp = lookUp
  }
}

extension Resolver {
  /// Resolves `host` and passes the result to `completion`, which must not block.
  ///
  /// The result has all distinct IPv4 and IPv6 addresses, in the system's order of preference. If
  /// `host` is an IP address, `completion` runs immediately; otherwise on a resolver thread.
  package func resolve(
    _ host: String,
    port: UInt16,
    completion: @escaping @Sendable (Answer) -> Void
  ) {
    if let endpoint = Endpoint(address: host, port: port) {
      return completion(.success([endpoint]))
    }
    // Reject a name with a zero byte, because getaddrinfo(3) would truncate the name there.
    guard !host.isEmpty, !host.utf8.contains(0) else {
      return completion(.failure(ResolutionError(host: host, reason: .unknownHost)))
    }
    let (isQueued, needsThread) = state.withLock { state in
      guard state.requests.count < Self.queueLimit else { return (false, false) }
      state.requests.append(LookupRequest(host: host, port: port, completion: completion))
      guard state.threadCount < threadLimit else { return (true, false) }
      state.threadCount += 1
      return (true, true)
    }
    if !isQueued { completion(.failure(ResolutionError(host: host, reason: .tooManyRequests))) }
    if needsThread { startThread() }
  }

  private func startThread() {
    do {
      try NativeThread.start(name: "grapevine-names") { [self] in
        while let request = nextRequest() {
          request.completion(lookUp(request.host, request.port))
        }
      }
    } catch {
      // If other threads are running, they will serve the queue. Otherwise fail all queued
      // requests, so that they don't wait forever.
      let stranded = state.withLock { state -> [LookupRequest] in
        state.threadCount -= 1
        return state.threadCount == 0 ? exchange(&state.requests, with: []) : []
      }
      for request in stranded {
        request.completion(
          .failure(ResolutionError(host: request.host, reason: .failed("\(error)")))
        )
      }
    }
  }

  /// Dequeues the next request; if there is none, returns nil and counts the thread as exited.
  private func nextRequest() -> LookupRequest? {
    state.withLock { state in
      guard !state.requests.isEmpty else {
        state.threadCount -= 1
        return nil
      }
      return state.requests.removeFirst()
    }
  }

  /// Looks up a name with getaddrinfo(3), which blocks until the name servers answer or time out.
  @Sendable
  package static func systemLookUp(_ host: String, _ port: UInt16) -> Answer {
    var found: [Endpoint] = []
    let (code, systemCode) = System.addresses(of: host, port: port, into: &found)
    var endpoints: [Endpoint] = []
    for endpoint in found where !endpoints.contains(endpoint) { endpoints.append(endpoint) }
    guard code != 0 || endpoints.isEmpty else { return .success(endpoints) }
    let reason: ResolutionError.Reason =
      switch code {
      case 0, EAI_NONAME, noDataCode: .unknownHost
      case EAI_AGAIN: .temporary
      case EAI_SYSTEM:
        .failed(SystemError(code: systemCode, operation: "getaddrinfo").description)
      default: .failed(String(cString: gai_strerror(code)))
      }
    return .failure(ResolutionError(host: host, reason: reason))
  }

  // `EAI_NODATA` (the name exists but has no address), which the Glibc module lacks.
  private static let noDataCode: CInt = -5
}
