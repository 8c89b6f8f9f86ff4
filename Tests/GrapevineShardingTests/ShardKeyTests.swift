import GrapevineSharding
import Testing

struct ShardKeyTests {
  @Test(
    arguments: [
      ("", 0xEF46_DB37_51D8_E999), ("some-key", 0x66B0_D5A2_7691_CE93),
      ("example-key", 0x568B_6F4C_91A9_9400), ("Hello, world!", 0xF583_36A7_8B6F_9476),
    ] as [(String, UInt64)]
  )
  func `a key is the XXH64 of its name`(name: String, value: UInt64) {
    #expect(ShardKey(name).rawValue == value)
    #expect(ShardKey(bytes: Array(name.utf8)).rawValue == value)
  }
}
