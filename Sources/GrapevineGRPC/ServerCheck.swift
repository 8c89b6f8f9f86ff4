#if GRPC
  import NIOCore
  import NIOSSL
  import NIOTLS
  import SwiftASN1
  import X509

  /// What a dialer demands of a server's certificate, after TLS has verified it.
  ///
  /// TLS alone accepts a certificate that lists the dialed IP address instead of the name.
  struct ServerCheck: Sendable {
    let name: String?
    let admits: (@Sendable (Certificate) -> Bool)?

    /// Makes a new connection fail before its first call, unless its server passes.
    func install(in pipeline: ChannelPipeline.SynchronousOperations) throws {
      guard name != nil || admits != nil else { return }
      if let tls = try? pipeline.handler(type: NIOSSLClientHandler.self) {
        try pipeline.addHandler(Handler(self), position: .after(tls))
      } else if admits != nil {
        throw DialError(description: "the dialer needs TLS to check the server's certificate")
      }
    }

    private func verify(_ certificate: Certificate) throws {
      let subject = certificate.subject
      if let reason = Self.refusal(of: certificate, demanding: name) {
        throw DialError(description: reason)
      }
      guard admits?(certificate) != false else {
        throw DialError(description: "the dialer doesn't admit the certificate of \(subject)")
      }
    }

    /// Returns the reason to refuse a certificate that lacks the name.
    static func refusal(of certificate: Certificate, demanding name: String?) -> String? {
      guard let name, (try? names(in: certificate))?.contains(where: { matches($0, name) }) != true
      else { return nil }
      return "the certificate of \(certificate.subject) lacks the name \(name)"
    }

    /// Returns the DNS names, or the common name of a certificate without alternative names.
    private static func names(in certificate: Certificate) throws -> [String] {
      guard let names = try certificate.extensions.subjectAlternativeNames else {
        let common = certificate.subject.joined().filter { $0.type == .RDNAttributeType.commonName }
        return common.suffix(1).compactMap { String($0.value) }
      }
      return names.compactMap { if case .dnsName(let name) = $0 { name } else { nil } }
    }

    /// Returns whether a certificate's name, whose first label may be `*`, covers `authority`.
    static func matches(_ pattern: String, _ authority: String) -> Bool {
      let wanted = authority.prefix { $0 != ":" }.lowercased().split(separator: ".")
      let labels = pattern.lowercased().split(separator: ".")
      guard labels.count > 1, labels[0] == "*" else { return labels == wanted }
      return labels.dropFirst() == wanted.dropFirst()
    }

    private final class Handler: ChannelInboundHandler {
      typealias InboundIn = ByteBuffer

      private let check: ServerCheck
      private var hasPassed: Bool = false

      init(_ check: ServerCheck) {
        self.check = check
      }

      func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        defer { context.fireUserInboundEventTriggered(event) }
        guard case .handshakeCompleted = event as? TLSUserEvent else { return }
        do {
          let certificate = try context.pipeline.syncOperations.nioSSL_peerCertificate()
          try check.verify(Certificate(derEncoded: certificate?.toDERBytes() ?? []))
          hasPassed = true
        } catch {
          // gRPC closes the connection, and gives the error to the calls that wait for it.
          context.fireErrorCaught(error)
        }
      }

      /// Withholds the bytes of a refused server; gRPC starts no call before it has read some.
      func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        if hasPassed { context.fireChannelRead(data) }
      }
    }
  }
#endif
