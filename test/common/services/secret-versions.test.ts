// A version of a service or a job keeps the values of its secrets until a rollout, and a rollback restores them.
// Guards: data and access.
import { expect } from "vitest";
import { clusterTests } from "../cluster/tests.ts";
import { until } from "../cluster/until.ts";
import type { User } from "../cluster/user.ts";
import { appOf, podOf, taskIdsOf } from "./versions/observe.ts";

let kim: User;

const test = clusterTests({}, async (cluster) => {
  await cluster.createNamespace("shop", "--max share=100");
  kim = await cluster.member("kim", "shop");
});

const show = async (name: string) => JSON.parse(await kim.run(`secret show ${name} --json`));

/** The service prints its secret. */
function serviceWith(name: string, source: string): object {
  return appOf(name, "only", {
    env: { V: "", PASSWORD: { secret: "password" } },
    secrets: { password: { source } },
  });
}

/** Replaces the only instance. @returns what the new one prints */
async function replaced(name: string): Promise<string> {
  const [before = ""] = await taskIdsOf(kim, name);
  await kim.post("/v2/tasks/delete", { ids: [before] });
  return await printed(name, before);
}

async function printed(name: string, except = ""): Promise<string> {
  let text = "";
  await until(async () => {
    const ids = await taskIdsOf(kim, name);
    expect(ids).toEqual([expect.not.stringMatching(`^${except}$`)]);
    text = (await kim.run(`logs ${ids[0]}`)).trim();
    expect(text).not.toBe("");
  });
  return text;
}

test("a failed restart returns to the old value, and a replaced instance gets it", async () => {
  await kim.run("secret set db", "good");
  const cmd = "test $PASSWORD = good || exit 1; touch ready; echo $PASSWORD; sleep 9000";
  await kim.run("service apply -", { ...serviceWith("web", "db"), cmd });
  const { version } = await show("db");
  expect(await kim.run("secret set db", "wrong")).toContain(`/shop/web (version ${version})`);
  expect(await kim.fails("secret rollout db --rollback-after 4s")).toMatch(
    /rolled back.*has failed.*still the current value/s,
  );
  expect(await replaced("web")).toBe("good");
  const why = await kim.run("why web");
  expect(why).toContain(`older secret: shop/db is pinned to version ${version}`);
  expect(why).toMatch(/has failed.*next apply or restart.*tepui secret set shop.db/);
  expect(why).not.toMatch(/no problem found|secret rollout/);
  await kim.run("service scale web 0");
  await kim.run("service scale web 1");
  expect(await printed("web")).toBe("good");
  await kim.run("service rm web");
});

test("a rollout reaches apps, pods and jobs, and a rollback restores the value", async () => {
  const fields = { secrets: { key: { source: "key" } }, environment: { V: "", KEY: { secret: "key" } } };
  await kim.run("secret set key", "one");
  await kim.run("service apply -", [serviceWith("api", "key"), podOf("pod", "only", fields)]);
  const run = {
    cmd: "echo $KEY",
    cpus: 0.1,
    mem: 32,
    env: { KEY: { secret: "key" } },
    secrets: { key: { source: "shop/key" } },
  };
  expect((await kim.request("POST", "/v1/jobs", { id: "shop.report", run })).status).toBe(201);
  const { version } = await show("key");
  expect(await kim.run("secret set key", "one")).toContain("has this value already");
  await kim.run("secret set key", "two");
  expect(await kim.run("job start report")).toContain("one");
  expect(await kim.run("why report")).toMatch(/older secret.*tepui secret rollout shop.key/);
  expect(await kim.get("/v1/jobs/shop.report")).not.toContain("secretVersions");

  expect(await kim.run("secret set key --restart", "three")).toMatch(
    /rolled out to .shop.api, .shop.pod, job shop.report/,
  );
  expect(await printed("api")).toBe("three");
  expect(await kim.run("job start report")).toContain("three");
  expect(await kim.run("secret rollout key")).toContain("No service or job");
  // Nothing has pinned the second value.
  expect((await show("key")).oldVersions).toEqual([version]);
  await kim.run("service rollback api");
  expect(await printed("api")).toBe("one");
  await kim.run("service restart api");
  expect(await printed("api")).toBe("three");
});

test("only those who may change a secret destroy its values, and what pinned one gets the current value", async (cluster) => {
  const { version } = await show("key");
  await kim.run("secret set key", "four");
  await cluster.createNamespace("bank");
  const viewer = await cluster.member("vera", "shop", "viewer");
  for (const user of [viewer, await cluster.member("lee", "bank")]) {
    expect((await user.request("DELETE", "/v2/secret-versions/shop/key")).status).toBe(403);
    expect((await user.request("POST", "/v2/secret-rollouts/shop/key")).status).toBe(403);
  }
  expect(await viewer.run("why api")).not.toContain("shop/key");
  const current = (await show("key")).version;
  expect(await kim.fails(`secret destroy key ${current}`)).toContain("is the current value");
  expect(await kim.run(`secret destroy key ${version}`)).toContain(
    "The running tasks of /shop/api, /shop/pod, job shop.report",
  );
  expect(await kim.run("why api")).toContain(`version ${version} of shop/key is destroyed`);
  expect(await replaced("api")).toBe("four");
  const events = await kim.run("events");
  expect(events).toContain(`Secret shop/key version ${version} destroyed by shop:kim`);
  expect(events).toContain(`Secret shop/key changed by shop:kim (version ${current}, used by`);
  await kim.run("secret destroy key");
  expect((await show("key")).oldVersions).toEqual([]);
  expect(await kim.run("secret rm key")).toContain("New tasks of /shop/api");
  expect(await kim.run("why api")).toContain("shop/key has been removed");
});

test("--env-secret adds, replaces and releases a secret, which is pinned once it exists", async () => {
  await kim.run("service run cli -d --cpus 0.1 --mem 32 --env-secret P=late -e V=1 -- 'echo $P; sleep 9000'");
  await until(async () =>
    expect(await kim.run("why cli")).toContain(
      "Secret 'shop/late' does not exist; create it with tepui secret set shop/late",
    ),
  );
  await kim.run("secret set late", "first");
  expect(await printed("cli")).toBe("first");
  await kim.run("secret set late", "second");
  expect(await replaced("cli")).toBe("first");
  await kim.run("service update cli --force --env-secret P=db");
  expect(await printed("cli")).toBe("wrong");
  expect((await show("late")).usedBy).toEqual([]);
  await kim.run("service update cli --force --env-rm P");
  expect((await show("db")).usedBy).toEqual([]);
});

test("the parts of an application get a secret in a release, whose job waits for its service", async () => {
  const cmd =
    "echo checking $PASSWORD; test $PASSWORD = good || exit 1; touch ready; echo $PASSWORD; sleep 9000";
  const run = {
    cmd: "echo $KEY",
    cpus: 0.1,
    mem: 32,
    env: { KEY: { secret: "key" } },
    secrets: { key: { source: "shop/app" } },
  };
  await kim.run("secret set app", "good");
  const services = [{ kind: "app", body: { ...serviceWith("site/web", "shop/app"), cmd, labels: {} } }];
  await kim.post("/v2/releases", {
    application: "/shop/site",
    services,
    jobs: [{ id: "shop.site.mail", run }],
  });
  await until(async () => expect(JSON.parse(await kim.get("/v2/applications/shop/site")).current).toBe(1));
  const failure = await kim.fails("secret set app --restart", "wrong");
  expect(failure).toMatch(/checking wrong.*release 2 of .shop.site.*has failed.*still the current value/s);
  const why = await kim.run("why site/web");
  expect((await kim.succeeds(/tepui (logs \S+)/.exec(why)?.[1] ?? "")).output).toContain("checking wrong");
  for (const each of [why, await kim.run("why /shop/site/mail")])
    expect(each).toContain("still the current value");
  expect(await kim.run("job start site/mail")).toContain("good");
  expect(await replaced("site/web")).toBe("checking good\ngood");
});

test("a rollout of a secret that nothing uses fails, and suggests a name", async () => {
  expect(await kim.fails("secret set apq --restart", "good")).toContain(
    "uses secret 'shop/apq'; did you mean shop/app?",
  );
  expect(await kim.fails("secret rollout apq")).toContain("uses secret 'shop/apq'");
});

test("a release that names a missing secret is refused before anything changes", async (cluster) => {
  const jobWith = (source: string) => ({
    id: "shop.blog.clean",
    run: { cmd: "true", cpus: 0.1, mem: 32, env: { K: { secret: "k" } }, secrets: { k: { source } } },
  });
  const fileOf = (ofService: string, ofJob: string) =>
    [serviceWith("blog/web", ofService), jobWith(ofJob)]
      .map((each) => `---\n${JSON.stringify(each)}\n`)
      .join("");
  await kim.run("secret set blog-key", "one");
  for (const flag of ["", " --dry-run"]) {
    expect(await kim.fails(`apply -${flag}`, fileOf("blog-key", "blog-kye"))).toMatch(
      /'shop.blog-kye' of job shop.blog.clean does not exist.*did you mean shop.blog-key.*tepui secret set shop.blog-kye/,
    );
    expect(await kim.fails(`apply -${flag}`, fileOf("absent", "blog-key"))).toContain(
      "'shop/absent' of /shop/blog/web",
    );
  }
  await cluster.admin.run("secret set bank/gold", "one");
  for (const source of ["/bank/gold", "/bank/golf"])
    for (const file of [fileOf(source, "blog-key"), fileOf("blog-key", source)])
      expect(await kim.fails("apply -", file)).toContain("Permission denied");
  expect((await kim.request("GET", "/v2/apps/shop/blog/web")).status).toBe(404);
  await kim.run("secret set blog-kye", "two");
  expect(await kim.run("apply -", fileOf("blog-key", "blog-kye"))).toContain("release 1 of");
});

test("a release step without its secret names the secret, and recommends no logs", async () => {
  const labels = { TEPUI_RELEASE_COMMAND: "true" };
  const failure = await kim.fails("service apply -", { ...serviceWith("step", "absent"), labels });
  expect(failure).toContain("tepui secret set shop/absent");
  expect(failure).not.toContain("tepui logs");
});
