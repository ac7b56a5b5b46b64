// What the master's list does to a volume in each of its phases. Data goes only if the cluster has destroyed the volume.
import { describe, expect, test, vi } from "vitest";
import { VOLUME_RETRY_MS } from "../../../../src/agents/limits.ts";
import {
  applyVolumeChanges,
  applyVolumeList,
  findNamedVolume,
  findVolumes,
  isVolumeInUse,
  launchWithVolumes,
  mountedSubpaths,
  NAMED_VOLUMES_ROLE,
  onVolumeCreated,
  onVolumeFailed,
  onVolumeRemoved,
  releaseVolumes,
  resumeVolumes,
} from "../../../../src/agents/volumes/volumes.ts";
import { bareCore } from "../rig/bare-core.ts";

const PATH = "volumes/roles/r/v";
const AS_OF = 10;
const created = (since: number, more = {}) => ({ role: "r", id: "v", since, ...more });
const [MAKING, KEPT, REMOVING] = [{ phase: "making" }, { phase: "kept" }, { phase: "removing" }];
const replacing = (since: number) => ({ ...REMOVING, next: created(since) });
const NEWER = { identity: created(AS_OF + 1) };
const NAMED = { named: { owner: "o", name: "data" } };
const sized = (value: number, role = "r") => ({
  name: "disk",
  type: "SCALAR",
  scalar: { value },
  role,
  disk: { persistence: { id: "v" } },
});

/** By default, the volume was created at the revision 5 and is ready. */
function setUp(fields: object | null = {}) {
  const rig = bareCore();
  const logger = { warn: vi.fn(), error: vi.fn() };
  const core = Object.assign(rig.core, { registration: "first", logger });
  if (fields !== null)
    core.volumes.set(PATH, {
      path: PATH,
      mounted: false,
      identity: created(5),
      phase: "ready",
      next: null,
      ...fields,
    } as never);
  const listOf = (volumes: readonly object[]) => volumes.map((each) => ({ source: null, ...each }));
  const list = (volumes: readonly object[], more = {}) =>
    applyVolumeList(core, { registration: "first", asOf: AS_OF, volumes: listOf(volumes), ...more } as never);
  const changes = (
    volumes: readonly object[],
    removed: readonly object[],
    converted: readonly object[] = [],
  ) =>
    applyVolumeChanges(core, {
      asOf: AS_OF,
      volumes: listOf(volumes),
      removed,
      converted,
      unconverted: [],
    } as never);
  /** The phase, the revisions of the volume and of its successor, whether the record was saved, and the operation. */
  function summary(): string {
    const [record, { effects, saved }] = [core.volumes.get(PATH), rig.take()];
    const parts = [
      record?.phase ?? "gone",
      record?.identity.since,
      record?.next && `then ${record.next.since}`,
    ];
    return [...parts, saved.includes(record ?? null) && "saved", ...effects.map((each) => each.do)]
      .filter(Boolean)
      .join(" ");
  }
  return { ...rig, core, logger, list, changes, summary, record: () => core.volumes.get(PATH) };
}

const CASES: [object | null, object | null, string][] = [
  [null, created(5), "making 5 saved create-volume"],
  [{}, created(5), "ready 5"],
  [{}, created(6), "removing 5 then 6 saved remove-volume"],
  [{ identity: created(AS_OF) }, created(6), "removing 10 then 6 saved remove-volume"],
  [{}, null, "removing 5 saved remove-volume"],
  [{ identity: created(AS_OF) }, null, "removing 10 saved remove-volume"],
  [NEWER, null, "kept 11 saved"],
  [{ ...NEWER, ...MAKING }, null, "kept 11 saved"],
  [{ ...NEWER, move: {} }, null, "removing 11 saved remove-volume"],
  [{ ...NEWER, move: {}, ...NAMED }, null, "kept 11 saved"],
  [NEWER, created(6), "ready 6 saved"],
  [MAKING, created(5), "making 5 create-volume"],
  [KEPT, null, "kept 5"],
  [KEPT, created(5, { isAdopted: true }), "making 5 saved create-volume"],
  [{}, created(5, { isAdopted: true }), "ready 5"],
  [KEPT, created(6, { isAdopted: true }), "removing 5 then 6 saved remove-volume"],
  [KEPT, created(5), "removing 5 then 5 saved remove-volume"],
  [REMOVING, null, "removing 5"],
  [REMOVING, created(5), "removing 5 then 5 saved remove-volume"],
  [replacing(6), created(6), "removing 5 then 6 remove-volume"],
  [replacing(6), null, "removing 5 saved remove-volume"],
  [replacing(AS_OF + 1), created(6), "removing 5 then 6 saved remove-volume"],
  [{ ...NEWER, ...replacing(12) }, null, "removing 11 saved"],
  [{ rbd: {} }, null, "ready 5"],
];

test.each(CASES)("the record %j with the listed volume %j becomes: %s", (record, listed, expected) => {
  const [whole, partial] = [setUp(record), setUp(record)];
  whole.list(listed === null ? [] : [listed]);
  if (listed === null) partial.changes([], [created(5)]);
  else partial.changes([listed], []);
  expect([whole.summary(), partial.summary()]).toEqual([expected, expected]);
});

test("a change affects no other volume, not even one with the same id in another role", () => {
  const { changes, summary } = setUp();
  changes([], [created(5, { id: "w" }), created(5, { role: "s" })]);
  expect(summary()).toBe("ready 5");
  const reused = setUp({ ...replacing(6), identity: created(5, { id: "old" }) });
  reused.changes([], [created(6)]);
  expect(reused.summary()).toBe("removing 5 saved remove-volume");
});

test.each([{ id: "w" }, { role: "s" }])("a newer volume with %j at the same path is not adopted", (other) => {
  const { list, summary } = setUp({ identity: created(AS_OF + 1, other) });
  list([created(6)]);
  expect(summary()).toBe("removing 11 then 6 saved remove-volume");
});

test.each<[object, string, string]>([
  [{}, "kept 5 saved", "making 5 saved create-volume"],
  [MAKING, "kept 5 saved", "making 5 saved create-volume"],
  [KEPT, "kept 5 saved", "removing 5 then 5 saved remove-volume"],
  [replacing(6), "removing 5 saved", "removing 5 then 5 saved remove-volume"],
])(
  "%j is retained under a new registration, and used again under the first",
  (fields, retained, returned) => {
    const { list, summary, record, logger } = setUp(fields);
    list([], { registration: "second" });
    expect(summary()).toBe(retained);
    const warnings =
      record()?.knownBy === undefined
        ? []
        : [["retaining a volume that the cluster does not know", { path: PATH }]];
    list([created(5)]);
    expect([summary(), record()?.knownBy, logger.warn.mock.calls]).toEqual([returned, undefined, warnings]);
  },
);

test("an agent that keeps its former ids gives a retained volume to the framework that creates it again", () => {
  const results = [KEPT, {}, { ...KEPT, identity: created(5, { id: "w" }) }].map((fields) => {
    const { core, list, summary } = setUp(fields);
    Object.assign(core, { settings: { ...core.settings, knownIds: [] } });
    list([created(6)]);
    return summary();
  });
  expect(results).toEqual([
    "making 6 saved create-volume",
    ...Array(2).fill("removing 5 then 6 saved remove-volume"),
  ]);
});

test("a volume keeps its place if its disk is no longer configured, and a new one there is refused", () => {
  const source = { type: "PATH", root: "/gone" };
  const [old, fresh] = [setUp(), setUp(null)];
  for (const { list } of [old, fresh]) list([created(5, { source })]);
  expect([old.summary(), fresh.summary()]).toEqual(["ready 5", "gone"]);
  expect(fresh.logger.error.mock.calls).toEqual([
    ["volume rejected", { role: "r", id: "v", reason: 'the agent has no PATH disk at "/gone"' }],
  ]);
});

describe("the limit of a volume", () => {
  const labeled = (limitMb?: number) => ({ named: { ...NAMED.named, limitMb } });

  test.each<[object | null, object, number | undefined, string]>([
    [null, created(5), 8, "making 5 saved create-volume"],
    [{}, created(5), undefined, "ready 5"],
    [{}, created(6), 8, "removing 5 then 6 saved remove-volume"],
    [{ limitMb: 8 }, created(5), 8, "ready 5"],
    [{ limitMb: 4 }, created(5), 8, "making 5 saved create-volume"],
    [{ limitMb: 4, mounted: true }, created(5), undefined, "making 5 saved create-volume"],
    [{}, created(5, labeled(2)), 2, "making 5 saved create-volume"],
    [{ limitMb: 4 }, created(5, labeled()), undefined, "making 5 saved create-volume"],
    [null, created(5, { move: { limitMb: 3 } }), 3, "making 5 saved create-volume"],
  ])("%j, listed as %j with 8 MB of disk, is %s", (fields, listed, limitMb, expected) => {
    const [whole, partial] = [setUp(fields), setUp(fields)];
    whole.list([listed], { converted: [{ name: "cpus" }, { name: "disk", disk: {} }, sized(8)] });
    partial.changes([listed], [], [sized(8)]);
    for (const { core, record, summary } of [whole, partial]) {
      const limits = core.effects.flatMap((each) => (each.do === "create-volume" ? [each.limitMb] : []));
      expect([Object.hasOwn(record() ?? {}, "limitMb"), record()?.limitMb, summary()]).toEqual([
        limitMb !== undefined,
        limitMb,
        expected,
      ]);
      for (const each of limits) expect(each).toBe(limitMb);
    }
  });

  test("is absent for the target of a restore, and a new one ends the volume's being full", () => {
    const { core, list, record } = setUp({ limitMb: 4 });
    core.fullVolumes.add(record() as never);
    list([created(5), created(5, { role: NAMED_VOLUMES_ROLE })], {
      converted: [sized(8), sized(8, NAMED_VOLUMES_ROLE)],
    });
    expect([
      [...core.volumes.values()].map(({ limitMb }) => limitMb),
      core.fullVolumes.has(record() as never),
    ]).toEqual([[8, undefined], false]);
  });
});

test("a volume keeps its name when the list has none, and its move only while the list has it", () => {
  const { list, record, summary } = setUp(null);
  const labelsAfter = (labels: object) => {
    list([created(5, labels)]);
    return [
      Object.keys(record() ?? {})
        .filter((key) => key === "named" || key === "move")
        .join(),
      summary().includes("saved"),
    ];
  };
  const steps = [{ move: {} }, { move: {} }, { ...NAMED, move: {} }, {}, {}];
  expect(steps.map(labelsAfter)).toEqual([
    ["move", true],
    ["move", false],
    ["move,named", true],
    ["named", true],
    ["named", false],
  ]);
});

test.each<[object, boolean]>([
  [{}, true],
  [{ named: undefined }, false],
  [{ named: { owner: "p", name: "data" } }, false],
  [{ named: { owner: "o", name: "logs" } }, false],
  [{ move: { side: "source", phase: "copying" } }, true],
  [{ move: { side: "source", phase: "switching" } }, false],
  [{ move: { side: "target", phase: "switching" } }, true],
  [KEPT, false],
  [REMOVING, false],
  [replacing(6), true],
])("the named volume with %j can be used: %s", (fields, isFound) => {
  expect(findNamedVolume(setUp({ ...NAMED, ...fields }).core, "o", "data") !== undefined).toBe(isFound);
});

test("a task's volumes are found only if all of them exist", () => {
  const { core, record } = setUp();
  const uses = [[created(5)], [created(5), created(5, { id: "w" })], [created(5, { role: "s" })]];
  expect(uses.map((each) => findVolumes(core, each))).toEqual([[record()], null, null]);
});

describe("an operation", () => {
  type Rig = ReturnType<typeof setUp>;
  const made =
    (limitMb?: number) =>
    ({ core }: Rig) =>
      onVolumeCreated(core, PATH, limitMb) ?? [];
  const removed = ({ core }: Rig) => onVolumeRemoved(core, PATH);
  const failed = ({ core }: Rig) => onVolumeFailed(core, PATH, "no space");

  test.each<[object | null, (rig: Rig) => unknown, string, string[]]>([
    [MAKING, made(), "ready 5 saved launch", []],
    [MAKING, made(4), "making 5 create-volume", []],
    [REMOVING, made(), "removing 5 remove-volume", []],
    [null, made(), "gone", []],
    [REMOVING, removed, "gone saved", ["waiting"]],
    [replacing(6), removed, "making 6 saved create-volume", []],
    [KEPT, removed, "kept 5", []],
    [null, removed, "gone", []],
    [MAKING, failed, "making 5", ["waiting"]],
    [null, failed, "gone", []],
  ])(
    "on %j that ends continues with the next, or fails the waiting containers: case %#",
    (fields, end, expected, failing) => {
      const rig = setUp(fields);
      rig.core.volumesBusy.add(PATH);
      for (const [id, volumes] of [
        ["waiting", [PATH]],
        ["other", ["x"]],
      ] as const)
        launchWithVolumes(rig.core, rig.container(id, { volumes }).containerId, null);
      expect(rig.core.effects).toEqual([]);
      expect([end(rig), rig.summary()]).toEqual([failing, expected]);
    },
  );

  test("that fails is repeated later, unless a launch has repeated it", () => {
    const [late, early] = [setUp(MAKING), setUp(MAKING)];
    for (const rig of [late, early]) failed(rig);
    launchWithVolumes(early.core, early.container("a", { volumes: [PATH] }).containerId, "kim");
    made()(early);
    const location = { path: PATH, mounted: false };
    expect(late.take().deadlines).toEqual({ [`volume:${PATH}`]: VOLUME_RETRY_MS });
    expect(late.logger.error.mock.calls).toEqual([
      ["volume operation failed", { path: PATH, phase: "making", message: "no space" }],
    ]);
    const { effects, deadlines } = early.take();
    expect([effects, deadlines]).toEqual([
      [{ do: "create-volume", location }, expect.objectContaining({ do: "launch", user: "kim" })],
      {},
    ]);
  });

  test.each<[object, string]>([
    [{}, "ready 5"],
    [MAKING, "making 5 create-volume"],
    [REMOVING, "removing 5 remove-volume"],
    [{ rbd: {} }, "making 5"],
    [{ rbd: {}, ...REMOVING }, "removing 5"],
  ])("on %j resumes once after a restart: %s", (fields, expected) => {
    const { core, summary } = setUp(fields);
    resumeVolumes(core);
    resumeVolumes(core);
    expect(summary()).toBe(expected);
  });
});

test.each<[object, object, boolean]>([
  [{ volumes: [PATH] }, {}, true],
  [{ volumes: [PATH], phase: "ended" }, {}, false],
  [{ volumes: ["x"] }, {}, false],
  [{}, { volumes: [PATH] }, true],
  [{}, { volumes: [PATH], state: "TASK_FAILED" }, false],
  [{}, { volumes: [PATH], attaching: true }, false],
])("the container %j with the task %j keeps the volume from its removal: %s", (fields, own, isUsed) => {
  const { core, container, task, take } = setUp(REMOVING);
  task(container("a", fields), "t", own);
  for (const paths of [undefined, [PATH]]) releaseVolumes(core, paths);
  const removal = { do: "remove-volume", location: { path: PATH, mounted: false } };
  expect([isVolumeInUse(core, PATH), take().effects]).toEqual([isUsed, isUsed ? [] : [removal]]);
});

test("the mounted parts of a volume are those of live containers and tasks", () => {
  const { core, container, task } = setUp();
  const mounts = (subpath?: string) => [
    { source: "data", subpath },
    { source: "other", subpath: "other" },
  ];
  container("whole", { spec: { volumes: mounts(), layer: {} } });
  container("ended", { spec: { volumes: mounts("ended") }, phase: "ended" });
  container("layer", { spec: { volumes: mounts("layer"), layer: { isLayerOnly: true } } });
  const pod = container("pod");
  for (const [id, fields] of Object.entries({
    a: { mounts: mounts("a") },
    b: { mounts: mounts("b"), state: "TASK_FAILED" },
    c: {},
  }))
    task(pod, id, fields);
  expect(mountedSubpaths(core, "data")).toEqual(["", "a"]);
});
