// Building and placing a job's tasks.
import { expect, it } from "vitest";
import type { Offer, TaskInfo } from "../../../../src/contract/types.ts";
import type { RunSpec } from "../../../../src/frameworks/jobs/definitions/types.ts";
import { newTaskPlacement } from "../../../../src/frameworks/jobs/place-task.ts";
import { openOffer } from "../../../../src/frameworks/sdk/placement/offer.ts";
import { job } from "./world.ts";

const place = newTaskPlacement((source) =>
  source === "/db" ? { type: "VALUE", value: { data: new TextEncoder().encode("sesame") } } : undefined,
);

function scalar(name: string, value: number) {
  return { name, type: "SCALAR", scalar: { value } } as const;
}

const offer: Offer = {
  id: { value: "O1" },
  framework_id: { value: "F" },
  agent_id: { value: "S1" },
  hostname: "host1",
  resources: [scalar("cpus", 2), scalar("mem", 100)],
  attributes: [{ name: "rack", type: "TEXT", text: { value: "r2" } }],
};

const request = {
  taskId: "a_20261224180000ABCDE.3.1",
  jobId: "a",
  runId: "20261224180000ABCDE",
  index: 3,
  attempt: 1,
};

function placed(run: Partial<RunSpec>, scheduledAt?: number) {
  const work = job("a", { run }).run;
  const scheduled = scheduledAt === undefined ? {} : { scheduledAt };
  return place(openOffer(offer), { ...request, work, ...scheduled }, 0);
}

function taskOf(run: Partial<RunSpec>, scheduledAt?: number): TaskInfo | undefined {
  const placement = placed(run, scheduledAt);
  return placement.kind === "placed" ? placement.operations[0]?.launch?.task_infos?.[0] : undefined;
}

it("uses the role's reserved resources first", () => {
  const reserved = { ...scalar("cpus", 0.4), reservations: [{ type: "STATIC", role: "eng" }] } as const;
  const resources = [...(offer.resources ?? []), reserved];
  const placement = place(
    openOffer({ ...offer, resources }),
    { ...request, work: job("a", { run: { role: "eng" } }).run },
    0,
  );
  const task = placement.kind === "placed" ? placement.operations[0]?.launch?.task_infos?.[0] : undefined;
  expect(task?.resources).toEqual([scalar("cpus", 0.6), reserved, scalar("mem", 32)]);
});

it("sets the task's command, index and limits", () => {
  const secrets = { password: { source: "/db" } };
  const env = { HOST: "mine", PASSWORD: { secret: "password" } };
  const task = taskOf({ cmd: "work", env, secrets, timeLimitSeconds: 60 }, Date.parse("2026-12-24T18:00Z"));
  expect(task).toMatchObject({
    name: "a",
    task_id: { value: "a_20261224180000ABCDE.3.1" },
    resources: [scalar("cpus", 1), scalar("mem", 32)],
    command: { shell: true, value: "work" },
    max_completion_time: { nanoseconds: 60_000_000_000n },
  });
  const all = task?.command?.environment?.variables ?? [];
  const variables = new Map(all.map((each) => [each.name, each]));
  expect(variables.size).toBe(all.length);
  expect(variables.get("TEPUI_INDEX")?.value).toBe("3");
  expect(variables.get("TEPUI_SCHEDULED_AT")?.value).toBe("2026-12-24T18:00:00.000Z");
  expect(variables.get("HOST")?.value).toBe("mine");
  expect(variables.get("PASSWORD")?.secret?.value?.data).toEqual(new TextEncoder().encode("sesame"));
});

it("sets the task's image, network and volumes", () => {
  const volumes = [{ containerPath: "/data", hostPath: "/srv", mode: "RO" }] as const;
  const task = taskOf({
    ucr: { image: { id: "busybox" } },
    volumes,
    networks: [{ mode: "container", name: "net" }],
  });
  expect(task?.container).toMatchObject({
    type: "MESOS",
    mesos: { image: { docker: { name: "busybox" } } },
    volumes: [{ container_path: "/data", host_path: "/srv", mode: "RO" }],
    network_infos: [{ name: "net" }],
  });
  expect(taskOf({ docker: { image: "busybox" } })?.container).toMatchObject({ docker: { image: "busybox" } });
});

it("places a task only where its resources fit and its constraints are met", () => {
  const rack = (value: string, operator: "IS" | "LIKE" | "UNLIKE" = "IS") => ({
    placement: { constraints: [{ attribute: "rack", operator, value }] },
  });
  const kinds = [{ mem: 101 }, { gpus: 1 }, rack("r1"), rack("r.", "UNLIKE"), rack("r2"), rack("r.", "LIKE")];
  expect(kinds.map((run) => placed(run).kind)).toEqual([
    "rejected",
    "rejected",
    "rejected",
    "rejected",
    "placed",
    "placed",
  ]);
});

it("declares the constraints of a task with a named volume", () => {
  const placement = { constraints: [{ attribute: "rack", operator: "IS", value: "r2" } as const] };
  const task = taskOf({ placement, volumes: [{ name: "data", containerPath: "data" }] });
  const value = '{"constraints":[[{"attribute":"rack","equals":"r2"}]]}';
  expect(task?.labels?.labels).toContainEqual({ key: "TEPUI_PLACEMENT", value });
});

it("declares the user whose usage the task counts toward", () => {
  const placement = place(openOffer(offer), { ...request, work: job("a").run, createdBy: "kim" }, 0);
  expect(JSON.stringify(placement)).toContain('{"key":"TEPUI_CREATED_BY","value":"kim"}');
});
