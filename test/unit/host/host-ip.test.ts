// The addresses that agents and masters advertise.
import { expect, test } from "vitest";
import { advertisedIp, resolveHostIp } from "../../../src/host/net/host-ip.ts";

/** Too long for a DNS label, so no query is sent. */
const NOWHERE = "x".repeat(64);

test("an agent advertises the configured address, else its listen address, else a detected one", async () => {
  expect(await advertisedIp("10.0.0.7", "0.0.0.0")).toBe("10.0.0.7");
  expect(await advertisedIp(undefined, "::1")).toBe("::1");
  for (const any of ["0.0.0.0", "::"]) expect(await advertisedIp(undefined, any)).toBeNull();
  expect(["127.0.0.1", "::1"]).toContain(await advertisedIp(undefined, "localhost"));
  await expect(advertisedIp(NOWHERE, "::")).rejects.toThrow("set one with --ip");
});

test("a master advertises the address of its host name, if it resolves", async () => {
  expect(await resolveHostIp("fd00::1")).toEqual({ ip: "fd00::1" });
  expect(["127.0.0.1", "::1"]).toContain((await resolveHostIp("localhost")).ip);
  expect(await resolveHostIp(NOWHERE)).toEqual({});
});
