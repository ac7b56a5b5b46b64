// Registry endpoints and credentials: image references, containerd's hosts.toml and Docker's config.json.
import { chmod, mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { afterAll, describe, expect, test, vi } from "vitest";
import { parseChallenge } from "../../../../../src/agents/runtimes/containerd/images/registry/authorization.ts";
import { credentialsFor } from "../../../../../src/agents/runtimes/containerd/images/registry/docker-config.ts";
import { endpointsOf } from "../../../../../src/agents/runtimes/containerd/images/registry/endpoints.ts";
import {
  normalizeReference,
  parseReference,
} from "../../../../../src/contract/container-options/image-reference.ts";

const dir = await mkdtemp(join(tmpdir(), "tepui-registries-"));
afterAll(() => rm(dir, { recursive: true }));
const DIGEST = `sha256:${"a".repeat(64)}`;

describe("references", () => {
  const parse = (text: string) => {
    const { registry, repository, tag, digest } = parseReference(normalizeReference(text));
    return [registry, repository, tag, digest];
  };
  test.each([
    ["busybox", ["docker.io", "library/busybox", "latest", null]],
    ["index.docker.io/busybox", ["docker.io", "library/busybox", "latest", null]],
    ["user/app:1", ["docker.io", "user/app", "1", null]],
    ["localhost:5000/app", ["localhost:5000", "app", "latest", null]],
    ["[::1]:5000/a/b-c__d.e:V1.0", ["[::1]:5000", "a/b-c__d.e", "V1.0", null]],
    [`host:5000/app@${DIGEST}`, ["host:5000", "app", null, DIGEST]],
    [`app:1@${DIGEST}`, ["docker.io", "library/app", null, DIGEST]],
  ])("%s", (text, parts) => expect(parse(text)).toEqual(parts));

  test.each([
    ["Busybox", "lowercase"],
    ["host:5000/", "repository"],
    ["host:5000/../x", "repository"],
    ["a b/c", "repository"],
    ["app:", "tag"],
    ["app:a/b?c", "registry"],
    ["app@sha256:abc", "digest"],
    ["evil@host:1/app", "registry"],
  ])("rejects %s and names the invalid part", (text, part) => {
    expect(() => parse(text)).toThrow(part);
  });
});

describe("hosts.toml", () => {
  const write = async (name: string, text: string) => {
    await mkdir(join(dir, name), { recursive: true });
    await writeFile(join(dir, name, "hosts.toml"), text);
  };
  const urls = async (registry: string) =>
    (await endpointsOf(registry, dir)).map(({ url, resolves, pulls }) => [url, resolves, pulls]);

  test("defaults to HTTPS, to HTTP for loopback addresses, and to Docker Hub's API host", async () => {
    expect(await urls("reg.example:5000")).toEqual([["https://reg.example:5000/v2", true, true]]);
    expect(await urls("localhost:5000")).toEqual([["http://localhost:5000/v2", true, true]]);
    expect(await urls("docker.io")).toEqual([["https://registry-1.docker.io/v2", true, true]]);
  });

  test("lists mirrors in order and the server last, each with its own capabilities and settings", async () => {
    await writeFile(join(dir, "ca.pem"), "authority");
    await write(
      "mirrored.example_5000_",
      `server = "http://origin.example"
      [host."https://z.example/hub"]
        capabilities = ["pull"]
        skip_verify = true
      [host."a.example/own/v2"]
        ca = "../ca.pem"
        client = [["../ca.pem", "../ca.pem"]]
      [host."http://b.example/x"]
        override_path = true
        [host."http://b.example/x".header]
          x-name = ["1", "2"]`,
    );
    expect(await urls("mirrored.example:5000")).toEqual([
      ["https://z.example/hub/v2", false, true],
      ["https://a.example/own/v2", true, true],
      ["http://b.example/x", true, true],
      ["http://origin.example/v2", true, true],
    ]);
    const [first, second, third] = await endpointsOf("mirrored.example:5000", dir);
    expect(first?.tls).toEqual({ rejectUnauthorized: false });
    expect(second?.tls).toEqual({ ca: ["authority"], cert: ["authority"], key: ["authority"] });
    expect(third?.headers).toEqual({ "x-name": ["1", "2"] });
  });

  test("defaults the server to the registry itself, and applies _default to other registries", async () => {
    await write("plain.example", `[host."http://mirror.example"]`);
    expect((await urls("plain.example")).at(-1)?.[0]).toBe("https://plain.example/v2");
    const others = join(dir, "others");
    await mkdir(join(others, "_default"), { recursive: true });
    await writeFile(join(others, "_default", "hosts.toml"), 'server = "http://only.example"');
    expect((await endpointsOf("any.example", others)).map(({ url }) => url)).toEqual([
      "http://only.example/v2",
    ]);
  });

  test.each([
    ["server = ", "hosts.toml"],
    ["server = 5", '"server" must be a string'],
    ['capabilities = ["fly"]', 'unknown capability "fly"'],
    ['ca = "missing.pem"', "missing.pem"],
  ])("rejects %s and names the file", async (text, reason) => {
    await write("bad.example", text);
    await expect(endpointsOf("bad.example", dir)).rejects.toThrow(reason);
    await expect(endpointsOf("bad.example", dir)).rejects.toThrow(join("bad.example", "hosts.toml"));
  });
});

describe("Docker's config.json", () => {
  const auth = Buffer.from("me:pass:word").toString("base64");
  const password = { kind: "password", user: "me", password: "pass:word" };

  test("finds credentials by host or URL, and Docker Hub's under any of its names", async () => {
    const config = JSON.stringify({
      auths: {
        "reg.example:5000": { auth },
        "https://old.example/v1/": { username: "me", password: "pass:word" },
        "https://index.docker.io/v1/": { identitytoken: "id" },
        "empty.example": {},
      },
    });
    expect(await credentialsFor("reg.example:5000", config)).toEqual(password);
    expect(await credentialsFor("old.example", config)).toEqual(password);
    expect(await credentialsFor("registry-1.docker.io", config)).toEqual({ kind: "identity", token: "id" });
    expect(await credentialsFor("reg.example", config)).toBeNull();
    expect(await credentialsFor("empty.example", config)).toBeNull();
  });

  test("defaults to Docker's location, and must exist if set explicitly", async () => {
    vi.stubEnv("DOCKER_CONFIG", dir);
    expect(await credentialsFor("reg.example", null)).toBeNull();
    await writeFile(join(dir, "config.json"), JSON.stringify({ auths: { "reg.example": { auth } } }));
    expect(await credentialsFor("reg.example", null)).toEqual(password);
    vi.unstubAllEnvs();
    await expect(credentialsFor("reg.example", join(dir, "none.json"))).rejects.toThrow("none.json");
  });

  test("is named but not quoted in the error if it is invalid", async () => {
    await writeFile(join(dir, "broken.json"), '{"auths": secret');
    const lookup = credentialsFor("reg.example", join(dir, "broken.json"));
    await expect(lookup).rejects.toThrow(/broken\.json is not valid JSON$/);
  });

  test("can name a credential helper", async () => {
    const program = join(dir, "docker-credential-tepuitest");
    const output = '{"ServerURL": "x", "Username": "me", "Secret": "pass:word"}';
    await writeFile(program, `#!/bin/sh\n[ "$1 $(cat)" = "get reg.example" ] && echo '${output}'\n`);
    await chmod(program, 0o755);
    vi.stubEnv("PATH", `${dir}${delimiter}${process.env.PATH}`);
    const config = (helper: string) => JSON.stringify({ credHelpers: { "reg.example": helper } });
    expect(await credentialsFor("reg.example", config("tepuitest"))).toEqual(password);
    await expect(credentialsFor("reg.example", config("none"))).rejects.toThrow("docker-credential-none");
    expect(await credentialsFor("other.example", config("none"))).toBeNull();
    vi.unstubAllEnvs();
  });

  test.each([
    ["echo credentials not found in native keychain; exit 1", null],
    ["echo the keyring is locked; exit 1", "failed (exit code 1): the keyring is locked"],
    ["echo token expired >&2; exit 2", "failed (exit code 2): token expired"],
    [`echo '{"Secret": "s3"}'; kill -9 $$`, "failed (SIGKILL): no error message"],
  ])("a credential helper that runs `%s`", async (script, message) => {
    await writeFile(join(dir, "docker-credential-failing"), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
    vi.stubEnv("PATH", `${dir}${delimiter}${process.env.PATH}`);
    const result = await credentialsFor("reg.example", '{"credsStore": "failing"}').catch(
      (error: Error) => error.message,
    );
    vi.unstubAllEnvs();
    expect(result).toBe(message === null ? null : `docker-credential-failing ${message}`);
  });
});

describe("certs.d", () => {
  const pem = (label: string, text: string) => `-----BEGIN ${label}-----\n${text}\n-----END ${label}-----`;
  const [ca, cert, key] = [pem("CERTIFICATE", "ca"), pem("CERTIFICATE", "client"), pem("PRIVATE KEY", "key")];
  const endpointsWith = async (registry: string, files: Readonly<Record<string, string>>) => {
    const root = await mkdtemp(join(dir, "certs-"));
    for (const [path, text] of Object.entries(files)) {
      await mkdir(join(root, path, ".."), { recursive: true });
      await writeFile(join(root, path), text);
    }
    return await endpointsOf(registry, `${root}/containerd:${root}/docker`);
  };

  test("combines containerd's and Docker's directories, and selects HTTPS on loopback", async () => {
    const files = {
      "containerd/localhost_5000_/ca.crt": ca,
      "docker/localhost:5000/a.cert": cert,
      "docker/localhost:5000/a.key": key,
    };
    expect(await endpointsWith("localhost:5000", files)).toMatchObject([
      { url: "https://localhost:5000/v2", tls: { ca: [ca], cert: [cert], key: [key] } },
    ]);
  });

  test("a mirror gets its own certificates, and the registry does not", async () => {
    const files = { "containerd/_default/hosts.toml": '[host."https://mirror"]', "docker/mirror/ca.crt": ca };
    expect((await endpointsWith("reg.example", files)).map(({ tls }) => tls)).toEqual([{ ca: [ca] }, {}]);
  });

  test.each([
    ["ca.crt", "<html>", "ca.crt contains no PEM certificate"],
    ["ca.cert", ca, "ca.cert has no key in ca.key"],
  ])("names an invalid %s", async (name, text, message) => {
    await expect(endpointsWith("reg.example", { [`docker/reg.example/${name}`]: text })).rejects.toThrow(
      message,
    );
  });
});

test.each([
  ['Basic realm="x"', { scheme: "basic", parameters: {} }],
  [
    'Basic realm="x", Bearer realm="https://auth.example/token",service="reg",scope="repository:a/b:pull,push"',
    {
      scheme: "bearer",
      parameters: { realm: "https://auth.example/token", service: "reg", scope: "repository:a/b:pull,push" },
    },
  ],
  ["Negotiate", null],
])("parses the challenge %s", (header, challenge) => expect(parseChallenge(header)).toEqual(challenge));
