// Containers in a namespace with time limits.
import { expect, test } from "vitest";
import { isBatchTask } from "../../../../../src/contract/batch-tasks.ts";
import { createBuilderContainer } from "../../../../../src/frameworks/docker/build/builder.ts";
import { testEngine } from "./engine.ts";

const policy = {
  root: "all",
  userNamespaces: true,
  timeLimits: { defaultSeconds: 3_600, maxSeconds: 7_200 },
} as const;
const WARNING = expect.stringMatching(/stopped after 1h.*at most 2h/);

test.each([
  [{}, true, [WARNING]],
  [{ HostConfig: { RestartPolicy: { Name: "on-failure" } } }, true, [WARNING]],
  [{ Labels: { TEPUI_TIME_LIMIT_SECONDS: "0" } }, true, [WARNING]],
  [{ Labels: { TEPUI_TIME_LIMIT_SECONDS: "2h" } }, true, []],
  [{ HostConfig: { RestartPolicy: { Name: "unless-stopped" } } }, false, []],
  [{ Labels: { "com.docker.compose.oneoff": "False" } }, false, []],
])("the creation of %j warns exactly if the default applies", async (body, isBatch, expected) => {
  const { task, warnings } = await testEngine({ policy }).create(body);
  expect([isBatchTask(task), warnings]).toEqual([isBatch, expected]);
});

test("a builder gets the maximum", async () => {
  const { engine, caller } = testEngine({ policy });
  const { container, warnings } = await createBuilderContainer(engine, caller, "buildkit", {
    HostConfig: {},
  });
  expect([container.definition.config.Labels, warnings]).toEqual([{ TEPUI_TIME_LIMIT_SECONDS: "7200" }, []]);
});
