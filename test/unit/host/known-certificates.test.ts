// Recording client certificates that the cluster has not seen before.
import { expect, test } from "vitest";
import { certificatesAt } from "../../../src/host/known-certificates.ts";
import type { Master } from "../../../src/master/types.ts";
import type { Command } from "../../../src/state/commands.ts";
import { CERTIFICATES_SINCE } from "../../../src/state/migrations/index.ts";

const COMES = { kind: "certificate", id: "c1", name: "kim", role: "admin", expiresAt: 1_000 } as const;

/** The commands that a master submits when a client presents the same certificate twice. */
function toldTo(ready: boolean, format: number): readonly Command["kind"][] {
  const told: Command["kind"][] = [];
  const master = {
    state: () => ({ certificates: new Map(), revokedCertificates: new Map(), format }),
    status: () => ({ ready }),
    submit: ({ kind }: Command) => {
      told.push(kind);
      return new Promise(() => undefined);
    },
  } as unknown as Master;
  const holds = certificatesAt(master);
  expect([holds(COMES), holds(COMES)]).toEqual([true, true]);
  return told;
}

test("records a certificate once, only on the leader and only if the log format supports it", () => {
  expect(toldTo(true, CERTIFICATES_SINCE)).toEqual(["note-certificate"]);
  expect(toldTo(false, CERTIFICATES_SINCE)).toEqual([]);
  expect(toldTo(true, CERTIFICATES_SINCE - 1)).toEqual([]);
});
