// A replica explains waiting work once for each shape and for all readers, with the same result.
import { expect, it, onTestFinished, vi } from "vitest";
import { reportDemand } from "../../../../src/explain/queue/demand-report.ts";
import { shareExplanations } from "../../../../src/explain/queue/explained-once.ts";
import { Search } from "../../../../src/state/scheduling/victims/search.ts";
import { withOrigin } from "../../../../src/state/visibility/unfiltered.ts";
import { FOREVER, Lab } from "./lab.ts";

it("searches once for all runs of a shape and all readers, and again after a change", async () => {
  const lab = new Lab({ cpus: [4, 4], preemption: true });
  await lab.job("running", FOREVER, { cpus: 3, instances: 2, timeLimitSeconds: 3_600 });
  for (let run = 0; run < 6; run++) await lab.job(`secret${run}`, FOREVER, { role: "b", cpus: 3 });
  const { state } = lab.cluster;
  const stranger = () => withOrigin(state, { state, canViewWork: () => false });
  const explainAll = () =>
    [state, stranger()].map((visible) =>
      [...state.preemption.statements.values()].flatMap(({ frameworkId, demands }) =>
        demands.map((demand) => reportDemand(visible, state.time, frameworkId, demand)),
      ),
    );
  const searches = vi.spyOn(Search.prototype, "placeWithVictims");
  onTestFinished(() => searches.mockRestore());
  const separate = explainAll();
  expect(searches).toHaveBeenCalledTimes(12);
  expect(separate.map((reports) => reports[1]?.queue?.ahead?.name)).toEqual(["secret0", undefined]);

  shareExplanations(state);
  searches.mockClear();
  expect(explainAll()).toEqual(separate);
  // The holder has a search of its own.
  expect(searches).toHaveBeenCalledTimes(2);

  lab.addAgent("new", 4);
  expect(explainAll()[0]?.[0]?.verdict.kind).toBe("fits");
});
