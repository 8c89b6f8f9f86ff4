internal import GrapevineCore
internal import GrapevineTransport

/// Launches Erlang nodes for a ``Mesh``.
///
/// The nodes don't use the port mapper epmd, because it would outlive them. Instead, they all
/// listen on the same port, each on its own loopback address.
enum ErlangMember {
  /// One scheduler that doesn't spin, so that many nodes fit on one machine.
  static let frugalFlags: [String] = ["+S", "1", "+sbwt", "none"]

  /// Returns a launcher for Erlang nodes, or nil if Erlang isn't installed.
  ///
  /// `code` returns the arguments that tell a node what to run.
  static func launcher(
    flags: [String] = frugalFlags,
    code: @escaping (_ seed: String?) -> [String] = { ["-noshell", "-eval", script(joining: $0)] }
  ) throws -> Mesh.Launcher? {
    guard let program = ChildProgram.find("erl") else { return nil }
    let port = try StreamListener(bind: Endpoint(ipv4: 0x7F00_0001, port: 0)).boundEndpoint.port
    let cookie = "c\(UInt64.random(in: 0 ... .max))"
    return { number, seed in
      let host = [127, 1, number / 250, number % 250 + 1].map { "\($0)" }
      let name = "node@" + host.joined(separator: ".")
      let words = [
        "-name", name, "-setcookie", cookie,
        "-start_epmd", "false", "-erl_epmd_port", "\(port)",
        "-kernel", "inet_dist_use_interface", "{\(host.joined(separator: ","))}",
        "-kernel", "prevent_overlapping_partitions", "false",
      ]
      let environment = ["PATH=/usr/bin:/bin", "HOME=/nonexistent", "ERL_CRASH_DUMP_SECONDS=0"]
      return try ChildProgram.tethered(
        [program] + flags + words + code(seed),
        environment: environment
      )
    }
  }

  /// Returns the Erlang code that a node runs for ``Exits``.
  private static func script(joining seed: String?) -> String {
    """
    Say = fun(Format, Words) ->
      io:format("~b " ++ Format ++ "~n", [os:system_time(microsecond) | Words]) end,
    net_kernel:monitor_nodes(true),
    \(seed.map { "pong = net_adm:ping('\($0)'), global:sync()," } ?? "")
    Say("ready ~s ~s", [node(), node()]),
    (fun Loop() ->
      receive
        {nodeup, Node} -> Say("joined ~s", [Node]);
        {nodedown, Node} -> Say("down ~s", [Node])
      end,
      Loop()
    end)().
    """
  }
}
