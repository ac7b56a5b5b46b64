// Passes kube-scheduler's extender requests to the framework's leader. Requests and responses can be lost.
import type { EventLoop, Incarnation } from "../../../src/testkit/virtual/event-loop.ts";
import type { ApiServer } from "../../actors/kubernetes/api-server.ts";
import type { Extender } from "../../actors/kubernetes/kube-scheduler.ts";
import type { SimDriver } from "../../processes/kubernetes-machine.ts";

const LATENCY_US = 1_000;
/** How soon kube-scheduler notices that the leader's term has ended. */
const POLL_US = 500_000;
/** The extender's `httpTimeout`. */
const TIMEOUT_US = 30_000_000;

export function createGateway(
  loop: EventLoop,
  api: ApiServer,
  leader: () => SimDriver | undefined,
): Extender {
  const call = <Result>(request: (driver: SimDriver) => Promise<Result>): Promise<Result> => {
    const driver = api.isAvailable && !api.isFaulty() ? leader() : undefined;
    const life: Incarnation = { name: "gateway", alive: true };
    const deadline = loop.now + TIMEOUT_US;
    return new Promise<Result>((resolve, reject) => {
      const lose = (): void => reject(new Error("no response"));
      const poll = (): unknown =>
        driver?.life.alive === true && loop.now < deadline ? loop.schedule(POLL_US, life, poll) : lose();
      loop.schedule(LATENCY_US, life, poll);
      if (driver === undefined) return;
      loop.schedule(LATENCY_US, driver.life, () =>
        request(driver).then((result) => (api.isFaulty() ? lose() : resolve(result)), reject),
      );
    }).finally(() => {
      life.alive = false;
    });
  };
  return {
    filter: (pod, nodeNames) => call((driver) => driver.filter(pod, nodeNames)),
    bind: (pod, nodeName) => call((driver) => driver.bind(pod, nodeName)),
  };
}
