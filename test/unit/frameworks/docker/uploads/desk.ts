// A workstation with the real proxy and a checkout, and the requests that Docker's CLI and Compose send.
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { type IncomingMessage, request } from "node:http";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { json } from "node:stream/consumers";
import { downloadCopy } from "../../../../../src/cli/commands/docker/mounts/download.ts";
import { locate } from "../../../../../src/cli/commands/docker/mounts/locate.ts";
import { chooseKind } from "../../../../../src/cli/commands/docker/mounts/mounts.ts";
import { replaceCopy } from "../../../../../src/cli/commands/docker/mounts/upload.ts";
import {
  askProxy,
  type ProxyPaths,
  proxyPaths,
} from "../../../../../src/cli/commands/docker/proxy/control.ts";
import { type RunningProxy, startProxy } from "../../../../../src/cli/commands/docker/proxy/server.ts";
import { openWorkstation } from "../../../../../src/cli/commands/docker/proxy/workstation.ts";
import { type CopyInfo, UPLOAD_ROUTES } from "../../../../../src/frameworks/docker/uploads/api.ts";
import { CERTIFICATES, Cluster } from "./cluster.ts";

export const sh = (cwd: string, script: string) =>
  execFileSync("sh", ["-ec", script], { cwd, stdio: "pipe" }).toString();

/** The content of each file below the path, by its relative path. */
export function filesAt(path: string): Record<string, string> {
  const names = existsSync(path) ? readdirSync(path, { recursive: true, encoding: "utf8" }).toSorted() : [];
  const files = names.filter((name) => statSync(join(path, name), { throwIfNoEntry: false })?.isFile());
  return Object.fromEntries(files.map((name) => [name, readFileSync(join(path, name), "utf8").trim()]));
}

export interface Created {
  readonly Id: string;
  readonly Warnings: readonly string[];
}

export interface Listed {
  readonly Id: string;
  readonly State: string;
  readonly Labels: Readonly<Record<string, string>>;
}

export class Desk {
  /** The checkout. */
  directory: string;
  readonly paths: ProxyPaths;
  #proxy: RunningProxy | undefined;

  constructor(home: string) {
    this.directory = join(home, "wiki");
    this.paths = proxyPaths(home, "c");
  }

  async restartProxy(start = startProxy): Promise<void> {
    this.stopProxy();
    this.#proxy = await start(this.paths);
  }

  stopProxy(): void {
    this.#proxy?.close();
  }

  sh(script: string): string {
    return sh(this.directory, script);
  }

  path(relative: string): string {
    return resolve(this.directory, relative);
  }

  async call<Value>(method: string, path: string, body?: object): Promise<Value> {
    const outgoing = request({
      socketPath: this.paths.socket,
      method,
      path,
      agent: false,
      headers: { "Content-Type": "application/json" },
    });
    const [response] = (await once(outgoing.end(JSON.stringify(body)), "response")) as [IncomingMessage];
    const value = response.statusCode === 204 ? undefined : await json(response);
    if ((response.statusCode ?? 0) >= 300) throw new Error((value as Error).message);
    return value as Value;
  }

  /** @param binds with relative sources @param project null for `docker run` */
  create(binds: readonly string[], project: string | null = "wiki", fields: object = {}): Promise<Created> {
    const labels = { project, "project.working_dir": this.directory, "config-hash": this.directory };
    const Labels = Object.fromEntries(
      project === null
        ? []
        : Object.entries(labels).map(([key, value]) => [`com.docker.compose.${key}`, value]),
    );
    const Binds = binds.map((bind) => bind.replace(/^[^:]*/, (source) => this.path(source)));
    return this.call("POST", "/containers/create", {
      Image: "web",
      Labels,
      ...fields,
      HostConfig: { Binds, ...(fields as { HostConfig?: object }).HostConfig },
    });
  }

  async run(...args: Parameters<Desk["create"]>): Promise<Created> {
    const created = await this.create(...args);
    await this.start(created);
    return created;
  }

  start({ Id }: Pick<Created, "Id">): Promise<unknown> {
    return this.call("POST", `/containers/${Id}/start`);
  }

  restart({ Id }: Pick<Created, "Id">): Promise<unknown> {
    return this.call("POST", `/containers/${Id}/restart`);
  }

  remove({ Id }: Pick<Created, "Id">): Promise<unknown> {
    return this.call("DELETE", `/containers/${Id}`);
  }

  list(label: string): Promise<readonly Listed[]> {
    return this.call(
      "GET",
      `/containers/json?filters=${encodeURIComponent(`{"label":["com.docker.compose.${label}"]}`)}`,
    );
  }

  /** The end of `compose up --detach`. */
  async startStopped(): Promise<void> {
    for (const container of await this.list("oneoff=False"))
      if (container.State !== "running") await this.start(container);
  }

  async kinds(): Promise<Record<string, string>> {
    const copies = await this.call<CopyInfo[]>("GET", UPLOAD_ROUTES.copies);
    return Object.fromEntries(copies.map(({ path, kind }) => [path.replace(`${this.directory}/`, ""), kind]));
  }

  async upload(
    relative: string,
    { yes = true, project }: { yes?: boolean; project?: string } = {},
  ): Promise<void> {
    const workstation = await openWorkstation(this.paths);
    await replaceCopy(workstation, await locate(workstation, this.path(relative), project), () => yes);
    await askProxy(this.paths, "POST");
  }

  async download(relative: string, to = relative): ReturnType<typeof downloadCopy> {
    const workstation = await openWorkstation(this.paths);
    const result = await downloadCopy(
      workstation,
      await locate(workstation, this.path(relative)),
      this.path(to),
    );
    await askProxy(this.paths, "POST");
    return result;
  }

  async choose(relative: string, kind: "source" | "data"): Promise<void> {
    await chooseKind(await openWorkstation(this.paths), this.path(relative), kind);
    await askProxy(this.paths, "POST");
  }
}

/** A cluster, and the workstations of two members. */
export async function startSite() {
  const base = realpathSync(mkdtempSync(join(tmpdir(), "mounts-")));
  const cluster = await Cluster.start(join(base, "agent"));
  async function deskOf(user: string): Promise<Desk> {
    const desk = new Desk(join(base, user));
    for (const directory of [desk.directory, desk.paths.certificates])
      mkdirSync(directory, { recursive: true });
    for (const [name, content] of Object.entries({ ...CERTIFICATES, server: await cluster.serve(user) }))
      writeFileSync(join(desk.paths.certificates, name), content);
    await desk.restartProxy();
    return desk;
  }
  const [ann, bob] = [await deskOf("ann"), await deskOf("bob")];
  return {
    cluster,
    ann,
    bob,
    /** Runs a script in a directory of a running container. */
    exec: ({ Id }: Pick<Created, "Id">, path: string, script: string) => sh(cluster.pathIn(Id, path), script),
    seen: ({ Id }: Pick<Created, "Id">, path: string) => filesAt(cluster.pathIn(Id, path)),
    close(): void {
      for (const desk of [ann, bob]) desk.stopProxy();
      cluster.close();
      rmSync(base, { recursive: true, force: true, maxRetries: 5 });
    },
  };
}

export type Site = Awaited<ReturnType<typeof startSite>>;
