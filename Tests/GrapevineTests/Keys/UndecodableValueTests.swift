import Testing

@testable import Grapevine

@Suite struct UndecodableValueTests {
  private enum Field: String, CodingKey { case login, password }
  private struct OwnError: Error {}

  @Test func `a reason names the field and the type, but not the value`() {
    let context = DecodingError.Context(codingPath: [Field.login], debugDescription: "swordfish")
    let errors: [any Error] = [
      DecodingError.dataCorrupted(context), DecodingError.typeMismatch(Int.self, context),
      DecodingError.keyNotFound(Field.password, context), OwnError(),
    ]
    #expect(
      errors.map { UndecodableValue($0)?.description } == [
        "the field “login” is invalid", "the field “login” is not a valid Int",
        "the field “login” lacks “password”", nil,
      ]
    )
  }
}
