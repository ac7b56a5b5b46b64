// Documents the endpoints of agents, most of which masters serve too.
import type { AgentRoute } from "../../../src/contract/calls/agent-calls.ts";
import { content, INTEGER, ok, type RouteDocs, STRING, TEXT, typed, UNSPECIFIED } from "./operation.ts";

const FILE = {
  query: { path: [STRING, "The virtual path, as listed by `/files/debug`."] },
  required: ["path"],
  responses: { 404: ["No such file."] },
} as const;

const CONTAINER = { container: [STRING, "The id of a running container."] } as const;

const LAYER = { layer: [STRING, "The id of a writable layer."] } as const;
const FILE_SYSTEM = {
  ...LAYER,
  container: [STRING, "Instead of `layer`: the id of a running container."],
} as const;
const GONE = { 410: ["No such layer or container."] } as const;
const CONTAINER_PATH = {
  query: { ...FILE_SYSTEM, path: [STRING, "Absolute, or relative to the container's working directory."] },
  required: ["path"],
  responses: { 404: ["No such file."], ...GONE },
} as const;
const TAR = content("application/x-tar");
const UPLOAD = {
  description: "Members of namespaces may not. They use the proxy of `tepui docker context`.",
  query: {
    owner: [STRING, "The volume's owner."],
    volume: [STRING, "The volume's name."],
    path: [STRING, "`files`, or a path below it."],
  },
  required: ["volume", "path"],
  responses: { 410: ["The volume is not on this agent."] },
} as const;

export const NODE_DOCS = {
  "GET /health": ok("Check health"),
  "GET /version": ok("Get the version", typed("Version")),
  "GET /flags": ok("Get the flags", typed("Flags")),
  "GET /metrics": ok("Get the metrics in Prometheus format", TEXT),
  "GET /metrics/snapshot": ok("Get the metrics under their Mesos names", typed("Numbers"), {
    query: { timeout: [STRING, "A duration such as `5secs`. It is validated and has no effect."] },
  }),
  "GET /system/stats.json": ok("Get the host's load and memory", typed("Numbers")),
  "GET /logging/toggle": ok("Get the log level, or raise it for a limited time", TEXT, {
    query: {
      level: [INTEGER, "The verbosity."],
      duration: [STRING, "Required with `level`. For example, `5mins`."],
    },
  }),
  "GET /files/browse": ok("List a directory", UNSPECIFIED, FILE),
  "GET /files/read": ok("Read part of a file", typed("FileChunk"), {
    ...FILE,
    query: {
      ...FILE.query,
      offset: [INTEGER, "The first byte. The default, -1, returns the file's size as `offset`."],
      length: [INTEGER, "The maximum number of bytes."],
    },
  }),
  "GET /files/download": ok("Download a file", content("*/*"), FILE),
  "GET /files/debug": ok("Map virtual paths to real paths", typed("Strings")),
};

export const AGENT_DOCS: RouteDocs<AgentRoute> = {
  ...NODE_DOCS,
  "GET /state": ok("Get the agent's frameworks, executors and tasks", UNSPECIFIED),
  "GET /containers": ok("List containers with their status and resource usage", UNSPECIFIED, {
    query: {
      container_id: [STRING, "Filters by container."],
      framework_id: [STRING, "Filters by framework."],
      executor_id: [STRING, "Filters by executor."],
    },
  }),
  "GET /monitor/statistics": ok("Get the resource usage of containers", UNSPECIFIED),
  "GET /monitor/statistics.json": ok("Alias of `/monitor/statistics`", UNSPECIFIED),
  "GET /tepui/v1/agent/layers": ok("List writable layers", typed("LayerList"), {
    query: { ...LAYER, size: [STRING, "`true` measures each layer."] },
  }),
  "DELETE /tepui/v1/agent/layers": ok("Remove a writable layer", undefined, {
    query: LAYER,
    required: ["layer"],
    responses: { 409: ["A container runs on the layer."] },
  }),
  "GET /tepui/v1/agent/stat": ok(
    "Get the status of a path in a container",
    typed("PathStat"),
    CONTAINER_PATH,
  ),
  "GET /tepui/v1/agent/archive": ok("Download a path in a container as a tar archive", TAR, CONTAINER_PATH),
  "PUT /tepui/v1/agent/archive": ok(
    "Extract the tar archive in the body into a container's directory",
    undefined,
    {
      ...CONTAINER_PATH,
      query: {
        ...CONTAINER_PATH.query,
        noOverwriteDirNonDir: [STRING, "`true` refuses to replace a directory with a file, or the reverse."],
        asContainerUser: [STRING, "`true` makes the container's user the owner of the files."],
      },
    },
  ),
  "GET /tepui/v1/agent/diff": ok("Download a layer as the tar archive of an OCI image layer", TAR, {
    query: LAYER,
    required: ["layer"],
    responses: GONE,
  }),
  "PUT /tepui/v1/agent/diff": ok("Apply such an archive to a layer that is not in use", undefined, {
    description: "Members of namespaces may not.",
    query: LAYER,
    required: ["layer"],
    body: TAR,
    responses: GONE,
  }),
  "GET /tepui/v1/agent/changes": ok(
    "List the paths in which a layer differs from its image",
    typed("FileChangeList"),
    {
      query: LAYER,
      required: ["layer"],
      responses: GONE,
    },
  ),
  "GET /tepui/v1/agent/export": ok("Download a container's root file system", TAR, {
    query: FILE_SYSTEM,
    responses: GONE,
  }),
  "GET /tepui/v1/agent/uploads/copy": ok(
    "List what a client has uploaded into a named volume, and what tasks have changed",
    typed("CopyState"),
    UPLOAD,
  ),
  "PUT /tepui/v1/agent/uploads/copy": ok("Apply an upload, as a whole or not at all", typed("UploadResult"), {
    ...UPLOAD,
    query: { ...UPLOAD.query, mode: [STRING, "`seed`, `mirror`, `replace` or `rebase`."] },
    body: content("application/octet-stream"),
  }),
  "GET /tepui/v1/agent/uploads/files": ok("Download an uploaded path as a tar archive", TAR, UPLOAD),
  "PUT /tepui/v1/agent/config-file": ok(
    "Replace the content of a running container's config file",
    undefined,
    {
      query: { container: [STRING, "The container's id."], path: [STRING, "The file's mount point."] },
      required: ["container", "path"],
      body: content("application/octet-stream"),
    },
  ),
  "GET /tepui/v1/agent/gpus": ok("List the GPUs, and why any are not offered", typed("GpuListing")),
  "POST /tepui/v1/agent/gpus/withdraw": ok("Give a GPU no new tasks", typed("GpuListing"), {
    query: { gpu: [STRING, "The GPU's name or id."], reason: [STRING, "A note for the problem list."] },
    required: ["gpu"],
  }),
  "POST /tepui/v1/agent/gpus/return": ok("Offer a withdrawn GPU again", typed("GpuListing"), {
    query: { gpu: [STRING, "The GPU's name or id."] },
    required: ["gpu"],
  }),
  "GET /tepui/v1/agent/task-metrics": ok("Get the tasks' resource usage in Prometheus format", TEXT),
  "GET /tepui/v1/agent/reachability": ok(
    "Test TCP connections from this agent to its masters",
    typed("Reachability"),
  ),
  "GET /tepui/v1/agent/logs": ok("Read a task's output, with timestamps", content("application/x-ndjson"), {
    ...FILE,
    query: {
      path: [STRING, "The sandbox's virtual path, as listed by `/files/debug`."],
      stream: [STRING, "`stdout` or `stderr`. The default is both."],
      stdout: [INTEGER, "The offset in `stdout` at which to continue."],
      stderr: [INTEGER, "The offset in `stderr` at which to continue."],
      since: [INTEGER, "Omit output from before this time, in milliseconds since the epoch."],
      until: [INTEGER, "Omit output from after this time. Cannot be combined with offsets or `follow`."],
      tail: [INTEGER, "Return only this many lines from the end of each stream."],
      follow: [STRING, "With `true`, continue until the container has exited and all its output is sent."],
    },
  }),
  "GET /tepui/v1/agent/sandbox-archive": ok(
    "Read a file or directory of a sandbox as a tar archive",
    content("application/x-tar"),
    {
      ...FILE,
      query: {
        path: [STRING, "The sandbox's virtual path, as listed by `/files/debug`."],
        file: [STRING, "A path in the sandbox. The default is all its contents."],
      },
    },
  ),
  "POST /tepui/v1/agent/container/signal": ok(
    "Send a signal to process 1 of a container with an image",
    UNSPECIFIED,
    {
      query: { ...CONTAINER, signal: [INTEGER, "The signal's number."] },
    },
  ),
  "POST /tepui/v1/agent/container/pause": ok("Freeze a container with an image", UNSPECIFIED, {
    query: CONTAINER,
  }),
  "POST /tepui/v1/agent/container/resume": ok("Resume a paused container", UNSPECIFIED, { query: CONTAINER }),
  "POST /tepui/v1/agent/container/limits": ok("Change the hard limits of a task's container", UNSPECIFIED, {
    query: {
      ...CONTAINER,
      cpuQuotaMillis: [INTEGER, "Thousandths of a CPU; 0 removes the limit."],
      memoryBytes: [INTEGER, "0 removes the limit."],
      pids: [INTEGER, "The number of processes and threads; 0 removes the limit."],
    },
  }),
  "GET /tepui/v1/agent/container/processes": ok(
    "List a container's processes",
    typed("ContainerProcessList"),
    {
      query: CONTAINER,
    },
  ),
  "GET /tepui/v1/agent/container/statistics": ok(
    "Get a container's CPU, memory, network and disk counters",
    typed("ContainerStatistics"),
    {
      query: CONTAINER,
    },
  ),
  "GET /tepui/v1/agent/tunnel": ok(
    "Connect to a port of a container; needs `attach_containers_input`",
    undefined,
    {
      query: {
        container: [STRING, "The id of a running container that has its own network."],
        port: [INTEGER, "The port inside the container."],
        protocol: [
          STRING,
          "`tcp`, or `udp`, for which each datagram follows its length in two bytes. `docker-socket` needs no port, and waits for the next client of the container's Docker socket (408 if none connects).",
        ],
      },
      responses: {
        101: ["The request had `Upgrade: tcp`, and the connection now leads to the port.", TEXT],
        502: ["The container refused the connection.", TEXT],
      },
    },
  ),
  "GET /tepui/v1/agent/state": ok(
    "Get the agent's connection, recovery and task status",
    typed("AgentStatus"),
  ),
};
