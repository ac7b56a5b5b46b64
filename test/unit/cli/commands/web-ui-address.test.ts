// The web UI address that `tepui up` prints must work in a browser regardless of which master leads.
import { expect, test } from "vitest";
import { BLOCKED_PORTS, webUiUrl } from "../../../../src/cli/commands/dev/web-ui-address.ts";

const MASTERS = [5050, 5060, 5070].map((port) => `127.0.0.1:${port}`);

test("avoids the leader and the ports that browsers block", () => {
  const ports = MASTERS.map((leader) => new URL(webUiUrl(MASTERS, leader)).port);
  expect(ports).toEqual(["5070", "5050", "5050"]);
});

test("falls back to the leader if no other master is usable", () => {
  expect(webUiUrl(MASTERS.slice(0, 2), "127.0.0.1:5050")).toBe("http://127.0.0.1:5050/ui/");
});

test("Node's fetch, which follows the same standard, blocks each of those ports before connecting", async () => {
  const dispatcher = {
    dispatch() {
      throw new Error("it dials");
    },
  };
  const reasonAt = (port: number) =>
    fetch(`http://127.0.0.1:${port}`, { dispatcher } as never).catch(({ cause }) => cause.message);
  expect(new Set(await Promise.all(BLOCKED_PORTS.map(reasonAt)))).toEqual(new Set(["bad port"]));
  expect(await reasonAt(5050)).toBe("it dials");
});
