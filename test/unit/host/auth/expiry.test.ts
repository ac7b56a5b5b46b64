import { expect, onTestFinished, test, vi } from "vitest";
import { principalFromClaims } from "../../../../src/access/claims.ts";
import { newJwtKey, signJwt, verifyJwt, withJwtCache } from "../../../../src/host/auth/jwt.ts";
import { nodeClock } from "../../../../src/host/node/clock.ts";
import { asMillis } from "../../../../src/kernel/ids.ts";

test("an expired JSON Web Token stays expired when the wall clock is set back", async () => {
  vi.useFakeTimers({ toFake: ["Date", "performance"] });
  onTestFinished(() => void vi.useRealTimers());
  const key = newJwtKey();
  const clock = { ...nodeClock, monotonicMs: () => asMillis(performance.now()) };
  const authenticate = withJwtCache(async (text) => {
    const claims = await verifyJwt(text, key);
    return claims && principalFromClaims(claims);
  }, clock);
  const newToken = () => signJwt({ sub: "kim", exp: Math.floor(Date.now() / 1_000) + 40 }, key);
  const token = await newToken();
  expect(await authenticate(token)).toMatchObject({ name: "kim" });
  vi.advanceTimersByTime(120_000);
  vi.setSystemTime(Date.now() - 3_600_000);
  expect(await authenticate(token)).toBeNull();
  expect(await authenticate(await newToken())).toMatchObject({ name: "kim" });
});
