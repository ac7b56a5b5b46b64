// What the leader deletes in the background: spare uploads on an agent that is short of space, and removed Ceph images.
import { describe, expect, test, vi } from "vitest";
import { RbdDeletions } from "../../../../src/api/ceph/deletions.ts";
import { CEPH_DELETION_DELAY_MS } from "../../../../src/api/ceph/limits.ts";
import { UploadSweeper } from "../../../../src/api/images/upload-sweeper.ts";
import { FORMAT_VERSION } from "../../../../src/state/format.ts";
import { storeIdOf } from "../../../../src/state/stores.ts";
import { VirtualClock } from "../../agents/rig/virtual-clock.ts";

test.each([
  ["abcd", 0, ["a", "b"]],
  ["bcd", 0, ["b", "c"]],
  ["ax", 0, ["a"]],
  ["abcd", 3, ["a"]],
  ["x", 0, undefined],
])(
  "an agent with the uploads %s that have been spare for %i ms loses the older half: %j",
  (held, ageMsMin, ids) => {
    const clock = new VirtualClock();
    const images = [..."abcd"].map((id) => ({ id, digest: id, upload: {}, updatedAt: 0 }));
    const entries = images.map(({ id }, at) => ({
      key: id,
      value: "",
      declares: { images: [id], gauges: [`finished-at-ms=${clock.wallMs() - 4 + at}`] },
    }));
    const store = { owner: "kim", name: "own", entries: new Map(entries.entries()) };
    const state = {
      format: FORMAT_VERSION,
      namespaces: new Map(),
      images: new Map([["kim", { owner: "kim", images }]]),
      stores: { all: new Map([[storeIdOf(store), store]]) },
    };
    const submit = vi.fn(async (_: object) => undefined);
    new UploadSweeper(
      { clock, isLeading: () => true, master: { state: () => state, submit } } as never,
      () => {},
    ).release(new Set(held), ageMsMin);
    expect(submit.mock.calls.flat()).toEqual(
      ids === undefined ? [] : [{ kind: "remove-images", owner: "kim", ids }],
    );
  },
);

describe("the images of removed Ceph volumes", () => {
  const IMAGE = { fsid: "f", pool: "p", image: "a", holder: null };
  const DELAY = CEPH_DELETION_DELAY_MS;

  function setUp() {
    const clock = new VirtualClock();
    const agent = { spec: { takesRbd: true }, connection: { kind: "connected" } };
    const state = {
      ceph: { config: { user: "u" } as object | null, discarded: [IMAGE, { ...IMAGE, image: "b" }] },
      agents: new Map([["p", agent]]),
    };
    const [ask, confirmRead] = [
      vi.fn(async (..._: unknown[]) => ({ status: "passed", reason: "busy" })),
      vi.fn(async () => true),
    ];
    const reports: string[] = [];
    const submit = vi.fn(async ({ kind, image, problem }: Record<string, unknown>) => {
      reports.push(`${clock.monotonicMs()} ${kind === "report-rbd-deletion" && image} ${problem}`);
      if (problem === null)
        state.ceph.discarded = state.ceph.discarded.filter((each) => each.image !== image);
      return { kind: "done" };
    });
    const context = {
      clock,
      admission: { ask },
      random: { uint32: () => 3 },
      master: { state: () => state, confirmRead, submit },
    };
    const deletions = new RbdDeletions(context as never, { open: () => "key" } as never);
    deletions.schedule();
    deletions.schedule();
    const pass = (ms: number) => clock.advance(ms).then(() => reports.splice(0));
    return { clock, state, agent, ask, confirmRead, submit, deletions, pass };
  }

  test("are deleted one at a time, until none is left", async () => {
    const { pass, ask, agent, confirmRead } = setUp();
    expect(await pass(9 * DELAY)).toEqual([`${DELAY} b null`, `${DELAY} a null`]);
    expect(ask.mock.lastCall).toEqual([
      agent,
      { ceph: { do: "delete", ...IMAGE, access: { user: "u", key: "key" } } },
    ]);
    expect(confirmRead).toHaveBeenCalledTimes(2);
  });

  type Rig = ReturnType<typeof setUp>;
  test.each<[(rig: Rig) => unknown, RegExp]>([
    [({ ask }) => ask.mockResolvedValue({ status: "refused", reason: "busy" }), / b busy$/],
    [({ state }) => state.agents.clear(), / b No .*agent/],
    [({ state }) => Object.assign(state.ceph, { config: null }), / b .*Ceph/],
  ])("are tried again later after a problem, which is logged: case %#", async (prepare, report) => {
    const rig = setUp();
    prepare(rig);
    expect(await rig.pass(2 * DELAY)).toEqual(Array(2).fill(expect.stringMatching(report)));
  });

  test("are not deleted on a state that may be uncommitted, or after the leader has stopped", async () => {
    const [unconfirmed, idle, busy, emptied, deposed] = [setUp(), setUp(), setUp(), setUp(), setUp()];
    unconfirmed.confirmRead.mockResolvedValue(false);
    for (const _ of [1, 2]) idle.deletions.stop();
    busy.confirmRead.mockImplementation(async () => busy.deletions.stop() ?? true);
    Object.assign(emptied.state, { ceph: undefined });
    deposed.submit.mockResolvedValue({ kind: "not-leader" });
    const all = [unconfirmed, idle, busy, emptied, deposed];
    for (const { pass } of all) await pass(2 * DELAY);
    expect(all.map(({ ask, confirmRead }) => [confirmRead.mock.calls.length, ask.mock.calls.length])).toEqual(
      [
        [2, 0],
        [0, 0],
        [1, 1],
        [0, 0],
        [2, 2],
      ],
    );
  });
});
