// One file serves several environments: its variables, and the copy that `--name` makes of it.
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import { type ReadOptions, readApplication } from "../../../../src/host/definitions/application.ts";

const directory = mkdtempSync(join(tmpdir(), "tepui-application-"));
afterAll(() => rmSync(directory, { recursive: true }));

/** In these tests, `%{` stands for `${`. Returns the bodies of the services, and then of the jobs. */
async function read(text: string, options: ReadOptions = {}, name = "app.yaml") {
  writeFileSync(join(directory, name), text.replaceAll("%{", "${"));
  const { items, jobs } = await readApplication([join(directory, name)], options);
  return JSON.parse(JSON.stringify([...items, ...jobs].map(({ body }) => body)).replaceAll("${", "%{"));
}

describe("variables", () => {
  const file = (fields: string) => `x-variables: { tag: 1.10, count: 2, host: }\nid: web\n${fields}`;

  test("a file without variables keeps every dollar sign", async () => {
    const cmd = "echo $PORT0 %{PORT0} %{var.x} $%{var.x}";
    expect(await read(`id: web\ncmd: ${cmd}`)).toEqual([{ id: "web", cmd }]);
  });

  test("a file may use the field only for anchors", async () => {
    const text = "x-variables: &env { A: b }\nid: web\nenv: *env\ncmd: echo %{A}";
    expect(await read(text)).toEqual([{ id: "web", env: { A: "b" }, cmd: "echo %{A}" }]);
  });

  test("defaults stay as written, numbers go to numeric fields, and the shell keeps its variables", async () => {
    const text = file(
      "cmd: v%{var.tag} $PORT0 %{HOME} $%{var.tag}\ninstances: %{var.count}\nenv:\n  - N=%{var.count}\n  - T=%{var.tag}",
    );
    expect(await read(text, { set: { count: "3" } })).toEqual([
      { id: "web", cmd: "v1.10 $PORT0 %{HOME} %{var.tag}", instances: 3, env: { N: "3", T: "1.10" } },
    ]);
  });

  test.each(["a\ninstances: 9", '", "x": "', "007", "true", "", "$&", " #a: [b] ", "${" + "var.count}"])(
    "the value %j stays one text",
    async (host) => {
      const expected = [{ id: "web", env: { H: host.replace("${", "%{") } }];
      expect(await read(file('env: { H: "%{var.host}" }'), { set: { host } })).toEqual(expected);
      const json = '{ "x-variables": { "host": null }, "id": "web", "env": { "H": "%{var.host}" } }';
      expect(await read(json, { set: { host } }, "app.json")).toEqual(expected);
    },
  );

  test.each([
    ["cmd: a%{var.host}", {}, "the variable host has no value; pass --set host=VALUE"],
    ["cmd: a%{var.tga}", {}, "the variable tga is not declared in x-variables; did you mean tag?"],
    ["cmd: a%{var.constructor}", {}, "the variable constructor is not declared"],
    ["cmd: a", { hots: "a" }, "--set hots: no file declares it in x-variables; did you mean host?"],
    ["cmd: a%{tag}", { tag: "2" }, "{tag} is not replaced"],
    ["cmd: a%{var.tag b", {}, "{var.tag lacks its closing brace"],
  ])("%s with %j is refused", async (fields, set, message) => {
    await expect(read(file(fields), { set })).rejects.toThrow(message);
  });
});

describe("a copy", () => {
  const SHOP = `
id: /shop
apps:
  - id: db
    container: { volumes: [{ name: pgdata, containerPath: /data }], portMappings: [{ containerPort: 5432, hostPort: 5432, servicePort: 10001 }] }
  - id: web
    dependencies: [/shop/db, ../mail/relay, /shop/search]
    secrets: { password: { source: shop/db } }
    env:
      URL: postgres://db.shop.svc.mesos:5432/shop,db.shop,db-0.shop.svc.mesos,db-shop.marathon.mesos
      OTHERS: db search.shop.svc.mesos mydb.shop.svc.mesos web.shop.example.com
    configs: [{ containerPath: /conf, content: "proxy_pass http://web.shop.svc.mesos;" }]
---
id: shop.backup
run: { cmd: dump db.shop, cpus: 1, mem: 32, docker: { image: a }, volumes: [{ name: pgdata, containerPath: /data }] }
---
id: shop.upload
dependencies: [{ id: shop.backup }, { id: mail.flush }]
run: { cmd: upload, cpus: 1, mem: 32 }`;

  test.each([
    [{}, "/pr-7", "pr-7", "pgdata", undefined],
    [{ namespace: "shop" }, "/shop/pr-7", "pr-7.shop", "pr-7_pgdata", { TEPUI_TOP_GROUP: "/shop/pr-7" }],
  ])("with %j has its own parts, volumes, ports and names", async (scope, path, domain, volume, labels) => {
    const [{ id, apps }, backup, upload] = await read(SHOP, { ...scope, name: "pr-7" });
    const jobs = path.slice(1).replace("/", ".");
    expect(id).toBe(path);
    expect(apps[0].container).toEqual({
      volumes: [{ name: volume, containerPath: "/data" }],
      portMappings: [{ containerPort: 5432, hostPort: 0, servicePort: 0 }],
    });
    expect(apps[1]).toEqual({
      id: `${path}/web`,
      dependencies: [`${path}/db`, "/mail/relay", "/shop/search"],
      secrets: { password: { source: "shop/db" } },
      env: {
        URL: `postgres://db.${domain}.svc.mesos:5432/shop,db.${domain},db-0.${domain}.svc.mesos,db-${domain.replace(".", "-")}.marathon.mesos`,
        OTHERS: "db search.shop.svc.mesos mydb.shop.svc.mesos web.shop.example.com",
      },
      configs: [{ containerPath: "/conf", content: `proxy_pass http://web.${domain}.svc.mesos;` }],
      labels,
    });
    expect(backup).toMatchObject({
      id: `${jobs}.backup`,
      run: { cmd: `dump db.${domain}`, volumes: [{ name: volume }] },
    });
    expect(backup.labels).toEqual(labels);
    expect(upload.dependencies[0]).toEqual({ id: `${jobs}.backup` });
    expect(upload.dependencies[1].id).not.toContain("pr-7");
  });

  test("inside the original's group refuses a Chronos job with a container, which can have no label", async () => {
    const job = "{ name: shop.report, command: report, container: { type: DOCKER, image: a } }";
    await expect(read(job, { name: "/shop/pr-7" })).rejects.toThrow("define the job with id and run");
  });

  test("under the file's own name is the original", async () => {
    expect(await read(SHOP, { namespace: "shop", name: "shop" })).toEqual(
      await read(SHOP, { namespace: "shop" }),
    );
  });

  test("renames the volumes in Docker's parameters, and keeps the volumes of two groups apart", async () => {
    const parameters = '[{ key: volume, value: "d:/a" }, { key: mount, value: "target=/b,source=d" }]';
    const app = (id: string) => `{ id: ${id}, container: { docker: { parameters: ${parameters} } } }`;
    const [first, second] = await read(`[${app("/a/x")}, ${app("/b/x")}]`, { name: "c" });
    expect([first.id, second.id]).toEqual(["/c/a/x", "/c/b/x"]);
    expect(first.container.docker.parameters).toMatchObject([
      { value: "a_d:/a" },
      { value: "target=/b,source=a_d" },
    ]);
    expect(second.container.docker.parameters[0].value).toBe("b_d:/a");
  });

  test.each([
    ["labels: { traefik.http.routers.a.rule: 'Host(`@`)' }", "shop.example.com"],
    ["labels: { traefik.http.routers.a.rule: 'PathPrefix(`/@`)' }", "shop"],
    ["labels: { TEPUI_REDIRECT_FROM: '@' }", "www.example.com"],
    ["container: { volumes: [{ hostPath: '/srv/@', containerPath: /a, mode: RW }] }", "data"],
    ["container: { docker: { parameters: [{ key: volume, value: '/srv/@:/a' }] } }", "data"],
    [
      "container: { volumes: [{ name: a, containerPath: /a, driverOptions: { type: nfs, device: ':/@' } }] }",
      "media",
    ],
    ["networks: [{ name: cluster, labels: { tepui.service: '@' } }]", "api"],
    ["networks: [{ name: cluster, labels: { tepui.scope: '@' } }]", "shop"],
    ["portDefinitions: [{ labels: { VIP_0: '/@:80' } }]", "web"],
    ["requirePorts: true\nportDefinitions: [{ port: '@' }]", "8080"],
  ])("needs a value of its own for %s", async (fields, value) => {
    const text = `x-variables: { own: ${value} }\nid: /shop/web\n${fields.replace("@", "%{var.own}")}`;
    await expect(read(text, { name: "pr-7" })).rejects.toThrow(
      new RegExp(`would take the original's .*${value}`),
    );
    expect(JSON.stringify(await read(text, { name: "pr-7", set: { own: "8081" } }))).toContain("8081");
  });

  test("takes no second host of a rule", async () => {
    const rule = "Host(`%{var.host}`) || Host(`www.example.com`)";
    const text = `x-variables: { host: }\nid: /shop/web\nlabels: { traefik.http.routers.a.rule: '${rule}' }`;
    await expect(read(text, { name: "a", set: { host: "a.example.com" } })).rejects.toThrow(
      "host www.example.com",
    );
  });

  test.each(["", "PR-7", "feature_x", "v1.2", "/"])("cannot have the name %j", async (name) => {
    await expect(read(SHOP, { name })).rejects.toThrow("lowercase letters, digits and inner hyphens");
  });

  test("a job outside the group cannot name the group's volume", async () => {
    await expect(read(SHOP.replace("id: shop.backup", "id: backup"))).rejects.toThrow(
      "the job /backup is outside the group of the volume shop/pgdata, and would get an empty volume pgdata; give it the id shop.backup",
    );
  });
});
