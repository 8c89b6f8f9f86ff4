extension PageFiles {
  /// The part of the script that shows the cluster's problems, releases and encryption keys.
  static let doctorScript: String = #"""
    // The doctor. It runs only on request, because all members test their paths for it.

    const describe = ({ kind, name, problem }) => `${kind}${name && " "}${name}: ${problem}`;
    const someOf = (names, count = names.length) => names.slice(0, 8).join(", ")
      + (count > 8 ? ` and ${number(count - 8)} more` : "");
    const encryptionOf = ({ encryption, keyIDs }) =>
      encryption ? `${encryption}, keys ${keyIDs.join(" ")}` : "off";
    function showSetups(setups) {
      const lines = setups.map(setup => `${someOf(setup.members, setup.count)}: release `
        + `${setup.release ?? "unknown"}, encryption ${encryptionOf(setup)}`);
      showList($("setups"), [...lines.keys()], index => index, () => html("p"),
        (line, index) => write(line, lines[index]));
    }
    async function examine() {
      $("examine").disabled = true;
      write($("verdict"), "Asking…");
      try {
        let result = await ask("doctor");
        while (!result.complete) {
          await new Promise(resume => setTimeout(resume, 200));
          result = await ask(`doctor?checkup=${result.checkup}`);
        }
        $("findings").replaceChildren(...result.problems.map(problem => html("p", {},
          write(html("b"), someOf(problem.members)), " ", write(html("span"), describe(problem)),
          write(html("span", { class: "quiet" }), `Cure: ${problem.fix}`))));
        write($("verdict"), `${counted(result.problems.length, "problem")} at ${clock(Date.now())}`
          + `; ${result.answerCount} of ${counted(result.memberCount, "member")} answered`
          + (result.missing.length ? `; fell silent earlier: ${someOf(result.missing)}` : ""));
      } catch (error) {
        write($("verdict"), error.status ? error.message : "The node does not answer.");
      }
      $("examine").disabled = false;
    }
    $("examine").onclick = examine;
    """#
}
