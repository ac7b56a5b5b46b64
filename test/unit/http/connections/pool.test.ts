// Which connection the pool closes, and when.
import { EventEmitter } from "node:events";
import type { Socket } from "node:net";
import { expect, test, vi } from "vitest";
import {
  CONNECTION_PAIR_MS,
  FIRST_REQUEST_TIMEOUT_MS,
  OPEN_FILES_MAX,
  UNAUTHENTICATED_CONNECTIONS_MAX,
} from "../../../../src/http/connections/limits.ts";
import { type Owner, ownerOfClient, ownerOfPorts } from "../../../../src/http/connections/owners.ts";
import { ConnectionPool } from "../../../../src/http/connections/pool.ts";
import { silentLogger } from "../../../../src/kernel/ports.ts";

const ADMIN = ownerOfClient("admin", { role: "admin" });
const member = (namespace: string, name = "kim") =>
  ownerOfClient(name, { role: "member", memberships: [{ namespace }] });
const times = <T>(count: number, make: (i: number) => T) => Array.from({ length: count }, (_, i) => make(i));
const openOf = (sockets: readonly Socket[]) => sockets.filter(({ destroyed }) => !destroyed).length;

class FakeSocket extends EventEmitter {
  destroyed = false;
  destroy(): void {
    this.destroyed = true;
    this.emit("close");
  }
}

/** By default, the pool has 896 files. */
function createPool(openFiles = 1_280) {
  const state = { openFiles, nowMs: 0 };
  const timers = new Map<() => void, number>();
  const after = (delayMs: number, action: () => void) => {
    timers.set(action, state.nowMs + delayMs);
    return { cancel: () => void timers.delete(action) };
  };
  const pool = new ConnectionPool({ monotonicMs: () => state.nowMs, after }, () => state.openFiles);
  const open = (owner?: Owner, remoteAddress = "host-1", localPort = 1) => {
    const socket = Object.assign(new FakeSocket(), { remoteAddress, localPort }) as unknown as Socket;
    pool.admit(socket);
    if (owner !== undefined) pool.assign(socket, owner);
    return socket;
  };
  const advance = (ms: number) => {
    state.nowMs += ms;
    for (const [action, atMs] of timers) if (atMs <= state.nowMs && timers.delete(action)) action();
  };
  return { pool, open, advance, state };
}

test("a source that floods a port loses its oldest unauthenticated connections, and nobody else loses any", () => {
  const { pool, open } = createPool();
  const warn = vi.fn();
  pool.configure({ logger: { ...silentLogger, warn } });
  const others = [open(ADMIN), open(member("bank")), open(undefined, "host-2"), open(undefined, "host-1", 2)];
  const flood = times(2_000, () => open());
  expect([openOf(others), openOf(flood), openOf(flood.slice(-670))]).toEqual([4, 670, 670]);
  expect(pool.usage().closed.share).toBe(1_330);
  expect(warn.mock.calls).toMatchObject([["connections.closed", { source: "host-1", port: 1 }]]);
});

test("a flood from many sources does not displace a new client", () => {
  const { open } = createPool();
  const flood = times(2_000, (i) => open(undefined, `host-${i}`));
  expect([openOf(flood), openOf(flood.slice(-672))]).toEqual([672, 672]);
});

test("all members and sources of a namespace have one share, and its idle connections close before its streams", () => {
  const { pool, open } = createPool();
  const streams = times(20, () => open(member("shop")));
  for (const stream of streams) pool.setProtocol(stream, { isIdle: () => false, explain: vi.fn() });
  const bank = open(member("bank"));
  const idle = times(1_000, (i) => open(member("shop", `user-${i}`), `host-${i % 3}`));
  expect([openOf(streams), openOf(idle), bank.destroyed]).toEqual([20, 92, false]);
});

test("published ports may fill the pool, and then yield to admins and other namespaces", () => {
  const { pool, open } = createPool();
  const shop = times(1_000, (i) => open(ownerOfPorts("shop"), `host-${i}`, i % 50));
  expect(openOf(shop)).toBe(448);
  const admins = times(148, () => open(ADMIN));
  const bank = times(1_000, () => open(ownerOfPorts("bank")));
  expect([openOf(admins), Math.round(openOf(shop) / 10), Math.round(openOf(bank) / 10)]).toEqual([
    148, 15, 15,
  ]);
  expect(openOf(times(1_000, () => open()))).toBeGreaterThanOrEqual(112);
  expect(pool.usage().files).toBeLessThanOrEqual(896);
});

test("50,000 agents from one address fit in 65,536 open files, are never evicted, and leave room for the admin", () => {
  const { pool, open } = createPool(65_536);
  const agents = times(54_000, () => {
    const socket = open();
    return pool.keepForAgent(socket) ? [socket] : [];
  }).flat();
  const admin = open(ADMIN);
  times(10_000, (i) => open(i % 2 === 0 ? undefined : member("shop")));
  expect([agents.length, openOf(agents), openOf([admin, open(ADMIN)])]).toEqual([53_550, 53_550, 2]);
  agents[0]?.destroy();
  expect(pool.keepForAgent(open())).toBe(true);
});

test("the limits follow the limit on open files, up to OPEN_FILES_MAX", () => {
  const { pool, open, state } = createPool(2 * OPEN_FILES_MAX);
  expect(pool.usage().filesMax).toBe(114_464);
  const flood = times(UNAUTHENTICATED_CONNECTIONS_MAX + 1, () => open());
  expect(openOf(flood)).toBe(UNAUTHENTICATED_CONNECTIONS_MAX);
  state.openFiles = 1_280;
  open().destroy();
  expect(openOf(flood)).toBe(671);
  for (const socket of flood) socket.destroy();
  expect(pool.usage().files).toBe(0);
});

test("the deadline spares a connection with a request, and one more of a Mesos client", () => {
  const { pool, open, advance } = createPool();
  const earlier = open();
  advance(CONNECTION_PAIR_MS + 1);
  const [elsewhere, used, subscribed, second, third] = [
    open(undefined, "host-2"),
    open(),
    open(ADMIN),
    open(),
    open(),
  ];
  pool.onRequest(used);
  pool.expectPair(subscribed);
  advance(FIRST_REQUEST_TIMEOUT_MS - 1);
  expect(openOf([elsewhere, third])).toBe(2);
  advance(1);
  expect([openOf([used, subscribed, second]), openOf([earlier, elsewhere, third])]).toEqual([3, 0]);
});
