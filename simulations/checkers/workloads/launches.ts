// A task starts only on an agent that its definition allows.
import type { TaskLaunched } from "../../../src/state/events.ts";
import type { Work } from "../../actors/users/objects.ts";
import { SILENT_ROLE } from "../../actors/users/teams.ts";
import { type Check, createCheck } from "../check.ts";
import { reservedCpusOf, suits } from "./room.ts";
import type { Situation } from "./situations.ts";
import type { ClusterView } from "./view.ts";

const check: Check = createCheck("placement");

const BY_KIND = {
  app: "an instance of a service starts",
  job: "a task of a job starts",
  container: "a Docker container starts",
  pod: "a task of Kubernetes starts",
  group: "a task of an SDK framework starts",
} as const;

export function checkLaunch(view: ClusterView, launch: TaskLaunched): void {
  const [work, agent] = [view.workOf(launch.taskId), view.agent(launch.agentId)];
  view.note(BY_KIND[work?.kind ?? "pod"]);
  if (work === undefined || agent === undefined) return;
  const details = () => ({ taskId: launch.taskId, work, agent });
  const isReserved = reservedCpusOf([launch]) > 0;
  check(suits(view, work, agent), "a task starts on an agent that it may not use", details);
  check(
    !(isReserved && work.avoidsReservations),
    "a task uses a reservation that it does not accept",
    details,
  );
  if (isReserved) view.note("a task starts on reserved CPUs");
  for (const [situation, applies] of situationsOf(work)) if (applies) view.note(situation);
}

function situationsOf({ constraints = [], ...work }: Work): readonly (readonly [Situation, unknown])[] {
  return [
    ["a task starts without stated demand", work.role === SILENT_ROLE],
    ["a task starts in a nested role", work.role.includes("/")],
    ["a task starts with a constraint on a number", constraints.some(([field]) => field === "rack")],
    [
      "a task starts with a constraint on its peers",
      constraints.some(([, operator]) => operator === "UNIQUE"),
    ],
    ["a task starts with a GPU", work.gpus],
    ["a task starts with a fixed port", work.hostPort === "fixed"],
    ["a task starts with a dynamic port", work.hostPort === "dynamic"],
    ["a task starts with a volume", work.hasVolume],
    ["a task starts on the cluster network", work.usesClusterNetwork],
    ["a task of a gang starts", work.gang],
    ["a version starts that is never healthy", work.defect === "unhealthy"],
    ["a version starts that crashes", work.defect === "crashes"],
  ];
}
