// Recording client certificates that the cluster has not seen before.
import { expect, onTestFinished, test, vi } from "vitest";
import { createCertificateCheck } from "../../../../src/host/auth/known-certificates.ts";
import type { Master } from "../../../../src/master/types.ts";
import type { Command } from "../../../../src/state/commands.ts";
import { CERTIFICATES_SINCE } from "../../../../src/state/format.ts";

const CERTIFICATE = { kind: "certificate", id: "c1", name: "kim", role: "admin", expiresAt: 4e12 } as const;

/** The commands that a master submits when a client presents the same certificate twice. */
function submittedCommands(ready: boolean, format: number | (() => number)): readonly Command["kind"][] {
  const submitted: Command["kind"][] = [];
  const master = {
    state: () => ({
      certificates: new Map(),
      revokedCertificates: new Map(),
      format: typeof format === "number" ? format : format(),
    }),
    status: () => ({ ready }),
    submit: ({ kind }: Command) => {
      submitted.push(kind);
      return new Promise(() => undefined);
    },
  } as unknown as Master;
  const isValid = createCertificateCheck(master);
  expect([isValid(CERTIFICATE), isValid(CERTIFICATE)]).toEqual([true, true]);
  return submitted;
}

test("records a certificate once, only on the leader and only if the log format supports it", () => {
  expect(submittedCommands(true, CERTIFICATES_SINCE)).toEqual(["note-certificate"]);
  expect(submittedCommands(false, CERTIFICATES_SINCE)).toEqual([]);
  expect(submittedCommands(true, CERTIFICATES_SINCE - 1)).toEqual([]);
});

test("records a certificate that was presented before the leader raised the format", () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  let format = CERTIFICATES_SINCE - 1;
  const submitted = submittedCommands(true, () => format);
  vi.advanceTimersByTime(5_000);
  expect(submitted).toEqual([]);
  format = CERTIFICATES_SINCE;
  vi.advanceTimersByTime(5_000);
  expect(submitted).toEqual(["note-certificate"]);
});
