// Precedence of settings (flag, environment, settings file, default) and their validation.
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Command } from "commander";
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { serviceSettings } from "../../../../src/cli/flags/client-settings.ts";
import { domainSetting, mastersSetting } from "../../../../src/cli/flags/common-settings.ts";
import { withNamespace } from "../../../../src/cli/flags/namespace-scope.ts";
import {
  positiveNumber,
  type Setting,
  wholeNumber,
  withSettings,
} from "../../../../src/cli/flags/settings.ts";
import { parseListedRoles } from "../../../../src/host/config/listed-roles.ts";

const settings: readonly Setting[] = [
  mastersSetting,
  { flags: "--member <name>", description: "", default: ["a,1"], separator: ";" },
  { flags: "--port <n>", description: "", default: 1, parse: wholeNumber(0, 100) },
  { flags: "--log-level <level>", description: "", default: "info", choices: ["info", "warn"] },
  { flags: "--once", description: "" },
  { flags: "--work-dir <path>", description: "" },
  domainSetting,
  { flags: "--resources <text>", description: "", joiner: ";", file: "lines" },
  { flags: "--filter-gpu <boolean>", description: "", choices: ["true", "false"], default: "true" },
  { flags: "--weights <role=weight>", description: "", separator: ",", file: "lines" },
  { flags: "--roles <names>", description: "", joiner: ",", file: "lines", parse: checkedRoles },
];

function checkedRoles(text: string): string {
  parseListedRoles(text);
  return text;
}

let dir: string;

beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), "settings-"));
});

afterEach(async () => {
  await rm(dir, { recursive: true });
  for (const name of Object.keys(process.env)) {
    if (name.startsWith("TEPUI_")) delete process.env[name];
  }
});

async function config(content: unknown): Promise<string> {
  return writeTempFile("config.json", typeof content === "string" ? content : JSON.stringify(content));
}

async function writeTempFile(name: string, content: string | Uint8Array): Promise<string> {
  const file = join(dir, name);
  await writeFile(file, content);
  return file;
}

/** Returns the settings that a command receives for these arguments. @throws CommanderError */
async function parseSettings(...args: string[]): Promise<Record<string, unknown>> {
  let flags: Record<string, unknown> = {};
  const command = new Command("test").exitOverride().configureOutput({ writeErr: () => undefined });
  withSettings(command, settings).action((parsed: Record<string, unknown>) => {
    flags = parsed;
  });
  await command.parseAsync(args, { from: "user" });
  return flags;
}

test("a flag overrides the environment, which overrides the file, which overrides the default", async () => {
  expect(await parseSettings()).toMatchObject({ port: 1, logLevel: "info" });
  const file = await config({ port: 2, "log-level": "warn" });
  expect(await parseSettings("--config", file)).toMatchObject({ port: 2, logLevel: "warn" });
  process.env.TEPUI_CONFIG = file;
  process.env.TEPUI_PORT = "3";
  expect(await parseSettings()).toMatchObject({ port: 3, logLevel: "warn" });
  expect(await parseSettings("--port", "4", "--log-level", "info")).toMatchObject({
    port: 4,
    logLevel: "info",
  });
});

test("lists accept repeated flags and separators, and any value replaces the default", async () => {
  expect(await parseSettings()).toMatchObject({ master: ["127.0.0.1:5050"], member: ["a,1"] });
  expect(await parseSettings("--master", "a:1,b:2", "--master", "c:3")).toMatchObject({
    master: ["a:1", "b:2", "c:3"],
  });
  expect(await parseSettings("--member", "a,1", "--member", "b,2;c,3")).toMatchObject({
    member: ["a,1", "b,2", "c,3"],
  });
  process.env.TEPUI_MASTER = "d:4,e:5";
  expect(await parseSettings()).toMatchObject({ master: ["d:4", "e:5"] });
  expect(await parseSettings("--master", "f:6")).toMatchObject({ master: ["f:6"] });
});

test("lists in the file can be arrays or strings", async () => {
  const list = await config({ master: ["a:1", "b:2"], member: "a,1;b,2" });
  expect(await parseSettings("--config", list)).toMatchObject({
    master: ["a:1", "b:2"],
    member: ["a,1", "b,2"],
  });
});

test("boolean settings accept yes and no values in the environment and the file", async () => {
  expect((await parseSettings()).once).toBeUndefined();
  for (const [text, value] of [
    ["true", true],
    ["1", true],
    [" TRUE ", true],
    ["yes", true],
    ["false", false],
    ["No", false],
    ["0", false],
  ] as const) {
    process.env.TEPUI_ONCE = text;
    expect((await parseSettings()).once, text).toBe(value);
  }
  process.env.TEPUI_WORK_DIR = "/srv/agent\r";
  await expect(parseSettings()).rejects.toThrow(/TEPUI_WORK_DIR.*Windows line endings/s);
  delete process.env.TEPUI_WORK_DIR;
  process.env.TEPUI_ONCE = "perhaps";
  await expect(parseSettings()).rejects.toThrow('TEPUI_ONCE "perhaps": It must be true or false');
  process.env.TEPUI_ONCE = "false";
  expect((await parseSettings("--once")).once).toBe(true);
  delete process.env.TEPUI_ONCE;
  expect((await parseSettings("--config", await config({ once: true }))).once).toBe(true);
  expect((await parseSettings("--config", await config({ once: false }))).once).toBe(false);
});

const CLEAN = {
  port: 7,
  master: ["a:1", "[::1]:5050"],
  "log-level": "warn",
  once: true,
  "work-dir": "/srv/zürich",
};
const HAND_WRITTEN = `// Settings of the agent, "port": 9 among them
{
  port: " 7 ", /* "once": false */
  'MASTER': "http://A:1/ , ::1",
  "log_level": 'WARN',
  --once--: "Yes",
  "workDir": "/srv/zürich",
  "resources": null,
}
`.replace("--once--", '"--once"');
const utf16 = (text: string): Buffer => Buffer.from(`\ufeff${text}`, "utf16le");

test.each([
  [
    "with a byte order mark and Windows line endings",
    Buffer.from(`\ufeff${HAND_WRITTEN.replaceAll("\n", "\r\n")}`),
  ],
  ["in UTF-16", utf16(HAND_WRITTEN)],
  ["in big-endian UTF-16", utf16(HAND_WRITTEN).swap16()],
  ["in UTF-16 without a byte order mark", utf16(HAND_WRITTEN).subarray(2)],
  ["with comments and inconsistent spelling", Buffer.from(HAND_WRITTEN)],
])("a file saved %s is parsed like a clean one", async (_, content) => {
  const expected = { ...(await parseSettings("--config", await config(CLEAN))) };
  expect(expected).toMatchObject({ port: 7, master: ["a:1", "[::1]:5050"], workDir: "/srv/zürich" });
  expect(await parseSettings("--config", await writeTempFile("config.json", content))).toEqual(expected);
});

test("string settings accept booleans, numbers, arrays and objects in the file", async () => {
  const domain = { fault_domain: { region: { name: "eu" }, zone: { name: "eu-1" } } };
  const cpus = [{ name: "cpus", type: "SCALAR", scalar: { value: 2 } }];
  const file = await config({
    "work-dir": 7,
    "filter-gpu": false,
    domain,
    resources: cpus,
    roles: ["a", "b"],
  });
  expect(await parseSettings("--config", file)).toMatchObject({
    workDir: "7",
    filterGpu: "false",
    domain: JSON.stringify(domain),
    resources: JSON.stringify(cpus),
    roles: "a,b",
  });
  expect(await parseSettings("--config", await config({ resources: ["cpus:2", "mem:1"] }))).toMatchObject({
    resources: "cpus:2;mem:1",
  });
});

test("long values can be read from separate files, as lines or JSON", async () => {
  const lines = await writeTempFile(
    "resources",
    "# of this rack\r\n\r\n cpus:2; \r\nmem:1024;disk:5 # MB\r\n",
  );
  const json = await writeTempFile("resources.json", '\ufeff// all\n[{"name": "cpus",},]');
  const weights = await writeTempFile("weights", utf16("dev=2\nweb=1,ops=3\n"));
  const domain = await writeTempFile(
    "domain.json",
    '{"fault_domain": {"region": "eu", "zone": "z",}} // here',
  );
  const read = await parseSettings(
    "--resources",
    lines,
    "--weights",
    `file://${weights}`,
    "--domain",
    domain,
  );
  expect(read).toMatchObject({
    resources: "cpus:2;mem:1024;disk:5",
    weights: ["dev=2", "web=1", "ops=3"],
    domain: '{"fault_domain":{"region":"eu","zone":"z"}}',
  });
  process.env.TEPUI_RESOURCES = ` file://${json} `;
  expect(await parseSettings("--weights", "dev=2")).toMatchObject({
    resources: '[{"name":"cpus"}]',
    weights: ["dev=2"],
  });
  const empty = await writeTempFile("none", "\ufeff\r\n# to come\r\n");
  await expect(parseSettings("--resources", empty)).rejects.toThrow(/--resources.*none is empty/);
  const roles = await writeTempFile("roles", "eng\n\nops dev\n");
  await expect(parseSettings("--roles", roles)).rejects.toThrow(/--roles <names>.*roles:3: .*ops dev/);
  await expect(parseSettings("--domain", "no-such-file")).rejects.toThrow(
    /--domain.*cannot read the file: ENOENT/,
  );
});

test.each([
  ["an unknown setting", '{\n\n"porrt": 1}', /config.json:3: unknown setting "porrt"; did you mean "port"\?/],
  [
    "an unknown setting without a close match",
    { colour: 1 },
    /unknown setting "colour"; valid settings: .*port/,
  ],
  [
    "a setting in two spellings",
    '{"work-dir": "a",\n"workDir": "b"}',
    /:2: "work-dir" is set more than once/,
  ],
  ["a value out of range", '{"once": 1,\n"port": 101}', /:2: "port": .*whole number from 0 to 100/],
  ["an invalid choice", { "log-level": "loud" }, /"log-level".*info, warn/],
  ["a list for a single-valued setting", { port: [1, 2] }, /must be a single value/],
  ["a non-boolean value for a boolean setting", { once: "perhaps" }, /true or false/],
  ["an object", { "work-dir": {} }, /string or a number/],
  ["an invalid address", '{\n"master": "a:b"}', /:2: "master": "a:b" is not an address/],
  ["a top-level array", [], /must contain a JSON object/],
  ["invalid JSON", '{"port": 1\n"once": true}', /config.json:2: invalid JSON: invalid character/],
])("rejects a file with %s", async (_, content, message) => {
  await expect(parseSettings("--config", await config(content))).rejects.toThrow(message);
});

test("rejects a file in a legacy encoding and reports the line", async () => {
  const latin = Buffer.from('{"port": 1,\n"work-dir": "/srv/zürich"}', "latin1");
  await expect(parseSettings("--config", await writeTempFile("c.json", latin))).rejects.toThrow(
    /c.json:2: not UTF-8/,
  );
});

test("rejects a missing file", async () => {
  await expect(parseSettings("--config", join(dir, "none.json"))).rejects.toThrow(/ENOENT/);
});

test("parses numbers strictly", () => {
  const port = wholeNumber(1, 9);
  expect(port("7")).toBe(7);
  expect(port(" 7\t")).toBe(7);
  for (const text of ["0", "10", "1.5", "1e0", "-1", "", "1 1", "x"])
    expect(() => port(text), text).toThrow();
  expect(positiveNumber("0.125")).toBe(0.125);
  for (const text of ["0", "0.0001", "-1", "1e3", "", "x", "Infinity"]) {
    expect(() => positiveNumber(text), text).toThrow();
  }
});

test("the help shows every default, including descriptive ones", () => {
  const help = withSettings(new Command("test"), [
    { flags: "--port <n>", description: "where", default: 1 },
    { flags: "--role <role>", description: "whose", defaultText: "that of the services" },
  ]).helpInformation();
  expect(help).toContain("(default: 1,");
  expect(help.replaceAll(/\s+/g, " ")).toContain("whose (default: that of the services)");
});

/** Nothing is called, because the command has `--services` and the default master. */
async function parseServiceFlags(...args: string[]): Promise<Record<string, unknown>> {
  vi.stubEnv("XDG_CONFIG_HOME", dir);
  onTestFinished(() => void vi.unstubAllEnvs());
  const command = new Command("test").exitOverride().configureOutput({ writeErr: () => undefined });
  withNamespace(withSettings(command, serviceSettings)).action(() => undefined);
  return (await command.parseAsync(args, { from: "user" })).opts();
}

test("a settings file can select the namespace", async () => {
  const file = await config({ services: "a:1", namespace: "Shop" });
  expect(await parseServiceFlags("--config", file)).toMatchObject({ namespace: "shop" });
  delete process.env.TEPUI_MASTER;
  expect(await parseServiceFlags("--config", file, "--namespace", "bank")).toMatchObject({
    namespace: "bank",
  });
});

test("an https:// address works with the cluster's CA, and never falls back to clear text", async () => {
  const args = ["--services", "HTTPS://a:5059/,b"];
  await expect(parseServiceFlags(...args)).rejects.toThrow(
    "https://a:5059 needs the cluster's CA certificate",
  );
  delete process.env.TEPUI_MASTER;
  process.env.TEPUI_CA = "ca.pem";
  expect(await parseServiceFlags(...args)).toMatchObject({ services: ["a:5059", "b:8080"] });
  expect(await parseSettings("--master", "https://m")).toMatchObject({ master: ["m:5050"] });
  expect(process.env.TEPUI_MASTER).toBe("m:5050");
});

test("a relative path is found beside the settings file, unless the working directory has it", async () => {
  await writeTempFile("amounts", "cpus:2");
  const file = await config({ resources: "./amounts", "work-dir": "amounts", member: "amounts" });
  expect(await parseSettings("--config", file)).toMatchObject({
    resources: "cpus:2",
    workDir: join(dir, "amounts"),
    member: ["amounts"],
  });
  for (const workDir of [".", "absent"])
    expect(await parseSettings("--config", await config({ workDir }))).toMatchObject({ workDir });
});
