import Grapevine
import Hummingbird

func routes(of node: Node) -> Router<BasicRequestContext> {
  @Sendable func add(_ count: Int, to cart: String) async throws -> String {
    do {
      return "\(try await node.ask(Shop.carts, count, key: cart))\n"
    } catch {
      // A client can safely repeat a request after a 503.
      throw HTTPError(error.mayHaveBeenHandled ? .badGateway : .serviceUnavailable)
    }
  }

  let router = Router()
  router.get("carts/:cart") { try await add(0, to: $1.parameters.require("cart")) }
  router.post("carts/:cart") { try await add(1, to: $1.parameters.require("cart")) }
  for path in ["/ready", "/metrics"] {
    router.get(RouterPath(path)) { _, _ in
      let page = node.statusPageResponse(for: path)
      return Response(
        status: .init(code: page.status),
        headers: [.contentType: "text/plain; version=0.0.4; charset=utf-8"],
        body: .init(byteBuffer: ByteBuffer(bytes: page.body))
      )
    }
  }
  return router
}
