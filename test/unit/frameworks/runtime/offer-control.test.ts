// When a core revives, suppresses and reconciles.
import { describe, expect, it } from "vitest";
import type { Offer } from "../../../../src/contract/types.ts";
import {
  CALL_EFFECT_MS,
  RECONCILE_ALL_INTERVAL_MS,
  RECONCILE_TASKS_MAX,
  UNREPORTED_CHECK_MS,
  UNREPORTED_TASKS_PER_CHECK,
} from "../../../../src/frameworks/runtime/limits.ts";
import { OfferControl, type OfferControlOptions } from "../../../../src/frameworks/runtime/offer-control.ts";
import { Reconciler } from "../../../../src/frameworks/runtime/reconciler.ts";

describe("offer control", () => {
  const [NONE, A] = [new Set<string>(), new Set(["a"])];
  const offers = [{ agent_id: { value: "a1" }, allocation_info: { role: "a" } } as Offer];
  const [revive, suppress, roles] = ["revive", "suppress", "roles"].map((kind) => ({ kind, roles: ["a"] }));

  function subscribed(needed: ReadonlySet<string>, options: Partial<OfferControlOptions> = {}): OfferControl {
    const control = new OfferControl(["a"], { repeatMs: 60_000, ...options });
    expect(control.flush(needed, 0)).toEqual([]);
    control.onSubscribed();
    expect(control.flush(needed, 0)).toEqual([roles, needed.size > 0 ? revive : suppress]);
    return control;
  }

  it("revives for new work only if there may be filters", () => {
    const control = subscribed(A);
    control.request("a");
    expect(control.flush(A, 1)).toEqual([]);
    control.onOffers(offers, 2);
    expect(control.flush(A, 2)).toEqual([revive]);
    control.onOffers(offers, 3);
    expect(control.flush(A, 3)).toEqual([]);
  });

  it("adds a role as suppressed if it asks for a sample, and keeps the others as they are", () => {
    const control = subscribed(A);
    control.addRole("idle");
    const sample = { role: "new", agentsPerZone: 1, cpus: 1, mem: 1 };
    expect(control.flush(new Set(["a", "new"]), 1, true, () => sample)).toEqual([
      { kind: "roles", roles: ["a", "idle", "new"], suppressed: ["idle", "new"] },
      { kind: "revive", roles: ["new"], samples: [sample] },
    ]);
  });

  it("repeats the minimum offers while a role gets none, because their change may be lost", () => {
    const control = subscribed(A);
    const minimumOffers = { a: [{ cpus: 1 }] };
    control.onOffers(offers, 0);
    control.setMinimumOffers(minimumOffers);
    control.request("a");
    expect(control.flush(A, 0)).toEqual([{ ...roles, minimumOffers }, revive]);
    control.setMinimumOffers({ ...minimumOffers });
    expect(control.flush(A, 1)).toEqual([]);
    expect(control.flush(A, 60_000)).toEqual([{ ...roles, minimumOffers }, revive]);
  });

  it("gives up the roles of a deleted namespace", () => {
    const control = subscribed(NONE);
    control.onNamespaces(new Map(Object.entries({ lab: {}, shop: {} })));
    for (const role of ["lab", "shop", "shop/web"]) control.addRole(role);
    control.flush(NONE, 1);
    control.onNamespaces(new Map([["lab", {}]]));
    expect(control.flush(NONE, 2)).toEqual([{ kind: "roles", roles: ["a", "lab"] }]);
  });

  it("adds a role before it revives it", () => {
    expect(subscribed(A).flush(new Set(["b"]), 1)).toEqual([
      { kind: "roles", roles: ["a", "b"] },
      suppress,
      { kind: "revive", roles: ["b"] },
    ]);
  });

  it.each([false, true])(
    "keeps the least interval; a suppressed role resumes at once: %s",
    (resumesAtOnce) => {
      const control = subscribed(A, { intervalMsMin: 500, resumesAtOnce });
      control.requestAgain("a");
      expect([control.flush(A, 1), control.dueAt]).toEqual([[], 500]);
      expect(control.flush(NONE, 2)).toEqual([suppress]);
      expect(control.flush(A, 3)).toEqual(resumesAtOnce ? [revive] : []);
    },
  );

  it("repeats a REVIVE without an offer, and the roles until the first offer", () => {
    const control = subscribed(A);
    expect(control.flush(A, control.dueAt)).toEqual([roles, revive]);
    control.onOffers(offers, 70_000);
    expect([control.flush(A, 70_000), control.dueAt]).toEqual([[], 130_000]);
    expect([control.flush(A, 130_000), control.flush(A, 190_000)]).toEqual([[revive], [revive]]);
    expect([control.flush(A, 250_000, false), control.dueAt]).toEqual([[], Number.POSITIVE_INFINITY]);
  });

  it("repeats a SUPPRESS if offers still arrive, except those that were on their way", () => {
    const control = subscribed(NONE);
    control.onOffers(offers, CALL_EFFECT_MS - 1);
    expect(control.flush(NONE, CALL_EFFECT_MS - 1)).toEqual([]);
    control.onOffers(offers, CALL_EFFECT_MS);
    expect(control.flush(NONE, CALL_EFFECT_MS)).toEqual([suppress]);
  });
});

describe("the reconciler", () => {
  const [a, b] = [{ taskId: "a" }, { taskId: "b" }];
  const call = (...tasks: object[]) => ({ kind: "reconcile", tasks });

  it("asks for each task until it has a status update, and periodically for all", () => {
    const reconciler = new Reconciler(5_000);
    const flush = (nowMs: number) => reconciler.flush(() => [a, b], nowMs);
    reconciler.onSubscribed();
    expect(flush(0)).toEqual([call(a, b), call()]);
    reconciler.confirm("a");
    reconciler.expect({ taskId: "c" }, 1_000);
    expect([flush(4_999), flush(5_000), reconciler.dueAt]).toEqual([[], [call(b)], 6_000]);
    expect(flush(6_000)).toEqual([call({ taskId: "c" })]);
    for (const taskId of ["b", "c"]) reconciler.confirm(taskId);
    expect([flush(20_000), reconciler.dueAt]).toEqual([[], RECONCILE_ALL_INTERVAL_MS]);
    expect(flush(RECONCILE_ALL_INTERVAL_MS)).toEqual([call(a, b), call()]);
    reconciler.onDisconnected();
    expect([flush(2 * RECONCILE_ALL_INTERVAL_MS), reconciler.dueAt]).toEqual([[], Number.POSITIVE_INFINITY]);
  });

  it("limits the tasks per call", () => {
    const reconciler = new Reconciler(5_000);
    const tasks = Array.from({ length: RECONCILE_TASKS_MAX + 1 }, (_, i) => ({ taskId: `t${i}` }));
    reconciler.onSubscribed();
    expect([0, UNREPORTED_CHECK_MS].flatMap((nowMs) => reconciler.flush(() => tasks, nowMs))).toEqual([
      call(),
      call(...tasks.slice(0, -1)),
      call(...tasks.slice(-1)),
    ]);
  });

  it.each([
    ["only for the tasks that the responses omit", [3_000, 2_999, 0, 0], [0, 0, 1, 1]],
    ["for all tasks in parts if the implicit call is lost", [0, 0], [UNREPORTED_TASKS_PER_CHECK, 1_000]],
  ])("in a large framework, asks %s", (_, responses, expected) => {
    const reconciler = new Reconciler(5_000);
    const tasks = Array.from({ length: 6_000 }, (_, i) => ({ taskId: `t${i}` }));
    reconciler.onSubscribed();
    expect(reconciler.flush(() => tasks, 0)).toEqual([call()]);
    const asked = responses.map((count) => {
      for (const { taskId } of tasks.splice(0, count)) reconciler.confirm(taskId);
      const calls = reconciler.flush(() => [], reconciler.dueAt);
      return calls.flatMap((each) => (each.kind === "reconcile" ? each.tasks : [])).length;
    });
    expect(asked).toEqual(expected);
  });
});
