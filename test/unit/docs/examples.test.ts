// How the tests of test/system/manual find the manual's examples, and which of them they leave out.
import { expect, test } from "vitest";
import { examplesIn, manualExamples } from "../../system/manual/examples.ts";
import { RULES } from "../../system/manual/rules.ts";

test("shell blocks and transcripts are split into commands; output and other languages are left out", () => {
  const blocks = ["sh\n# note\na \\\n  b\nc 'x\ny'\ncat <<END\nz\nEND", "\n$ d\noutput", "yaml\nid: web"];
  const markdown = blocks.map((block) => `\`\`\`${block}\n\`\`\`\n`).join("\n");
  expect(examplesIn("page", markdown).map(({ commands }) => commands)).toEqual([
    ["a \\\n  b", "c 'x\ny'", "cat <<END\nz\nEND"],
    ["d"],
  ]);
});

test("every reason for not running a command still applies to one", () => {
  const commands = manualExamples().flatMap((example) => example.commands);
  const stale = RULES.filter(({ skip, command }) => skip && !commands.some((each) => command.test(each)));
  expect(stale).toEqual([]);
});
