import Foundation
import Grapevine
import GrapevineServiceLifecycle
import GrapevineSwiftLog
import Hummingbird
import Logging
import ServiceLifecycle
import UnixSignals

let arguments = CommandLine.arguments
guard arguments.count == 3, let number = Int(arguments[1]), 1...9 ~= number else {
  print("usage: CartService N FOLDER, to serve HTTP on port 808N and save the carts in FOLDER")
  exit(2)
}
let shop = Shop(storage: Storage(folder: URL(filePath: arguments[2])))
let address = BindAddress.hostname(port: 8080 + number)
let seeds = (1...3).map { "127.0.0.1:700\($0)" }

let logger = Logger(label: "carts")
let signals: [UnixSignal] = [.sigterm, .sigint]
var configuration = Node.Configuration(bind: "127.0.0.1:700\(number)", seedAddresses: seeds)
configuration.logSink = SwiftLogSink(logger)
configuration.statusPage = .embedded

do {
  let node = try Node(configuration)
  let server = Application(router: routes(of: node), configuration: .init(address: address))
  let service = NodeService(node).running(shop.serveCarts).running(shop.report).hosting(server)
  let group = ServiceGroup(services: [service], gracefulShutdownSignals: signals, logger: logger)
  try await group.run()
} catch {
  logger.critical("\(error)")
  exit(1)
}
