// The methods of containerd's API and their message types. An omitted request field has its zero value; an omitted
// message in a response is null.

export interface Any {
  readonly typeUrl: string;
  readonly value: Uint8Array;
}

export interface Descriptor {
  readonly mediaType: string;
  readonly digest: string;
  /** Bytes. */
  readonly size: number;
}

export interface Mount {
  readonly type: string;
  readonly source: string;
  readonly options: readonly string[];
}

export type Labels = Readonly<Record<string, string>>;

export interface ContainerRecord {
  readonly id: string;
  readonly labels: Labels;
  readonly image?: string;
  readonly runtime: { readonly name: string };
  readonly spec: Any;
  readonly snapshotter?: string;
  readonly snapshotKey?: string;
}

export type TaskStatus = "UNKNOWN" | "CREATED" | "RUNNING" | "STOPPED" | "PAUSED" | "PAUSING";

export interface TaskProcess {
  /** The container ID. containerd leaves the container_id field empty in responses. */
  readonly id: string;
  readonly pid: number;
  readonly status: TaskStatus;
  readonly exitStatus: number;
}

export interface ImageRecord {
  readonly name: string;
  readonly target: Descriptor;
}

export interface WriteContent {
  readonly action: "STAT" | "WRITE" | "COMMIT";
  readonly ref: string;
  readonly total?: number;
  readonly expected?: string;
  readonly offset?: number;
  readonly data?: Uint8Array;
  readonly labels?: Labels;
}

export interface Envelope {
  readonly namespace: string;
  readonly topic: string;
  readonly event: Any | null;
}

export interface TaskExit {
  readonly containerId: string;
  /** Equals the container ID for the init process. */
  readonly id: string;
  readonly exitStatus: number;
}

type Empty = Readonly<Record<string, never>>;

/** A gRPC method: its path and the names of its protobuf messages. */
export interface Method<Request, Response> {
  readonly path: string;
  readonly request: string;
  readonly response: string;
  /** Phantom field that carries the message types. Never set. */
  readonly types?: (request: Request) => Response;
}

function method<Request, Response>(
  service: string,
  name: string,
  request: string,
  response: string,
): Method<Request, Response> {
  return { path: `/containerd.services.${service}/${name}`, request, response };
}

const containers = "containers.v1.Containers";
const tasks = "tasks.v1.Tasks";
const images = "images.v1.Images";
const content = "content.v1.Content";
const snapshots = "snapshots.v1.Snapshots";
const leases = "leases.v1.Leases";

export const getVersion = method<Empty, { readonly version: string }>(
  "version.v1.Version",
  "Version",
  "Empty",
  "VersionResponse",
);

export const createNamespace = method<{ readonly namespace: { readonly name: string } }, object>(
  "namespaces.v1.Namespaces",
  "Create",
  "CreateNamespaceRequest",
  "CreateNamespaceResponse",
);

export const createContainer = method<{ readonly container: ContainerRecord }, object>(
  containers,
  "Create",
  "CreateContainerRequest",
  "CreateContainerResponse",
);
export const getContainer = method<{ readonly id: string }, { readonly container: ContainerRecord | null }>(
  containers,
  "Get",
  "GetContainerRequest",
  "GetContainerResponse",
);
export interface ListedContainer {
  readonly container: { readonly id: string; readonly image: string } | null;
}
/** Server streaming, one container per message. */
export const streamContainers = method<{ readonly filters: readonly string[] }, ListedContainer>(
  containers,
  "ListStream",
  "ListContainersRequest",
  "ListContainerMessage",
);
export const deleteContainer = method<{ readonly id: string }, Empty>(
  containers,
  "Delete",
  "DeleteContainerRequest",
  "Empty",
);

interface CreateTask {
  readonly containerId: string;
  readonly rootfs: readonly Mount[];
  readonly stdin: string;
  readonly stdout: string;
  readonly stderr: string;
  readonly terminal: boolean;
}
interface ContainerRef {
  readonly containerId: string;
}
export const createTask = method<CreateTask, { readonly pid: number }>(
  tasks,
  "Create",
  "CreateTaskRequest",
  "CreateTaskResponse",
);
export const startTask = method<ContainerRef, { readonly pid: number }>(
  tasks,
  "Start",
  "StartTaskRequest",
  "StartTaskResponse",
);
export const pauseTask = method<ContainerRef, Empty>(tasks, "Pause", "PauseTaskRequest", "Empty");
/** ResumeTaskRequest has the same field. */
export const resumeTask = method<ContainerRef, Empty>(tasks, "Resume", "PauseTaskRequest", "Empty");
export const deleteTask = method<ContainerRef, { readonly exitStatus: number }>(
  tasks,
  "Delete",
  "DeleteTaskRequest",
  "DeleteTaskResponse",
);
export const getTask = method<ContainerRef, { readonly process: TaskProcess | null }>(
  tasks,
  "Get",
  "GetTaskRequest",
  "GetTaskResponse",
);
export const listTasks = method<Empty, { readonly tasks: readonly TaskProcess[] }>(
  tasks,
  "List",
  "ListTasksRequest",
  "ListTasksResponse",
);

interface ProcessRef extends ContainerRef {
  /** Identifies an exec process. */
  readonly execId: string;
}
interface ExecProcess extends ProcessRef {
  /** FIFO paths; empty if unused. */
  readonly stdin: string;
  readonly stdout: string;
  readonly stderr: string;
  readonly terminal: boolean;
  readonly spec: Any;
}
export const execProcess = method<ExecProcess, Empty>(tasks, "Exec", "ExecProcessRequest", "Empty");
export const startProcess = method<ProcessRef, { readonly pid: number }>(
  tasks,
  "Start",
  "StartTaskRequest",
  "StartTaskResponse",
);
export const deleteProcess = method<ProcessRef, { readonly exitStatus: number }>(
  tasks,
  "DeleteProcess",
  "DeleteProcessRequest",
  "DeleteTaskResponse",
);
export const killProcess = method<ProcessRef & { readonly signal: number }, Empty>(
  tasks,
  "Kill",
  "KillTaskRequest",
  "Empty",
);
export const resizeTerminal = method<ProcessRef & { readonly width: number; readonly height: number }, Empty>(
  tasks,
  "ResizePty",
  "ResizePtyRequest",
  "Empty",
);
export const closeInput = method<ProcessRef & { readonly stdin: boolean }, Empty>(
  tasks,
  "CloseIO",
  "CloseIORequest",
  "Empty",
);

interface KillTask extends ContainerRef {
  readonly signal: number;
  readonly all: boolean;
}
export const killTask = method<KillTask, Empty>(tasks, "Kill", "KillTaskRequest", "Empty");

export const getImage = method<{ readonly name: string }, { readonly image: ImageRecord | null }>(
  images,
  "Get",
  "GetImageRequest",
  "GetImageResponse",
);
export const listImages = method<
  { readonly filters: readonly string[] },
  { readonly images: readonly ImageRecord[] }
>(images, "List", "ListImagesRequest", "ListImagesResponse");
/** With `sync`, responds after garbage collection has freed the image's resources. */
export const deleteImage = method<{ readonly name: string; readonly sync: boolean }, Empty>(
  images,
  "Delete",
  "DeleteImageRequest",
  "Empty",
);
export const createImage = method<{ readonly image: ImageRecord }, object>(
  images,
  "Create",
  "CreateImageRequest",
  "CreateImageResponse",
);
interface UpdateImage {
  readonly image: ImageRecord;
  readonly updateMask: { readonly paths: readonly string[] };
}
export const updateImage = method<UpdateImage, object>(
  images,
  "Update",
  "UpdateImageRequest",
  "UpdateImageResponse",
);

export const contentInfo = method<
  { readonly digest: string },
  { readonly info: { readonly labels: Labels } | null }
>(content, "Info", "ContentInfoRequest", "ContentInfoResponse");
interface UpdateContent {
  readonly info: { readonly digest: string; readonly labels: Labels };
  readonly updateMask: { readonly paths: readonly string[] };
}
export const updateContent = method<UpdateContent, object>(
  content,
  "Update",
  "UpdateContentRequest",
  "UpdateContentResponse",
);
/** Server streaming. */
export const readContent = method<
  { readonly digest: string; readonly offset: number; readonly size: number },
  { readonly data: Uint8Array }
>(content, "Read", "ReadContentRequest", "ReadContentResponse");
/** Bidirectional streaming, one response per request. */
export const writeContent = method<WriteContent, { readonly offset: number }>(
  content,
  "Write",
  "WriteContentRequest",
  "WriteContentResponse",
);
export const abortContent = method<{ readonly ref: string }, Empty>(
  content,
  "Abort",
  "AbortContentRequest",
  "Empty",
);

interface PrepareSnapshot {
  readonly snapshotter: string;
  readonly key: string;
  readonly parent: string;
  readonly labels?: Labels;
}
export const prepareSnapshot = method<PrepareSnapshot, { readonly mounts: readonly Mount[] }>(
  snapshots,
  "Prepare",
  "PrepareSnapshotRequest",
  "PrepareSnapshotResponse",
);
/** Creates a read-only snapshot. Its messages are those of Prepare. */
export const viewSnapshot = method<PrepareSnapshot, { readonly mounts: readonly Mount[] }>(
  snapshots,
  "View",
  "PrepareSnapshotRequest",
  "PrepareSnapshotResponse",
);
interface CommitSnapshot {
  readonly snapshotter: string;
  readonly name: string;
  readonly key: string;
}
export const commitSnapshot = method<CommitSnapshot, Empty>(
  snapshots,
  "Commit",
  "CommitSnapshotRequest",
  "Empty",
);
interface SnapshotKey {
  readonly snapshotter: string;
  readonly key: string;
}
export const snapshotMounts = method<SnapshotKey, { readonly mounts: readonly Mount[] }>(
  snapshots,
  "Mounts",
  "MountsRequest",
  "MountsResponse",
);
export const removeSnapshot = method<SnapshotKey, Empty>(
  snapshots,
  "Remove",
  "RemoveSnapshotRequest",
  "Empty",
);
/** The size of the snapshot's own changes, in bytes. */
export const snapshotUsage = method<SnapshotKey, { readonly size: number; readonly inodes: number }>(
  snapshots,
  "Usage",
  "SnapshotUsageRequest",
  "SnapshotUsageResponse",
);
export const statSnapshot = method<SnapshotKey, object>(
  snapshots,
  "Stat",
  "StatSnapshotRequest",
  "StatSnapshotResponse",
);

interface CreateDiff {
  readonly left: readonly Mount[];
  readonly right: readonly Mount[];
  readonly mediaType: string;
  readonly ref: string;
}
/** Writes the differences to the content store. */
export const createDiff = method<CreateDiff, { readonly diff: Descriptor }>(
  "diff.v1.Diff",
  "Diff",
  "DiffRequest",
  "DiffResponse",
);
export const applyDiff = method<
  { readonly diff: Descriptor; readonly mounts: readonly Mount[] },
  { readonly applied: Descriptor | null }
>("diff.v1.Diff", "Apply", "ApplyDiffRequest", "ApplyDiffResponse");

export const createLease = method<{ readonly id: string; readonly labels: Labels }, object>(
  leases,
  "Create",
  "CreateLeaseRequest",
  "CreateLeaseResponse",
);
export const deleteLease = method<{ readonly id: string }, Empty>(
  leases,
  "Delete",
  "DeleteLeaseRequest",
  "Empty",
);
interface AddResource {
  readonly id: string;
  readonly resource: { readonly id: string; readonly type: string };
}
export const addLeasedResource = method<AddResource, Empty>(
  leases,
  "AddResource",
  "AddLeasedResourceRequest",
  "Empty",
);

/** Server streaming; the stream never completes. */
export const subscribe = method<{ readonly filters: readonly string[] }, Envelope>(
  "events.v1.Events",
  "Subscribe",
  "SubscribeRequest",
  "Envelope",
);
