// Presets for one machine, one data center and several regions. docs/performance.md has the
// measurements behind the values.
extension GossipConfiguration {
  /// Settings for nodes on one machine, as in development.
  ///
  /// The ``interval`` is 100 ms, so a crash is detected in half a second. A process that only
  /// pauses for that long is declared down too.
  public static var local: GossipConfiguration {
    var configuration = GossipConfiguration()
    configuration.interval = .milliseconds(100)
    return configuration
  }

  /// Settings for one data center or cloud region: the defaults.
  public static var lan: GossipConfiguration { GossipConfiguration() }

  /// Settings for several regions, where round trips are long and links fail for seconds.
  ///
  /// The ``interval`` is 1 s, ``suspicionGrace`` is 5, and the `window` of ``messages`` is 256 KiB.
  public static var wan: GossipConfiguration {
    var configuration = GossipConfiguration()
    configuration.interval = .seconds(1)
    configuration.suspicionGrace = 5
    configuration.messages.window = 262_144
    return configuration
  }
}
