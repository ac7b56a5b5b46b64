// An app and a pod that ask for the same have the same settings.
import { expect, test } from "vitest";
import { settingsOf } from "../../../../../src/frameworks/services/core/settings/settings.ts";
import { app, pod } from "../placement/samples.ts";

test.each([
  [
    {},
    {
      rollout: { canaries: 0, rollbackMs: undefined, updateDelayMs: 0 },
      restart: undefined,
      pinsImages: true,
    },
  ],
  [
    { TEPUI_CANARY: "2", TEPUI_PROMOTE_AFTER_SECONDS: "1m" },
    { rollout: { canaries: 2, promoteAfterSeconds: 60 } },
  ],
  [{ TEPUI_ROLLBACK_AFTER_SECONDS: "5m" }, { rollout: { rollbackMs: 300_000 } }],
  [{ TEPUI_ROLLBACK_AFTER_SECONDS: "soon" }, { rollout: { rollbackMs: undefined } }],
  [{ TEPUI_UPDATE_DELAY_SECONDS: "0.5" }, { rollout: { updateDelayMs: 500 } }],
  [{ TEPUI_RESTART_ATTEMPTS: "3" }, { restart: { condition: "any", attemptsMax: 3, concurrency: Infinity } }],
  [
    { TEPUI_EVERY_AGENT: "true", TEPUI_INGRESS: "true" },
    { isOnEveryAgent: true, hasIngress: true },
  ],
  [
    { TEPUI_PIN_IMAGE: "off", TEPUI_IMAGE_HEALTHCHECK: "no" },
    { pinsImages: false, usesImageCheck: false },
  ],
  [
    { TEPUI_PRIORITY: "-2", TEPUI_HANDOVER_SECONDS: "7" },
    { priority: -2, handoverSeconds: 7 },
  ],
  [{ TEPUI_SHUTDOWN_DELAY_SECONDS: "1h" }, { shutdownDelayMs: 600_000 }],
])("the labels %j", (labels, expected) => {
  for (const spec of [app({ labels }), pod({ labels })]) expect(settingsOf(spec)).toMatchObject(expected);
});

test("an app behind the ingress has a shutdown delay, unless its updates stop an instance first", () => {
  const labels = { TEPUI_INGRESS: "true" };
  const delayOf = (fields: Parameters<typeof app>[0]) => settingsOf(app(fields)).shutdownDelayMs;
  expect(delayOf({})).toBe(0);
  expect(delayOf({ labels })).toBe(1_000);
  expect(delayOf({ labels: { ...labels, "traefik.enable": "true" } })).toBe(5_000);
  expect(delayOf({ labels: { ...labels, TEPUI_SHUTDOWN_DELAY_SECONDS: "0" } })).toBe(0);
  expect(delayOf({ labels, upgradeStrategy: { minimumHealthCapacity: 0, maximumOverCapacity: 0 } })).toBe(0);
});

test("the fields of an app and of a pod", () => {
  const upgrade = { minimumHealthCapacity: 0.5, maximumOverCapacity: 0 };
  const shared = { priority: 3, labels: { TEPUI_PRIORITY: "9" } };
  const specs = [
    app({ ...shared, upgradeStrategy: upgrade, backoffSeconds: 2, killSelection: "OLDEST_FIRST" }),
    pod({ ...shared, scheduling: { upgrade, backoff: { backoff: 2 }, killSelection: "OLDEST_FIRST" } }),
  ];
  for (const spec of specs)
    expect(settingsOf(spec)).toMatchObject({
      upgrade,
      backoff: { ms: 2_000 },
      isOldestFirst: true,
      priority: 3,
    });
});
