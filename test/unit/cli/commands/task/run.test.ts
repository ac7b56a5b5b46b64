// The offer preferences that `tepui run` sends to the master.
import { expect, onTestFinished, test } from "vitest";
import { runCommand } from "../../../../../src/cli/commands/task/run.ts";
import { ScriptedMaster } from "../../../frameworks/sdk/scripted-master.ts";

test("declares the smallest offer that fits its task, so that tepui why can explain why it is pending", async () => {
  const master = await new ScriptedMaster().start();
  onTestFinished(() => master.close());
  master.rejectWith = { status: 403, text: "not today" };
  const args = ["--master", master.address, "--role", "web", "--cpus", "5", "--mem", "64", "--", "true"];
  await expect(runCommand().parseAsync(args, { from: "user" })).rejects.toThrow("not today");
  const [call] = master.ofType("SUBSCRIBE");
  expect(call).toMatchObject({
    subscribe: {
      framework_info: {
        offer_filters: {
          web: {
            min_allocatable_resources: {
              quantities: [{ quantities: { cpus: { value: 5 }, mem: { value: 64 } } }],
            },
          },
        },
      },
    },
  });
});
