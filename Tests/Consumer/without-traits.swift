import Grapevine
import GrapevineEncryption
import GrapevineEtcd
import GrapevineGRPC
import GrapevineServiceLifecycle
import GrapevineSwiftLog
import GrapevineSwiftMetrics
import GrapevineTracing

// What the compiler says where a trait is off. `.ci/run snippets` has it check that it finds the
// errors that are noted here, and no others.

struct Logger {}
protocol Service: Sendable {}
func run(_ services: [any Service]) {}

func serve(_ node: Node, beside server: any Service) {
  run([server, NodeService(node)])  // expected-error {{enable the trait "ServiceLifecycle"}}
  run([
    NodeService(  // expected-error {{enable the trait "ServiceLifecycle"}}
      Node.Configuration(),
      joining: ["10.0.0.7"],
      drain: .seconds(5)
    ) { node in try node.set("role", "web") }
  ])
}

func publish(_ node: Node) async {
  let publisher = MetricsPublisher(node)  // expected-error {{enable the trait "SwiftMetrics"}}
  await publisher.run()
}

func gossip(_ node: Node) {
  _ = GossipService(node)  // expected-error {{enable the trait "GRPC"}}
}

func lock(_ node: Node) async throws {
  let store = try await EtcdLockStore(  // expected-error {{enable the trait "Etcd"}}
    .init(endpoints: ["http://etcd:2379"], prefix: "shards")
  )
  try await node.withLocks(prefix: "shards", store: store) { _ in }
}

func configure(_ configuration: inout Node.Configuration, secret: String) throws {
  configuration.logSink = SwiftLogSink(Logger())  // expected-error {{enable the trait "SwiftLog"}}
  configuration.tracer = nil  // expected-error {{enable the trait "Tracing"}}
  configuration.sealer = try Keyring(  // expected-error {{enable the trait "Encryption"}}
    SealingKey(hexadecimal: secret)  // expected-error {{enable the trait "Encryption"}}
  )
}
