// Tests how test/system/manual extracts the manual's examples, and the rules for skipping some of them.
import { expect, test } from "vitest";
import { examplesIn, manualExamples } from "../../system/manual/examples.ts";
import { RULES } from "../../system/manual/rules.ts";

test("splits shell blocks and transcripts into commands, and ignores output and other languages", () => {
  const blocks = ["sh\n# note\na \\\n  b\nc 'x\ny'\ncat <<END\nz\nEND", "\n$ d\noutput", "yaml\nid: web"];
  const markdown = blocks.map((block) => `\`\`\`${block}\n\`\`\`\n`).join("\n");
  expect(examplesIn("page", markdown).map(({ commands }) => commands)).toEqual([
    ["a \\\n  b", "c 'x\ny'", "cat <<END\nz\nEND"],
    ["d"],
  ]);
});

test("every skip rule still matches a command", () => {
  const commands = manualExamples().flatMap((example) => example.commands);
  const stale = RULES.filter(({ skip, command }) => skip && !commands.some((each) => command.test(each)));
  expect(stale).toEqual([]);
});
