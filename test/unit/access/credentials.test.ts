import { createHash } from "node:crypto";
import { expect, test } from "vitest";
import {
  authenticateSecret,
  parseCredentialLines,
  parseCredentialsJson,
} from "../../../src/access/credentials.ts";

const digest = (text: string): string => createHash("sha256").update(text).digest("hex");
const lines = (...texts: readonly string[]) => texts.map((text, i) => ({ text, number: i + 1 }));

test("parses the line format and the JSON format to the same principals", () => {
  const json = [
    { principal: "web", secret: "s3cret" },
    { principal: "kim", secret: "pa ss", role: "viewer" },
  ];
  for (const file of [
    parseCredentialsJson({ credentials: json }, digest),
    parseCredentialsJson(json, digest),
    parseCredentialLines(lines("web s3cret", "kim\tother viewer"), digest),
  ]) {
    if (!file.ok) throw new Error(file.error);
    expect(authenticateSecret(file.value, "web", "s3cret", digest)).toEqual({
      name: "web",
      isBySecret: true,
    });
    expect(authenticateSecret(file.value, "web", "S3cret", digest)).toBeNull();
    expect(authenticateSecret(file.value, "eve", "s3cret", digest)).toBeNull();
    expect(file.value.get("kim")?.role).toBe("viewer");
  }
});

test.each([
  [parseCredentialLines(lines("web s3cret", "lonely"), digest), "line 2"],
  [parseCredentialLines(lines("web s3cret boss"), digest), "the role must be one of admin"],
  [parseCredentialLines(lines("web s3cret", "web other"), digest), "listed twice"],
  [parseCredentialLines(lines("a:b s3cret"), digest), "not allow a colon"],
  [parseCredentialsJson({}, digest), '"credentials" is missing'],
  [parseCredentialsJson([{ principal: "web", secret: 7 }], digest), "credential 1"],
  [parseCredentialsJson([{ principal: "web", secret: "" }], digest), "its secret is empty"],
])("reports an invalid file without revealing its secrets", (parsed, expectedText) => {
  const error = parsed.ok ? "" : parsed.error;
  expect(error).toContain(expectedText);
  expect(error).not.toMatch(/s3cret|other/);
});

test.each([
  [[], "no credentials"],
  [null, '"credentials" is missing'],
  [[null], "credential 1"],
  [[{ principal: 7, secret: "s3cret" }], "credential 1"],
  [[{ principal: "", secret: "s3cret" }], "its name is empty"],
])("rejects the JSON file %j", (json, message) => {
  expect(parseCredentialsJson(json, digest)).toEqual({ ok: false, error: expect.stringContaining(message) });
});

test("rejects a line with more than three fields", () => {
  expect(parseCredentialLines(lines("web s3cret admin extra"), digest).ok).toBe(false);
});
