// The CLI prints a service's path, and accepts its other names too.
// Guards: nothing.
import { afterAll, beforeAll, expect, test } from "vitest";
import { postJson, startTestCluster, type TestCluster } from "../../support/cluster.ts";
import { tepui } from "../../support/tepui.ts";

let cluster: TestCluster;

const attempt = (...args: string[]) => tepui(args, { env: { TEPUI_MASTER: cluster.apis.join(",") } });

async function cli(...args: string[]): Promise<string> {
  const result = await attempt(...args);
  expect(result, args.join(" ")).toMatchObject({ code: 0 });
  return result.stdout;
}

const start = (name: string) =>
  cli("service", "run", "--name", name, "--cpus", "0.1", "--mem", "32", `echo in ${name}; exec sleep 600`);

beforeAll(async () => {
  cluster = await startTestCluster({ masters: 1, agents: 1, hasServices: true });
  await cluster.ready();
  await start("/shop/db");
  // Each name of /shop/db, except db.shop, is a prefix of this service's.
  await start("/shop/db2");
});

afterAll(() => cluster?.destroy());

test("tables print the path, and JSON keeps Mesos' task name", async () => {
  for (const command of [["ps"], ["top", "--once"]])
    expect(await cli(...command, "/shop/db2")).toMatch(/^shop_db2\.instance-\S+ +\/shop\/db2 +marathon /m);
  expect(JSON.parse(await cli("ps", "--json", "/shop/db2"))).toMatchObject([{ name: "db2.shop" }]);
});

test.each(["/shop/db", "db.shop", "shop_db"])("commands accept %s", async (name) => {
  expect(await cli("service", "show", name)).toMatch(/^\/shop\/db +1\/1/m);
  expect(await cli("service", "ls", name)).toMatch(/^\/shop\/db +1\/1/m);
  expect(await cli("service", "logs", name)).toMatch(/in \/shop\/db$/m);
  expect(await cli("service", "scale", name, "1")).toContain("/shop/db is scaled");
  expect(await cli("logs", name)).toBe("in /shop/db\n");
  expect(await cli("cp", `${name}:stdout`, "-")).toContain("in /shop/db\n");
  expect(await cli("why", name)).toMatch(/\/shop\/db\b.*1 of 1 running/);
});

test("a path with dots takes precedence over another service's alias", async () => {
  await start("db.shop");
  expect(await cli("service", "rm", "db.shop")).toContain("/db.shop is deleted");
  await postJson(`http://${cluster.services?.api}/v2/groups`, { id: "/db.shop" });
  expect(await cli("service", "rm", "--force", "db.shop")).toContain("/db.shop is deleted");
  expect(await cli("service", "rm", "db.shop", "shop_db2")).toMatch(
    /\/shop\/db is deleted.*\/shop\/db2 is deleted/s,
  );
  expect(await attempt("service", "show", "db.shop")).toMatchObject({ code: 1 });
});

test("a job can be named by its path", async () => {
  await cli("job", "run", "--name", "/shop/once", "--cpus", "0.1", "echo ran");
  expect(await cli("job", "ls", "/shop/once")).toMatch(/^\/shop\/once /m);
  expect(await cli("job", "logs", "shop/once")).toBe("ran\n");
  expect(await cli("logs", "/shop/once")).toBe("ran\n");
  expect(await cli("why", "/shop/once")).toContain("Job /shop/once");
});
