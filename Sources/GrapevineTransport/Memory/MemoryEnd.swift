internal import Glibc
internal import GrapevineCore

/// A handle that owns one end of a ``MemoryPipe``, and closes that end when the handle is
/// deallocated.
package final class MemoryEnd: Sendable {
  package let pipe: MemoryPipe
  package let side: MemoryPipe.Side

  package init(_ pipe: MemoryPipe, _ side: MemoryPipe.Side) {
    self.pipe = pipe
    self.side = side
  }

  deinit {
    close()
  }
}

extension MemoryEnd {
  /// Closes the end; closing twice is harmless.
  package func close() {
    pipe.change { $0.close(side) }
    pipe.onClose(pipe, side)
  }
}

// MARK: SubstituteStream
extension MemoryEnd: SubstituteStream {
  package var openerPort: UInt16? {
    pipe.monitor.read { $0.openerPort } ?? pipe.addresses?.opener.port
  }

  package var endMeansExit: Bool { pipe.monitor.read { $0.endMeansExit } }

  package func attach(_ signal: MemorySignal) {
    pipe.change { $0[side].signal = signal }
  }

  /// Sets the events that raise the signal.
  package func watch(_ interest: Interest) {
    pipe.change { $0[side].interest = interest }
  }

  package var readiness: Readiness {
    pipe.monitor.read { $0.readiness(of: side) }
  }

  package func checkConnected() throws(SystemError) {
    guard pipe.monitor.read({ $0.stage }) == .refused else { return }
    throw SystemError(code: pipe.monitor.read { $0.refusalCode }, operation: "connect")
  }

  package func resetOnClose() {
    pipe.change { $0[side].resetsOnClose = true }
  }

  package func finishWriting() throws(SystemError) {
    guard pipe.change({ $0.finishWriting(from: side) }) else {
      throw SystemError(code: ENOTCONN, operation: "shutdown")
    }
  }

  /// Writes as many bytes as fit in the buffer, and returns their number.
  package func write(_ buffers: [UnsafeRawBufferPointer]) throws(SystemError) -> Int {
    let total: Int? = pipe.change { state in
      var total = 0
      for bytes in buffers {
        guard case .written(let count) = state.write(bytes, from: side) else { return nil }
        total += count
        guard count == bytes.count else { break }
      }
      return total
    }
    guard let total else { throw SystemError(code: EPIPE, operation: "sendmsg") }
    return total
  }

  package func read(
    into buffer: UnsafeMutableBufferPointer<UInt8>
  ) throws(SystemError) -> StreamConnection.ReadOutcome {
    let outcome = pipe.change { state in
      state.read(atMost: buffer.count, by: side) { bytes in
        _ = buffer.update(fromContentsOf: bytes)
        return bytes.count
      }
    }
    switch outcome {
    case .bytes(let count): return .bytes(count)
    case .wouldBlock: return .wouldBlock
    case .ended: return .ended
    case .reset: throw SystemError(code: ECONNRESET, operation: "recv")
    }
  }
}
