// The limits on extended tasks and on the images that an offer rules out.
import { expect, test } from "vitest";
import { badRequest } from "../../../src/api/http/reply.ts";
import { readJson } from "../../../src/api/routes/fields.ts";
import { ROUTES } from "../../../src/api/routes/index.ts";
import { extendTasks } from "../../../src/api/scheduler/extend-tasks.ts";
import { checkArchitecture } from "../../../src/placement/architecture.ts";
import { OFFERED_FOREIGN_IMAGES_MAX } from "../../../src/state/images/limits.ts";
import { createClusterState } from "../../../src/state/initial-state.ts";
import { imageAttributesOf, imageOwnerOf } from "../../../src/state/placement/architectures.ts";
import { EXTENDED_TASKS_MAX } from "../../../src/state/scheduling/limits.ts";

test("a request for more than EXTENDED_TASKS_MAX tasks is refused before its authorization", async () => {
  const context = { master: { state: createClusterState }, gate: { authorize: () => ({ status: 403 }) } };
  const extend = (length: number) => {
    const taskIds = Array.from({ length }, (_, at) => `t${at}`);
    const body = JSON.stringify({ frameworkId: "f", taskIds, timeLimitSeconds: 60 });
    const parsed = readJson(ROUTES["PUT /tepui/v1/task-time-limits"], body);
    const parse = () => (parsed.ok ? parsed : { ok: false, error: badRequest(parsed.error) });
    return extendTasks(context as never, { parse } as never, {} as never);
  };
  expect(await extend(EXTENDED_TASKS_MAX)).toMatchObject({ status: 403 });
  expect(await extend(EXTENDED_TASKS_MAX + 1)).toMatchObject({ status: 400 });
});

test("an offer rules out the newest OFFERED_FOREIGN_IMAGES_MAX images", () => {
  const state = createClusterState();
  const owner = imageOwnerOf(state, "*");
  const names = Array.from({ length: OFFERED_FOREIGN_IMAGES_MAX + 1 }, (_, at) => `image-${at}`);
  const refusedImages = names.map((name, at) => ({ owner, name, until: state.time + 1 + at }));
  const arm = { spec: { architecture: "arm64" }, refusedImages } as never;
  state.agents.set("arm" as never, arm).set("amd" as never, { spec: { architecture: "amd64" } } as never);
  const attributes = imageAttributesOf(state, arm, "*");
  expect(names.filter((name) => checkArchitecture([name], attributes) === null)).toEqual(["image-0"]);
});
