// An event of one app does not synchronize the other Swarm services.
import { expect, test } from "vitest";
import { followApps } from "../../../../src/frameworks/docker/swarm/follow-apps.ts";
import { VirtualClock } from "../../raft/support/virtual-clock.ts";

test("an event synchronizes the app that it names, or else all", async () => {
  const clock = new VirtualClock();
  const listeners: ((event: object) => void)[] = [];
  const scheduler = { listen: (listener: (event: object) => void) => void listeners.push(listener) };
  const rounds: string[][] = [];
  followApps({
    clock,
    signal: new AbortController().signal,
    servicesApi: { services: () => scheduler },
    services: {
      synchronize: async (isAffected: (id: string) => boolean) =>
        rounds.push(["/a", "/b"].filter(isAffected)),
    },
  } as never);
  await clock.advance(1);
  for (const event of [{ appId: "/a" }, { runSpecId: "/b" }, { appId: "/other" }, {}]) {
    listeners[0]?.(event);
    await clock.advance(1);
  }
  expect(rounds).toEqual([["/a", "/b"], ["/a"], ["/b"], [], ["/a", "/b"]]);
});
