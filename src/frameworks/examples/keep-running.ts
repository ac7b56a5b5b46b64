// Keeps a fixed number of copies of a command running, and replaces every task that terminates.
import { amountOf, Framework, hasEnded, type Offer, taskInfo } from "../sdk/index.ts";

export async function keepRunning(masters: string, copies: number, command: string, idFile: string) {
  // Offers are suppressed until reconciliation. `idFile` holds the framework id across restarts.
  const framework = new Framework({ masters, name: "keep-running", idFile, suppressedRoles: ["*"] });
  const running = new Set<string>();
  async function handleOffer(offer: Offer): Promise<void> {
    const fits = amountOf(offer, "cpus") >= 0.1 && amountOf(offer, "mem") >= 32;
    if (running.size >= copies || !fits) return framework.decline([offer], 3_600);
    const id = `copy-${crypto.randomUUID()}`;
    running.add(id);
    const task = taskInfo(id, { id, cpus: 0.1, mem: 32, command }, offer);
    await framework.accept([offer], [{ type: "LAUNCH", launch: { task_infos: [task] } }], 0);
  }

  framework.on("offers", async (offers) => void (await Promise.all(offers.map(handleOffer))));
  framework.on("update", async (status) => {
    if (!hasEnded(status)) running.add(status.task_id.value);
    else if (running.delete(status.task_id.value)) await framework.revive();
  });
  framework.on("subscribed", async () => {
    if (running.size > 0) await framework.reconcile([...running]); // recent launches may have been lost
    await framework.reconcile(); // finds the tasks of an earlier run
    await framework.revive();
    framework.setDemand(() => [{ resources: { cpus: 0.1, mem: 32 }, count: copies - running.size }]);
  });
  await framework.start();
  return framework;
}
