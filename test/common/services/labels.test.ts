// `--label` on services and jobs, and the warning for a TEPUI_ label that Tepui does not know.
// Guards: nothing.
import { expect } from "vitest";
import { clusterTests } from "../cluster/tests.ts";
import { podOf } from "./versions/observe.ts";

const test = clusterTests({});
const SMALL = "--cpus 0.1 --mem 32";

test("service run and job run set labels", async ({ admin }) => {
  const flags = `${SMALL} --label team=a=b --label TEPUI_SHARED_VOLUMES=true`;
  const labels = { team: "a=b", TEPUI_SHARED_VOLUMES: "true" };
  expect((await admin.succeeds(`service run web ${flags} -- sleep 900`)).stderr).not.toContain("label");
  await admin.run(`job run report ${flags} -- true`);
  expect(JSON.parse(await admin.get("/v2/apps/web")).app.labels).toEqual(labels);
  expect(JSON.parse(await admin.get("/v1/jobs/report")).labels).toEqual(labels);
  expect(await admin.fails("service run web --label team -- sleep 900")).toContain("NAME=VALUE");
  expect(await admin.fails("service run web --label TEPUI_CANERY=1 -- sleep 900")).toContain("TEPUI_CANARY?");
});

test("each command warns of an unknown label once, and names the nearest", async ({ admin }) => {
  const commands: readonly (readonly [string, string, object?])[] = [
    [`service run web ${SMALL} --label TEPUI_CANARIES=1 -- sleep 900`, "TEPUI_CANARY"],
    ["service update web --label TEPUI_AUTO_PROMOTE=60", "TEPUI_PROMOTE_AFTER_SECONDS"],
    [
      "service apply -",
      "TEPUI_ROLLBACK_AFTER_SECONDS",
      podOf("pod", "v1", { labels: { tepui_rollback: "5m" } }),
    ],
    [`job run report ${SMALL} --label TEPUI_SHARED=true -- true`, "TEPUI_SHARED_VOLUMES"],
    [
      "job apply -",
      "TEPUI_SHARED_VOLUMES",
      { id: "other", labels: { TEPUI_VOLUMES: "1" }, run: { cmd: "true" } },
    ],
  ];
  for (const [line, nearest, input] of commands) {
    const { stderr } = await admin.succeeds(line, input);
    expect(stderr.match(/is not a known label.*/g)).toEqual([
      expect.stringMatching(`nearest is ${nearest}$`),
    ]);
  }
});
