import { generateKeyPairSync } from "node:crypto";
import { SignJWT } from "jose";
import { expect, test } from "vitest";
import { executorClaims, principalFromClaims } from "../../../../src/access/claims.ts";
import { authenticateToken } from "../../../../src/access/tokens.ts";
import { newJwtKey, parseJwtKey, signJwt, verifyJwt } from "../../../../src/host/auth/jwt.ts";

test("a token is valid only with its signing key and until it expires", async () => {
  const key = parseJwtKey("shared secret\n");
  const sign = (seconds: number) =>
    new SignJWT({ sub: "kim", role: "viewer" })
      .setProtectedHeader({ alg: "HS256" })
      .setExpirationTime(Math.floor(Date.now() / 1_000) + seconds)
      .sign(Buffer.from("shared secret"));
  const claims = await verifyJwt(await sign(3_600), key);
  expect(claims === null ? null : principalFromClaims(claims)).toEqual({ name: "kim", role: "viewer" });
  expect(await verifyJwt(await sign(-3_600), key)).toBeNull();
  expect(await verifyJwt(await sign(3_600), newJwtKey())).toBeNull();
  expect(await verifyJwt("no token", key)).toBeNull();
});

test("a public key verifies its private key's tokens and cannot be used as a signing secret", async () => {
  const { publicKey, privateKey } = generateKeyPairSync("ed25519");
  const pem = publicKey.export({ type: "spki", format: "pem" }).toString();
  const key = parseJwtKey(pem);
  const token = await new SignJWT({ sub: "kim" }).setProtectedHeader({ alg: "EdDSA" }).sign(privateKey);
  expect(await verifyJwt(token, key)).toEqual({ sub: "kim" });
  const forged = await new SignJWT({ sub: "kim" })
    .setProtectedHeader({ alg: "HS256" })
    .sign(Buffer.from(pem));
  expect(await verifyJwt(forged, key)).toBeNull();
  await expect(signJwt({ sub: "kim" }, key)).rejects.toThrow("public key");
});

test("an executor token names its container and no principal", async () => {
  const key = newJwtKey();
  const claims = await verifyJwt(await signJwt(executorClaims("f", "e", "c"), key), key);
  expect(claims === null ? null : principalFromClaims(claims)?.executor).toEqual({
    frameworkId: "f",
    executorId: "e",
    containerId: "c",
  });
  expect(principalFromClaims({ role: "admin" })).toBeNull();
});

test("a public key in another format is not accepted as a shared secret", () => {
  const { publicKey, privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const jwk = publicKey.export({ format: "jwk" });
  const wrong = [
    JSON.stringify({ keys: [jwk] }),
    JSON.stringify(jwk, null, 2),
    "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIB kim@example\n",
    "ecdsa-sha2-nistp256 AAAAE2VjZHNh kim@example",
    "---- BEGIN SSH2 PUBLIC KEY ----\nAAAA\n---- END SSH2 PUBLIC KEY ----\n",
    "-----BEGIN TRUSTED CERTIFICATE-----\nAAAA\n-----END TRUSTED CERTIFICATE-----\n",
    privateKey.export({ type: "pkcs8", format: "pem" }).toString(),
  ];
  for (const text of wrong) expect(() => parseJwtKey(text)).toThrow("PEM");
});

test("an unknown role grants no more than a known one", () => {
  for (const role of ["veiwer", ["viewer"], ""]) expect(principalFromClaims({ sub: "kim", role })).toBeNull();
  const known = { principal: "kim", role: "auditor", hash: "b".repeat(64) };
  const token = `tepui_${"a".repeat(8)}_${"b".repeat(64)}`;
  expect(authenticateToken(token, () => known, String)).toBeNull();
  expect(authenticateToken(token, () => ({ ...known, role: null }), String)).toMatchObject({ name: "kim" });
});
