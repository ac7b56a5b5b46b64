// Authentication: which principal a credential resolves to, and the responses to a missing or invalid one.
import { createHash } from "node:crypto";
import { expect, test } from "vitest";
import {
  type Authenticator,
  authenticate,
  type PresentedCredential,
} from "../../../src/access/authenticator.ts";
import { principalFromClaims } from "../../../src/access/claims.ts";
import { parseCredentialsJson } from "../../../src/access/credentials.ts";
import { authenticateRequest, findDenial, type RequestCredential } from "../../../src/access/gate.ts";
import { generateToken } from "../../../src/access/tokens.ts";
import { seededRandom } from "../../../src/kernel/random.ts";

const digest = (text: string): string => createHash("sha256").update(text).digest("hex");
const TOKEN = generateToken(seededRandom(1), digest);
const TICKET = generateToken(seededRandom(2), digest);
const UNKNOWN_ROLE_TOKEN = generateToken(seededRandom(3), digest);
const TOKENS = new Map([
  [TOKEN.id, { principal: "ci", role: "operator", hash: TOKEN.hash }],
  [TICKET.id, { principal: "kim", role: null, hash: TICKET.hash, onlyAt: "a1" }],
  [UNKNOWN_ROLE_TOKEN.id, { principal: "ci", role: "auditor", hash: UNKNOWN_ROLE_TOKEN.hash }],
]);

const local: Authenticator = {
  digest,
  credentials: () => {
    const list = [
      { principal: "web", secret: "s3cret" },
      { principal: "odd", secret: TOKEN.text },
    ];
    const parsed = parseCredentialsJson(list, digest);
    return parsed.ok ? parsed.value : new Map();
  },
  findToken: (id) => TOKENS.get(id) ?? null,
  isCertificateValid: ({ id }) => id !== "revoked",
  verifyJwt: async (token) => (token === "a.signed.jwt" ? { name: "lee" } : null),
};

const basic = (principal: string, secret: string): PresentedCredential => ({
  kind: "basic",
  principal,
  secret,
});
const bearer = (token: string): PresentedCredential => ({ kind: "bearer", token });
const certificate = (id: string): PresentedCredential => ({
  kind: "certificate",
  id,
  name: "a1",
  role: "agent",
  expiresAt: 1,
});
const CI = { name: "ci", role: "operator", tokenId: TOKEN.id };

test.each([
  ["a password", basic("web", "s3cret"), { name: "web", isBySecret: true }],
  ["a wrong password", basic("web", "wrong"), null],
  ["a password that looks like a token", basic("odd", TOKEN.text), { name: "odd", isBySecret: true }],
  ["a token", bearer(TOKEN.text), CI],
  ["a token pasted as the password", basic("anyone", ` ${TOKEN.text}\n`), CI],
  ["a token with a wrong secret", bearer(`tepui_${TOKEN.id}_${"0".repeat(64)}`), null],
  ["a truncated token", bearer(TOKEN.text.slice(0, -1)), null],
  ["a token with an unknown role", bearer(UNKNOWN_ROLE_TOKEN.text), null],
  ["a ticket", bearer(TICKET.text), { name: "kim", tokenId: TICKET.id, onlyAt: "a1" }],
  ["a JWT", bearer("a.signed.jwt"), { name: "lee" }],
  ["a JWT as the password", basic("lee", "a.signed.jwt"), null],
  ["a certificate", certificate("valid"), { name: "a1", role: "agent", certificateId: "valid" }],
  ["a revoked certificate", certificate("revoked"), null],
])("resolves %s", async (_, credential, expected) => {
  expect(await authenticate(local, credential)).toStrictEqual(expected);
});

test("uses the fallback only for credentials that are not known locally", async () => {
  const chained: Authenticator = { ...local, authenticateRemotely: async () => ({ name: "remote" }) };
  expect(await authenticate(chained, bearer(TOKEN.text))).toEqual(CI);
  expect(await authenticate(chained, basic("eve", "other"))).toEqual({ name: "remote" });
  expect(await authenticate(chained, certificate("revoked"))).toBeNull();
});

test.each<[RequestCredential, string]>([
  ["missing", "requires authentication"],
  ["expired-certificate", "certificate or its CA has expired"],
  ["malformed", "neither Basic nor Bearer"],
  [basic("web", "wrong"), "unknown, expired or revoked"],
])("responds with 401 to %j, unless authentication is optional", async (credential, message) => {
  expect(await authenticateRequest(local, credential, true)).toMatchObject({
    isAccepted: false,
    denial: { status: 401, text: expect.stringContaining(message) },
  });
  expect(await authenticateRequest(local, credential, false)).toEqual({ isAccepted: true, principal: null });
});

test.each([
  [{ name: "kim" }, { user: "root", id: "c1" }, "'kim' is not authorized for run_tasks on 'root': "],
  [{ name: "kim" }, { id: "c1" }, "'kim' is not authorized for run_tasks on 'c1': "],
  [null, {}, "An anonymous client is not authorized for run_tasks: "],
])("a 403 response names the principal %j and the object %j", (principal, object, message) => {
  const denial = findDenial({ permissive: false, rules: new Map() }, principal, [
    { permission: "run_tasks", object },
  ]);
  expect(denial).toEqual({ status: 403, text: expect.stringContaining(message) });
});

test.each([
  [{ sub: "kim" }, { name: "kim" }],
  [
    { sub: "kim", role: "viewer" },
    { name: "kim", role: "viewer" },
  ],
  [{ sub: "kim", role: "root" }, null],
  [{ sub: "" }, null],
  [
    { fid: "f", eid: "e", cid: "c" },
    { name: "e", executor: { frameworkId: "f", executorId: "e", containerId: "c" } },
  ],
  [{ eid: "e", cid: "c" }, null],
  [{ fid: "f", cid: "c" }, null],
  [{ fid: "f", eid: "e" }, null],
])("maps the JWT claims %j to %j", (claims, expected) => {
  expect(principalFromClaims(claims)).toEqual(expected);
});
