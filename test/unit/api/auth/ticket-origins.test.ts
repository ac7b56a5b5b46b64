import { expect, test } from "vitest";
import type { Authenticator } from "../../../../src/access/authenticator.ts";
import { TicketOrigins } from "../../../../src/api/auth/ticket-origins.ts";

test("a session outlasts its ticket only on the master that can check the password", async () => {
  const tokens = new Map([["ticket", {}]]);
  const authenticator = {
    findToken: (id: string) => tokens.get(id) ?? null,
    credentials: () => new Map([["kim", { hash: "hash", role: "operator" }]]),
  } as unknown as Authenticator;
  const [issuer, successor] = [new TicketOrigins(authenticator), new TicketOrigins(authenticator)];
  issuer.add("ticket", { kind: "basic", principal: "kim", secret: "sesame" });
  expect(await successor.hasEnded("ticket")).toBe(false);
  tokens.clear();
  expect(await issuer.hasEnded("ticket")).toBe(false);
  expect(await successor.hasEnded("ticket")).toBe(true);
});
