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
    /// The calling task was cancelled.
    case cancelled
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
    case .cancelled: "looking up “\(host)” was cancelled"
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
    var lastID: UInt64 = 0
  }

  private struct LookupRequest {
    /// Identifies the request, so that it can be cancelled.
    let id: UInt64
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
  /// Returns all distinct IPv4 and IPv6 addresses of `host`, in the system's order of preference.
  ///
  /// If the task is cancelled, this throws immediately and dequeues the request. A lookup that has
  /// already started can't be interrupted, so its result is discarded.
  package func resolve(
    _ host: String,
    port: UInt16
  ) async throws(ResolutionError) -> [Endpoint] {
    let pending = Locked<CheckedContinuation<Answer, Never>?>(nil)
    let finish: @Sendable (Answer) -> Void = { answer in
      let continuation = pending.withLock { $0.take() }
      continuation?.resume(returning: answer)
    }
    let requestID = Locked<UInt64?>(nil)
    let answer = await withTaskCancellationHandler {
      await withCheckedContinuation { continuation in
        pending.withLock { $0 = continuation }
        guard !Task.isCancelled else {
          finish(.failure(ResolutionError(host: host, reason: .cancelled)))
          return
        }
        let id = submit(host, port: port, completion: finish)
        requestID.withLock { $0 = id }
        if Task.isCancelled, let id { cancel(id) }
      }
    } onCancel: {
      finish(.failure(ResolutionError(host: host, reason: .cancelled)))
      if let id = requestID.withLock({ $0 }) { cancel(id) }
    }
    return try answer.get()
  }

  /// Resolves `host` and passes the result to `completion`, which must not block.
  ///
  /// If `host` is an IP address, `completion` runs immediately; otherwise it runs on a resolver
  /// thread.
  package func resolve(
    _ host: String,
    port: UInt16,
    completion: @escaping @Sendable (Answer) -> Void
  ) {
    _ = submit(host, port: port, completion: completion)
  }

  /// Starts resolving `host`; returns the request's ID, or nil if `completion` has already run.
  private func submit(
    _ host: String,
    port: UInt16,
    completion: @escaping @Sendable (Answer) -> Void
  ) -> UInt64? {
    if let endpoint = Endpoint(address: host, port: port) {
      completion(.success([endpoint]))
      return nil
    }
    // Reject a name with a zero byte, because getaddrinfo(3) would truncate the name there.
    guard !host.isEmpty, !host.utf8.contains(0) else {
      completion(.failure(ResolutionError(host: host, reason: .unknownHost)))
      return nil
    }
    let queued = state.withLock { state -> (id: UInt64, needsThread: Bool)? in
      guard state.requests.count < Self.queueLimit else { return nil }
      state.lastID += 1
      state.requests.append(
        LookupRequest(id: state.lastID, host: host, port: port, completion: completion)
      )
      let needsThread = state.threadCount < threadLimit
      if needsThread { state.threadCount += 1 }
      return (state.lastID, needsThread)
    }
    if queued == nil { completion(.failure(ResolutionError(host: host, reason: .tooManyRequests))) }
    if queued?.needsThread == true { startThread() }
    return queued?.id
  }

  /// The number of requests that are waiting for a thread.
  package var waitingCount: Int { state.withLock { $0.requests.count } }

  /// Removes a request from the queue, unless a thread has already started it.
  private func cancel(_ id: UInt64) {
    let request: LookupRequest? = state.withLock { state in
      state.requests.firstIndex { $0.id == id }.map { state.requests.remove(at: $0) }
    }
    // Releases the completion handler outside the lock.
    withExtendedLifetime(request) {}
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
