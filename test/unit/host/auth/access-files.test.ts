import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { watchAccessFiles } from "../../../../src/host/auth/access-files.ts";
import { parseCredentialFile } from "../../../../src/host/auth/credential-file.ts";
import { watchFile } from "../../../../src/host/config/watched-file.ts";
import { silentLogger } from "../../../../src/kernel/ports.ts";

async function tempDir(): Promise<string> {
  const path = await mkdtemp(join(tmpdir(), "tepui-access-"));
  onTestFinished(() => rm(path, { recursive: true }));
  return path;
}

test("reads hand-edited and Windows files, and reports errors without quoting secrets", async () => {
  const dir = await tempDir();
  const credentials = join(dir, "credentials");
  const acls = '{ /* all */ "run_tasks": [{principals: "ANY", users: "ANY"},], }';
  await writeFile(credentials, "\ufeff# people\r\nkim  s3cret admin\r\n\r\n");
  const files = await watchAccessFiles({ credentials, acls }, silentLogger);
  onTestFinished(() => files.stop());
  expect([...files.credentials().keys()]).toEqual(["kim"]);
  expect(files.acls()?.rules.size).toBe(1);

  await writeFile(credentials, '{"credentials": [{"principal": "kim", "secret": "s3cret" oops]}');
  const wrong = watchAccessFiles({ credentials }, silentLogger).catch((error: Error) => error.message);
  expect(await wrong).toBe(`${credentials}: invalid JSON`);
});

test("reloads a changed file, and keeps the previous content if it is invalid", async () => {
  const path = join(await tempDir(), "number");
  await writeFile(path, "1");
  const logged: unknown[] = [];
  const error = (_event: string, { reason }: Readonly<Record<string, unknown>> = {}): void =>
    void logged.push(reason);
  const parse = (text: string): number => {
    if (/\d/.test(text)) return Number(text);
    throw new Error("no number");
  };
  const watched = await watchFile(path, parse, { ...silentLogger, error }, 5);
  onTestFinished(() => watched.stop());
  await writeFile(path, "2");
  await expect.poll(() => watched.content(), { timeout: 20_000 }).toBe(2);
  await writeFile(path, "two");
  await expect.poll(() => logged, { timeout: 20_000 }).toContain("no number");
  expect(watched.content()).toBe(2);
  await writeFile(path, "3");
  await expect.poll(() => watched.content(), { timeout: 20_000 }).toBe(3);
});

test.each([
  ["agents s3cret\n", { kind: "basic", principal: "agents", secret: "s3cret" }],
  ['{"principal": "agents", "secret": "s3cret"}', { kind: "basic", principal: "agents", secret: "s3cret" }],
  ["tepui_00000000_11\n", { kind: "bearer", token: "tepui_00000000_11" }],
])("parses a credential file: %s", async (text, credential) => {
  expect(await parseCredentialFile(text)).toEqual(credential);
  await expect(parseCredentialFile(`${text} and more s3cret`)).rejects.toThrow(/^(?!.*s3cret)/);
});
